#include "http_connection.hpp"

#include <cctype>
#include <exception>
#include <iostream>
#include <sstream>
#include <utility>

namespace http {
namespace {

constexpr std::chrono::seconds time_to_answer{3};
// These limits keep a slow or faulty caller from holding memory, or from delaying a shutdown for ever.
constexpr std::chrono::seconds longest_transfer{10};
constexpr std::chrono::seconds longest_idle_time{75};
constexpr std::size_t longest_path = 64'000;
constexpr std::size_t largest_body = 100'000;
constexpr std::size_t largest_backlog = 1'000'000;
// By default nginx ends a response that has been silent for 60 s.
constexpr std::chrono::seconds heartbeat_interval{15};

constexpr int no_content = 204;
constexpr std::string_view expect_continue = "expect:100-continue";

/// Keeps only as much of a header as it takes to compare it with `expect_continue`, the longest that we look for.
void append_normalised(std::string& line, std::string_view piece) {
  for (const char character : piece) {
    if (line.size() > expect_continue.size()) return;
    if (character == ' ' || character == '\t') continue;
    line += static_cast<char>(std::tolower(static_cast<unsigned char>(character)));
  }
}

/// A target is `/path?query`, or `http://host/path?query` (RFC 9112, 3.2.2).
std::string path_of(std::string_view target) {
  target = target.substr(0, target.find('?'));
  constexpr std::string_view separator = "://";
  const std::size_t scheme_end = target.find(separator);
  if (target.starts_with('/') || scheme_end == std::string_view::npos) return std::string{target};
  const std::size_t path_start = target.find('/', scheme_end + separator.size());
  if (path_start == std::string_view::npos) return "/";
  return std::string{target.substr(path_start)};
}

std::string head_of(const Response& response, bool is_last, bool is_chunked) {
  // The reason phrase after the status is optional.
  std::string head = "HTTP/1.1 " + std::to_string(response.status) + " \r\n";
  head += is_last ? "Connection: close\r\n" : "Connection: keep-alive\r\n";
  if (response.status != no_content) {
    head += "Content-Type: " + response.content_type + "\r\n";
    if (!response.stream) head += "Content-Length: " + std::to_string(response.body.size()) + "\r\n";
  }
  if (is_chunked) head += "Transfer-Encoding: chunked\r\n";
  // Without this header, nginx holds the parts of a stream back until its buffer is full.
  if (response.stream) head += "X-Accel-Buffering: no\r\n";
  for (const auto& [name, value] : response.headers) head.append(name).append(": ").append(value).append("\r\n");
  return head + "\r\n";
}

}  // namespace

/// libuv needs the bytes until the write has ended.
struct Connection::Write {
  uv_write_t request{};
  std::string bytes;
  Part part = Part::last;
};

void Connection::start(uv_stream_t* listener, std::function<void()> on_closed) {
  on_closed_ = std::move(on_closed);
  uv_tcp_init(listener->loop, &socket_);
  socket_.data = this;
  if (uv_accept(listener, stream()) != 0) return close();
  uv_tcp_nodelay(&socket_, 1);
  uv_tcp_keepalive(&socket_, 1, 60);  // ends a quiet stream whose caller has vanished

  const auto allocate = [](uv_handle_t* socket, std::size_t, uv_buf_t* buffer) {
    auto& bytes = of(socket->data).read_buffer_;
    *buffer = uv_buf_init(bytes.data(), bytes.size());
  };
  const auto read = [](uv_stream_t* socket, ssize_t size, const uv_buf_t*) { of(socket->data).on_read(size); };
  if (uv_read_start(stream(), allocate, read) != 0) close();
}

void Connection::enter(State state) {
  state_ = state;
  state_since_ = Clock::now();
}

// --- requests ---

// Reading goes on while a handler runs, because only a read shows that the caller has left.
void Connection::on_read(ssize_t size) {
  if (size < 0 || unparsed_.size() > largest_backlog) return close();
  if (state_ == State::draining) return;
  unparsed_.append(read_buffer_.data(), static_cast<std::size_t>(size));
  if (state_ == State::idle || state_ == State::receiving) parse();
}

RequestParser::Callbacks Connection::parser_callbacks() {
  RequestParser::Callbacks callbacks{};
  callbacks.on_message_begin = [](RequestParser::State* parser) {
    of(parser->data).enter(State::receiving);
    of(parser->data).headers_ = {};
    return 0;
  };
  callbacks.on_url = [](RequestParser::State* parser, const char* bytes, std::size_t size) {
    std::string& path = of(parser->data).request_.path;
    if (path.size() <= longest_path) path.append(bytes, size);
    return 0;
  };
  callbacks.on_header_field = [](RequestParser::State* parser, const char* bytes, std::size_t size) {
    return of(parser->data).on_header_name({bytes, size}) ? 0 : -1;
  };
  callbacks.on_header_value = [](RequestParser::State* parser, const char* bytes, std::size_t size) {
    of(parser->data).on_header_value({bytes, size});
    return 0;
  };
  callbacks.on_headers_complete = [](RequestParser::State* parser) {
    Connection& self = of(parser->data);
    self.finish_header();
    self.is_continue_due_ = self.headers_.expects_continue && self.parser_.is_http_1_1();
    return 0;
  };
  callbacks.on_body = [](RequestParser::State* parser, const char* bytes, std::size_t size) {
    // The rest of a body that is too large is read and dropped, so that the caller gets to read the refusal.
    std::string& body = of(parser->data).request_.body;
    if (body.size() <= largest_body) body.append(bytes, size);
    return 0;
  };
  return callbacks;
}

// Returns whether the name is valid. The parsers accept a space in some names, but a proxy may read such a header
// differently, and then disagree about where the request ends (RFC 9112, 5.1).
bool Connection::on_header_name(std::string_view piece) {
  if (headers_.is_in_value) finish_header();
  append_normalised(headers_.line, piece);
  return piece.find(' ') == std::string_view::npos;
}

void Connection::on_header_value(std::string_view piece) {
  if (!headers_.is_in_value) headers_.line += ':';
  headers_.is_in_value = true;
  append_normalised(headers_.line, piece);
}

void Connection::finish_header() {
  if (headers_.line == expect_continue) headers_.expects_continue = true;
  if (headers_.line.starts_with("content-range:")) headers_.has_content_range = true;
  headers_.line.clear();
  headers_.is_in_value = false;
}

void Connection::parse() {
  if (unparsed_.empty()) return;  // the parser would take that for the end of the connection
  const RequestParser::Outcome outcome = parser_.parse(unparsed_);
  const bool caller_waits = std::exchange(is_continue_due_, false);
  if (outcome == RequestParser::Outcome::incomplete) {
    if (caller_waits) write("HTTP/1.1 100 \r\n\r\n", Part::not_last);
    return;
  }
  enter(State::answering);  // the next request waits until this one is answered
  if (outcome == RequestParser::Outcome::complete) return on_request();
  is_last_request_ = true;
  is_malformed_ = true;
  respond({400, "malformed request\n"});
}

void Connection::on_request() {
  if (parser_.is_last_request()) is_last_request_ = true;
  request_.method = parser_.method();
  if (request_.path.size() > longest_path) return respond({414, "the path is too long\n"});
  request_.path = path_of(request_.path);
  if (request_.body.size() > largest_body) return respond({413, "the body is too large\n"});
  // The rest of a resumed upload must not replace the whole value (RFC 9110, 14.5).
  if (request_.method == "PUT" && headers_.has_content_range) return respond({400, "a partial PUT is not supported\n"});

  scope_ = norikv::Scope{};
  request_.scope = scope_;
  request_.deadline = Clock::now() + time_to_answer;
  norikv::coro::spawn(run_handler(shared_from_this()));
}

// The parameter keeps the connection and its request alive, also if the caller leaves.
// NOLINTNEXTLINE(performance-unnecessary-value-param)
norikv::coro::Task<> Connection::run_handler(std::shared_ptr<Connection> self) {
  const Request& request = self->request_;
  Response response{500, "internal error\n"};
  try {
    response = co_await self->handler_(request);
  } catch (const std::exception& exception) {
    std::cerr << request.method << ' ' << request.path << ": " << exception.what() << '\n';
  } catch (...) {
    std::cerr << request.method << ' ' << request.path << ": unknown exception\n";
  }
  self->respond(response);
}

// --- responses ---

void Connection::respond(const Response& response) {
  if (state_ == State::closed) return;
  if (response.stream) is_last_request_ = true;
  // Without chunks, some clients show nothing of a stream until they have filled a buffer.
  is_chunked_ = response.stream && !is_stopping_ && parser_.is_http_1_1();
  const std::string head = head_of(response, is_last_request_ || is_stopping_, is_chunked_);
  if (request_.method == "HEAD") return write(head, Part::last);
  if (!response.stream || is_stopping_) return write(head + response.body, Part::last);
  enter(State::streaming);
  heartbeat_ = response.heartbeat;
  write(head, Part::not_last);
  response.stream([this](std::string part) { send_part(std::move(part)); });
}

void Connection::send_part(std::string part) {
  if (part.empty()) return;  // an empty chunk would end the stream
  if (!is_chunked_) return write(std::move(part), Part::not_last);
  std::ostringstream chunk;
  chunk << std::hex << part.size() << "\r\n" << part << "\r\n";
  write(chunk.str(), Part::not_last);
}

// The last chunk tells the caller that nothing is missing. It is only tried, so that a slow caller delays no shutdown.
void Connection::end_stream() {
  std::string last_chunk = "0\r\n\r\n";
  const uv_buf_t buffer = uv_buf_init(last_chunk.data(), static_cast<unsigned>(last_chunk.size()));
  if (is_chunked_) uv_try_write(stream(), &buffer, 1);
  close();
}

void Connection::write(std::string bytes, Part part) {
  if (uv_stream_get_write_queue_size(stream()) > largest_backlog) return close();
  auto pending = std::make_unique<Write>();
  pending->bytes = std::move(bytes);
  pending->part = part;
  uv_write_t& request = pending->request;
  const uv_buf_t buffer = uv_buf_init(pending->bytes.data(), static_cast<unsigned>(pending->bytes.size()));
  const auto done = [](uv_write_t* ended, int status) {
    const std::unique_ptr<Write> finished{static_cast<Write*>(ended->data)};
    of(ended->handle->data).on_written(status, finished->part);
  };
  if (uv_write(&request, stream(), &buffer, 1, done) != 0) return close();
  request.data = pending.release();
}

void Connection::on_written(int status, Part part) {
  if (status != 0) return close();
  if (state_ == State::streaming) state_since_ = Clock::now();  // the time to the next heartbeat starts anew
  if (state_ != State::answering || part != Part::last) return;
  if (is_malformed_ && !is_stopping_) return drain();
  if (is_last_request_ || is_stopping_) return close();
  scope_.end();
  request_ = {};
  enter(State::idle);
  parser_.resume();
  parse();
}

// --- time limits and closing ---

void Connection::on_each_second() {
  const auto elapsed = Clock::now() - state_since_;
  if (state_ == State::streaming) {
    if (elapsed > heartbeat_interval) send_part(heartbeat_);
    return;
  }
  const auto limit = state_ == State::idle ? longest_idle_time : time_to_answer + longest_transfer;
  if (elapsed > limit) close();
}

void Connection::close_after_request() {
  is_stopping_ = true;
  if (state_ == State::streaming) return end_stream();
  if (state_ == State::idle || state_ == State::draining) close();
}

// The caller may still be sending. Closing now would reset the connection before it has read the refusal.
void Connection::drain() {
  enter(State::draining);
  if (uv_shutdown(&shutdown_, stream(), nullptr) != 0) close();
}

void Connection::close() {
  if (state_ == State::closed) return;
  enter(State::closed);
  scope_.end();
  uv_close(reinterpret_cast<uv_handle_t*>(&socket_), [](uv_handle_t* socket) {
    const auto on_closed = std::move(of(socket->data).on_closed_);  // calling it can destroy the connection
    on_closed();
  });
}

}  // namespace http
