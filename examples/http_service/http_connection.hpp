#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>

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
  void close_if_overdue();

 private:
  enum class State { idle, receiving, answering, streaming, closed };

  static Connection& of(void* data) { return *static_cast<Connection*>(data); }
  static RequestParser::Callbacks parser_callbacks();
  static norikv::coro::Task<> run_handler(std::shared_ptr<Connection> self);

  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&socket_); }
  void enter(State state);
  void on_read(ssize_t size);
  void parse();
  void on_request();
  void respond(const Response& response);
  void write(std::string bytes);
  void on_written(int status);
  void close();

  const Handler& handler_;
  std::function<void()> on_closed_;
  uv_tcp_t socket_{};
  RequestParser parser_{parser_callbacks(), this};
  std::array<char, 4096> read_buffer_{};
  std::string unparsed_;
  State state_ = State::idle;
  Clock::time_point state_since_ = Clock::now();
  bool is_last_request_ = false;
  bool is_stopping_ = false;
  Request request_;
  norikv::Scope scope_;
};

}  // namespace http
