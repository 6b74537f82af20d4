#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include <uv.h>

#include "http.hpp"
#include "request_parser.hpp"

namespace http {

/// Reads the requests of one caller, and answers them one after the other. The server owns it until its socket has
/// closed, and so does a running handler.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  explicit Connection(const Handler& handler) : handler_(handler) {}

  void start(uv_stream_t* listener, std::function<void()> on_closed);
  void close_after_request();
  void on_each_second();

 private:
  enum class State { idle, receiving, answering, streaming, draining, closed };
  enum class Part { not_last, last };  ///< Of the answer to a request.
  struct Write;

  /// What is kept while the headers of a request arrive. The parser may deliver a name or a value in pieces.
  struct Headers {
    std::string line{};  ///< The start of the current header, in lower case and without white space.
    bool is_in_value = false;
    bool expects_continue = false;
    bool has_content_range = false;
  };

  static Connection& of(void* data) { return *static_cast<Connection*>(data); }
  static RequestParser::Callbacks parser_callbacks();
  static norikv::coro::Task<> run_handler(std::shared_ptr<Connection> self);

  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&socket_); }
  void enter(State state);
  void on_read(ssize_t size);
  void parse();
  bool on_header_name(std::string_view piece);
  void on_header_value(std::string_view piece);
  void finish_header();
  void on_request();
  void respond(const Response& response);
  void send_part(std::string part);
  void end_stream();
  void write(std::string bytes, Part part);
  void on_written(int status, Part part);
  void drain();
  void close();

  const Handler& handler_;
  std::function<void()> on_closed_;
  uv_tcp_t socket_{};
  uv_shutdown_t shutdown_{};
  RequestParser parser_{parser_callbacks(), this};
  std::array<char, 4096> read_buffer_{};
  std::string unparsed_;
  State state_ = State::idle;
  Clock::time_point state_since_ = Clock::now();
  bool is_last_request_ = false;
  bool is_malformed_ = false;
  bool is_stopping_ = false;
  bool is_continue_due_ = false;
  bool is_chunked_ = false;
  Headers headers_;
  Request request_;
  std::string heartbeat_;
  norikv::Scope scope_;
};

}  // namespace http
