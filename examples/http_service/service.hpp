#pragma once

#include <norikv/client.hpp>

#include "http.hpp"

namespace service {

/// What the handlers share. It must live on the thread of the client's loop.
struct State {
  explicit State(norikv::Client& its_client);
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  norikv::Client& client;
  norikv::Availability availability = norikv::Availability::unavailable;
  norikv::Subscription subscription;
};

/// Answers one request. The state and the request must live until the task has ended.
norikv::coro::Task<http::Response> handle(State& state, const http::Request& request);

}  // namespace service
