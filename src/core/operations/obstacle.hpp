#pragma once

#include <string>

#include <norikv/error.hpp>

namespace norikv::core {

/// Why an operation could not use the server. It also explains the timeouts of the writes that have waited behind that
/// operation, so it says nothing about the operation's own outcome.
struct Obstacle {
  ErrorCause cause = ErrorCause::none;
  std::string text;
};

}  // namespace norikv::core
