#include "transport/h2/session.hpp"

#include <nghttp2/nghttp2.h>
#include <uv.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <new>
#include <utility>
#include <vector>

#include <norikv/version.hpp>

#include "platform/process.hpp"
#include "util/text.hpp"
#include "wire/timeout.hpp"

namespace norikv::transport::h2 {
namespace {

// A stream's window fits several values of the usual maximum size, and the connection's window several streams.
// Received data is consumed immediately, so the windows bound only the data in transit. For topology streams, the
// stream's window also bounds the buffered bytes that are not decoded yet.
constexpr std::uint32_t stream_window = 4 * 1024 * 1024;
constexpr std::int32_t connection_window = 16 * 1024 * 1024;
constexpr std::uint32_t largest_frame = 256 * 1024;
// The same limit as in the gRPC transport, counted as in RFC 9113, section 6.5.2. It is enforced here, because with
// HPACK a few bytes can repeat a long field many times. Exceeding it fails the stream.
constexpr std::uint32_t largest_headers = 256 * 1024;
constexpr std::size_t bytes_beside_header = 32;
constexpr std::size_t longest_goaway_reason = 100;
// Thousands of postponed resets can become due together. This many take a fraction of a millisecond.
constexpr int resets_per_turn = 256;

// The loaded nghttp2 need not be that of the headers: all versions have the same SONAME, and Node exports its own.
int loaded_version() noexcept { return nghttp2_version(0)->version_num; }

// From 1.65 on nghttp2 sends a client's bodies one after the other, so that small requests would wait for a large one.
bool bodies_must_yield() noexcept { return loaded_version() >= 0x014100; }

// From 1.67 on responses to abandoned requests count as glitches, and a peer that was frozen sends them all at once.
// The version is checked first, because with an older one the function could belong to another copy of nghttp2.
void allow_glitches(nghttp2_option* option) {
  using Setter = void (*)(nghttp2_option*, std::uint64_t, std::uint64_t);
  const bool limits_glitches = loaded_version() >= 0x014300;
#ifdef NORIKV_NGHTTP2_GLITCH_LIMIT  // the headers have it, possibly as a backport
  const Setter set =
      limits_glitches || loaded_version() == NGHTTP2_VERSION_NUM ? nghttp2_option_set_glitch_rate_limit : nullptr;
#else
  void* const found = limits_glitches ? platform::loaded_function("nghttp2_option_set_glitch_rate_limit") : nullptr;
  const auto set = reinterpret_cast<Setter>(found);
#endif
  if (set != nullptr) set(option, 1'000'000, 100'000);
}

constexpr std::string_view user_agent = "norikv-cpp/" NORIKV_VERSION_STRING;

nghttp2_nv header(std::string_view name, std::string_view value, std::uint8_t flags = NGHTTP2_NV_FLAG_NONE) noexcept {
  // nghttp2 never writes to them, and copies what it keeps for later frames.
  return {reinterpret_cast<std::uint8_t*>(const_cast<char*>(name.data())),
          reinterpret_cast<std::uint8_t*>(const_cast<char*>(value.data())), name.size(), value.size(), flags};
}

/// A header whose name is in lower case, and whose texts outlive the session.
nghttp2_nv lasting(std::string_view name, std::string_view value) noexcept {
  return header(name, value, NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE);
}

std::string_view text_of(const std::uint8_t* data, std::size_t size) noexcept {
  return {reinterpret_cast<const char*>(data), size};
}

nghttp2_mem functions_of(Memory& memory) noexcept {
  return {
      &memory, [](std::size_t size, void* self) { return static_cast<Memory*>(self)->allocate(size); },
      [](void* block, void* self) { static_cast<Memory*>(self)->free(block); },
      [](std::size_t count, std::size_t size, void* self) {
        return static_cast<Memory*>(self)->allocate_zeroed(count, size);
      },
      [](void* block, std::size_t size, void* self) { return static_cast<Memory*>(self)->reallocate(block, size); }};
}

Exchange* exchange_of(nghttp2_session* session, std::int32_t stream) noexcept {
  return static_cast<Exchange*>(nghttp2_session_get_stream_user_data(session, stream));
}

}  // namespace

/// The callbacks for nghttp2. `self` is the `Session`.
struct Session::Callbacks {
  static Session& of(void* self) noexcept { return *static_cast<Session*>(self); }

  static int on_begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    of(self).resets_.on_answer(frame->hd.stream_id);
    of(self).header_bytes_ = 0;
    return 0;
  }

  static int on_header(nghttp2_session* session, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t,
                       void* self) {
    Exchange* const exchange = exchange_of(session, frame->hd.stream_id);
    std::size_t& bytes = of(self).header_bytes_;
    bytes += name_size + value_size + bytes_beside_header;
    if (bytes > largest_headers) {
      if (exchange != nullptr)
        exchange->failure = Outcome{Status::resource_exhausted, "The headers of the server's answer exceed 256 KiB"};
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;  // ends the stream, and the calls of this function for it
    }
    if (exchange != nullptr) exchange->take_header(text_of(name, name_size), text_of(value, value_size));
    return 0;
  }

  static int on_data(nghttp2_session* session, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                     std::size_t size, void* self) {
    Exchange* const exchange = exchange_of(session, stream);
    const bool kept = exchange != nullptr && exchange->kind == Exchange::Kind::watch && exchange->has_messages();
    // Always releases the connection's window, so that a backlogged stream does not block other calls.
    const int error =
        kept ? nghttp2_session_consume_connection(session, size) : nghttp2_session_consume(session, stream, size);
    if (error != 0) return NGHTTP2_ERR_CALLBACK_FAILURE;
    if (kept) {
      exchange->keep(text_of(data, size));
      of(self).listener_.on_buffered(*exchange);
    } else if (exchange != nullptr) {
      of(self).take_data(*exchange, text_of(data, size));
    }
    return 0;
  }

  static int on_frame(nghttp2_session* session, const nghttp2_frame* frame, void* data) {
    Session& self = of(data);
    switch (frame->hd.type) {
      case NGHTTP2_SETTINGS:
        if ((frame->hd.flags & NGHTTP2_FLAG_ACK) == 0 && !std::exchange(self.greeted_, true))
          self.listener_.on_greeting();
        break;
      case NGHTTP2_GOAWAY:
        self.last_taken_ = frame->goaway.last_stream_id;
        if (frame->goaway.error_code != NGHTTP2_NO_ERROR) {
          self.goaway_reason_ = nghttp2_http2_strerror(frame->goaway.error_code);
          const std::string_view more = text_of(frame->goaway.opaque_data, frame->goaway.opaque_data_len);
          if (!more.empty()) self.goaway_reason_ += ", " + util::one_line(more, longest_goaway_reason);
        }
        if (!std::exchange(self.going_away_, true)) self.listener_.on_goaway();
        break;
      case NGHTTP2_HEADERS:
      case NGHTTP2_DATA:
        if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) on_peer_end(session, frame->hd.stream_id, self);
        break;
      default:
        break;
    }
    return 0;
  }

  // The response is complete. A server may respond before it has read the whole request.
  static void on_peer_end(nghttp2_session* session, std::int32_t stream, Session& self) {
    Exchange* const exchange = exchange_of(session, stream);
    if (exchange == nullptr) return;
    const bool all_sent = exchange->body_left() == 0;
    Outcome outcome = exchange->conclude();
    self.end(*exchange, std::move(outcome));
    if (!all_sent) nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, stream, NGHTTP2_NO_ERROR);
  }

  static int on_stream_close(nghttp2_session* session, std::int32_t stream, std::uint32_t error_code, void* data) {
    Session& self = of(data);
    --self.streams_;
    self.resets_.forget(stream);
    Exchange* const exchange = exchange_of(session, stream);
    if (exchange == nullptr) return 0;
    if (exchange->failure) {
      self.end(*exchange, *std::exchange(exchange->failure, std::nullopt));
    } else if (error_code == NGHTTP2_REFUSED_STREAM && (stream > self.last_taken_ || !exchange->on_wire)) {
      // nghttp2 closes with this code the streams that a GOAWAY excludes. From the peer the code proves nothing:
      // HAProxy also sends it for a request that it has forwarded.
      self.end(*exchange, excluded_by_goaway());
    } else {
      self.end(*exchange, {.status = status_of_reset(error_code),
                           .message = std::string("The stream was reset: ") + nghttp2_http2_strerror(error_code),
                           .incident = core::Incident::stream_reset});
    }
    return 0;
  }

  static int before_frame_send(nghttp2_session* session, const nghttp2_frame* frame, void*) {
    if (frame->hd.type != NGHTTP2_HEADERS) return 0;
    if (Exchange* exchange = exchange_of(session, frame->hd.stream_id)) exchange->on_wire = true;
    return 0;
  }

  // Bodies bypass nghttp2's buffer: this returns only the frame's size, and nghttp2 then calls `append_body`.
  static ssize_t measure_body(nghttp2_session* session, std::int32_t stream, std::uint8_t*, std::size_t room,
                              std::uint32_t* flags, nghttp2_data_source*, void* self) {
    const Exchange* const exchange = exchange_of(session, stream);
    // The request was given up. After an error nghttp2 would reset the stream now, although that may be postponed.
    if (exchange == nullptr) return NGHTTP2_ERR_DEFERRED;
    if (bodies_must_yield() && std::exchange(of(self).last_sender_, 0) == stream) {
      of(self).yielded_.push_back(stream);
      return NGHTTP2_ERR_DEFERRED;
    }
    const std::size_t left = exchange->body_left();
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (left <= room) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(std::min(left, room));
  }

  static int append_body(nghttp2_session* session, nghttp2_frame* frame, const std::uint8_t* header, std::size_t size,
                         nghttp2_data_source*, void* self) {
    constexpr std::size_t header_size = 9;
    Exchange* const exchange = exchange_of(session, frame->hd.stream_id);
    if (exchange == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    Output& out = *of(self).out_;
    if (out.size() >= of(self).enough_) return NGHTTP2_ERR_WOULDBLOCK;  // retried by the next `produce`
    out.append(text_of(header, header_size));
    exchange->append_body(out, size);
    of(self).last_sender_ = frame->hd.stream_id;
    return 0;
  }

  using Table = std::unique_ptr<nghttp2_session_callbacks, decltype(&nghttp2_session_callbacks_del)>;

  /// Each session makes its own. A static one would have a guard, in which a child hangs if its parent forks while
  /// another thread holds that guard.
  static Table make_table() {
    nghttp2_session_callbacks* callbacks = nullptr;
    if (nghttp2_session_callbacks_new(&callbacks) != 0) throw std::bad_alloc();
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    // Proxies send fields that HTTP/2 forbids, such as a value that ends with a space. Without this callback, nghttp2
    // resets the stream before 1.67, and from then on drops the field without counting its size. Before 1.49 it takes
    // such a value for valid. With the callback all versions pass it on, but still refuse an invalid `:status`.
    nghttp2_session_callbacks_set_on_invalid_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    nghttp2_session_callbacks_set_before_frame_send_callback(callbacks, before_frame_send);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, append_body);
    return {callbacks, nghttp2_session_callbacks_del};
  }
};

Session::Session(SessionListener& listener) : listener_(listener) {
  const Callbacks::Table callbacks = Callbacks::make_table();  // copied by nghttp2
  nghttp2_option* option = nullptr;
  if (nghttp2_option_new(&option) != 0) throw std::bad_alloc();
  nghttp2_option_set_no_closed_streams(option, 1);
  nghttp2_option_set_no_auto_window_update(option, 1);
  allow_glitches(option);
  nghttp2_mem memory = functions_of(memory_);  // copied by nghttp2
  const int made = nghttp2_session_client_new3(&session_, callbacks.get(), this, option, &memory);
  nghttp2_option_del(option);
  if (made != 0) throw std::bad_alloc();
  const std::array<nghttp2_settings_entry, 4> settings{{{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
                                                        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, stream_window},
                                                        {NGHTTP2_SETTINGS_MAX_FRAME_SIZE, largest_frame},
                                                        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, largest_headers}}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, connection_window);
}

Session::~Session() { nghttp2_session_del(session_); }

bool Session::receive(std::string_view bytes) {
  received_ += bytes.size();
  const ssize_t taken =
      nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  if (taken >= 0) return true;
  error_ = std::string("the peer violates HTTP/2: ") + nghttp2_strerror(static_cast<int>(taken));
  return false;
}

bool Session::produce(Output& out, std::size_t enough) {
  out_ = &out;
  enough_ = enough;
  while (out.size() < enough) {
    const std::uint8_t* data = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &data);
    if (size == 0 && yielded_.empty()) return true;
    if (size < 0) {
      error_ = std::string("nghttp2 failed: ") + nghttp2_strerror(static_cast<int>(size));
      return false;
    }
    if (size > 0) out.append(text_of(data, static_cast<std::size_t>(size)));
    for (const std::int32_t stream : yielded_) nghttp2_session_resume_data(session_, stream);  // requeues it last
    yielded_.clear();
  }
  return true;
}

bool Session::wants_write() const noexcept { return nghttp2_session_want_write(session_) != 0; }

bool Session::over() const noexcept { return !wants_write() && nghttp2_session_want_read(session_) == 0; }

bool Session::has_room() const noexcept {
  return greeted_ && !going_away_ &&
         streams_ < nghttp2_session_get_remote_settings(session_, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
}

bool Session::open(Exchange& exchange, std::string_view scheme, std::string_view authority, TimePoint now) {
  constexpr std::size_t own_headers = 9;
  std::array<nghttp2_nv, own_headers + 8> few;
  std::vector<nghttp2_nv> many;
  nghttp2_nv* headers = few.data();
  if (exchange.metadata.size() > few.size() - own_headers) {
    many.resize(own_headers + exchange.metadata.size());
    headers = many.data();
  }
  std::size_t count = 0;
  headers[count++] = lasting(":method", "POST");
  headers[count++] = lasting(":scheme", scheme);
  headers[count++] = lasting(":path", exchange.path);
  headers[count++] = lasting(":authority", authority);
  headers[count++] = lasting("te", "trailers");
  const wire::TimeoutText timeout(exchange.deadline == TimePoint::max() ? Duration::max() : exchange.deadline - now);
  if (exchange.deadline != TimePoint::max())
    headers[count++] = header("grpc-timeout", timeout.view(), NGHTTP2_NV_FLAG_NO_COPY_NAME);
  headers[count++] = lasting("content-type", "application/grpc");
  headers[count++] = lasting("grpc-accept-encoding", "identity, deflate, gzip");
  headers[count++] = lasting("user-agent", user_agent);
  for (const auto& [key, value] : exchange.metadata) headers[count++] = header(key, value);

  exchange.prefix = message_prefix(exchange.payload->size() + exchange.suffix.size());
  nghttp2_data_provider body{};
  body.read_callback = Callbacks::measure_body;
  const std::int32_t stream = nghttp2_submit_request(session_, nullptr, headers, count, &body, &exchange);
  if (stream < 0) {
    going_away_ = true;  // stream ids are exhausted
    return false;
  }
  exchange.stream = stream;
  ++streams_;
  return true;
}

void Session::reset(Exchange& exchange, TimePoint now) {
  using Urgency = tcp::ResetSchedule::Urgency;
  const Urgency urgency = exchange.is_write ? Urgency::high : Urgency::low;
  const bool is_sent_call = exchange.on_wire && exchange.kind == Exchange::Kind::call;
  if (is_sent_call && resets_.try_postpone(exchange.stream, urgency, now, received_)) {
    nghttp2_session_set_stream_user_data(session_, exchange.stream, nullptr);
  } else {
    reset_now(exchange);
  }
}

void Session::send_due_resets(TimePoint now) {
  for (int i = 0; i < resets_per_turn; ++i) {
    const auto stream = resets_.take_due(now, received_);
    if (!stream) return;
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, static_cast<std::int32_t>(*stream), NGHTTP2_CANCEL);
  }
}

void Session::reset_now(Exchange& exchange) {
  nghttp2_session_set_stream_user_data(session_, exchange.stream, nullptr);
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, exchange.stream, NGHTTP2_CANCEL);
}

void Session::release_window(Exchange& exchange) {
  // Fails only when out of memory, and then the next send fails too.
  (void)nghttp2_session_consume_stream(session_, exchange.stream, std::exchange(exchange.taken, 0));
}

void Session::ping() { nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr); }

void Session::end(Exchange& exchange, Outcome&& outcome) {
  nghttp2_session_set_stream_user_data(session_, exchange.stream, nullptr);
  listener_.on_end(exchange, std::move(outcome));
}

// Resets the stream. Further data from the peer for it is dropped.
void Session::fail(Exchange& exchange, Outcome&& outcome) {
  reset_now(exchange);
  listener_.on_end(exchange, std::move(outcome));
}

void Session::take_data(Exchange& exchange, std::string_view bytes) {
  if (!exchange.has_messages()) return;
  while (auto message = exchange.next_message(bytes)) {
    if (exchange.body)
      return fail(exchange, {Status::internal, "The server sent a second message in answer to one request"});
    exchange.body = std::move(message);
  }
  if (exchange.failure) fail(exchange, *std::exchange(exchange.failure, std::nullopt));
}

}  // namespace norikv::transport::h2
