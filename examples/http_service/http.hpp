// What the HTTP server and the service know of each other.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>

#include <norikv/coro_task.hpp>
#include <norikv/scope.hpp>

namespace http {

using Clock = std::chrono::steady_clock;

struct Request {
  std::string method{};
  std::string path{};  ///< Without host and query, and not percent-decoded.
  std::string body{};
  Clock::time_point deadline{};  ///< When the answer is due.
  norikv::ScopeRef scope{};      ///< Ends when the answer is sent, or when the caller leaves.
};

/// Sends the next part of a stream. It is valid until the request's scope ends.
using Send = std::function<void(std::string)>;

struct Response {
  int status = 200;
  std::string body{};
  std::string content_type = "text/plain";
  std::map<std::string, std::string> headers{};
  /// If set, it is called after the headers are sent, and the body lasts until the connection closes.
  std::function<void(const Send&)> stream{};
  /// What is sent when a stream has been quiet for a while, because proxies end silent connections.
  std::string heartbeat{};
};

/// The request lives until the task has ended.
using Handler = std::function<norikv::coro::Task<Response>(const Request&)>;

}  // namespace http
