#pragma once

#include <cstdint>
#include <string>

#include <norikv/error.hpp>

#include "core/transport.hpp"

namespace norikv::simulation {

/// Whether it changes something on the server.
[[nodiscard]] constexpr bool writes(wire::Method method) {
  return method != wire::Method::get && method != wire::Method::vector_get;
}

/// What a reply means, by the server's contract. Written a second time, on purpose: the client's own table
/// (src/core/operations/status_policy.cpp) is what is tested.
struct Meaning {
  enum class Class : std::uint8_t {
    success,
    not_leader,
    not_processed,
    ambiguous,
    throttled,
    unknown_level,
    permanent
  };
  Class kind = Class::success;
  ErrorCode code{};
  bool definite = true;            ///< For a write: it is known whether it was applied.
  Duration pause{0};               ///< The server's pushback time.
  bool mismatch = false;           ///< The key did not have the expected version.
  std::string leader{};            ///< The leader hint: an address or a node id.
  bool may_follow_append = false;  ///< A refusal that a deposed leader also gives to a write in its log.

  [[nodiscard]] bool success() const { return kind == Class::success; }
};

[[nodiscard]] Meaning meaning_of(const core::Reply& reply, wire::Method method);

}  // namespace norikv::simulation
