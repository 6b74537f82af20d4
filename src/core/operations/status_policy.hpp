#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <norikv/error.hpp>

#include "core/transport.hpp"

namespace norikv::core {

/// Whether a request changes the server. Not the same as idempotent: a repeated put writes again.
enum class Effect : std::uint8_t { read, write };

/// Whether a method only reads. Administration counts as writing: its outcome can be unknown.
[[nodiscard]] constexpr Effect effect_of(wire::Method method) {
  switch (method) {
    case wire::Method::get:
    case wire::Method::vector_search:
    case wire::Method::vector_get:
      return Effect::read;
    case wire::Method::put:
    case wire::Method::remove:
    case wire::Method::vector_create_index:
    case wire::Method::vector_drop_index:
    case wire::Method::vector_insert:
    case wire::Method::vector_remove:
    case wire::Method::snapshot_shard:
    case wire::Method::transfer_shard:
    case wire::Method::watch_cluster:  // no operation has this method
      break;
  }
  return Effect::write;
}

/// Whether a method reads or writes a key.
[[nodiscard]] constexpr bool is_of_key(wire::Method method) {
  return method == wire::Method::get || method == wire::Method::put || method == wire::Method::remove;
}

/// Whether a node may have received a request as the leader of its shard.
enum class Role : std::uint8_t { unknown, leader };

/// What a failed attempt means for the operation.
enum class Failure : std::uint8_t {
  not_leader,     ///< The node does not lead the shard.
  unavailable,    ///< Certainly not executed; may be retried.
  ambiguous,      ///< May have been executed; retried only if that is safe.
  throttled,      ///< As `ambiguous`, and the server asks for a pause.
  unknown_level,  ///< The node does not know the name of the consistency level.
  missing,        ///< A missing key, reported as an error (by servers other than 0.1.0).
  permanent,      ///< The same request fails again.
};

/// The classification of a failed attempt.
struct Verdict {
  Failure failure{};
  ErrorCode code{};
  ErrorCause cause{};            ///< See `Attempt::cause`.
  bool applied_unknown = false;  ///< For writes: it may have been, or may yet be, applied.
  bool node_answered = false;    ///< The status came from the server, not the transport.
  bool reconnecting = false;     ///< The peer only replaces its connection, which says nothing about the node.
  bool do_not_retry = false;     ///< See `Error::permanent`.
  std::string detail;            ///< The server's or transport's message.
  std::optional<VersionMismatch> mismatch;
  std::string leader;  ///< The shard's leader, if the reply names it.
  Duration pause{0};   ///< The server's pushback time (`grpc-retry-pushback-ms`).
};

/// Classifies a reply with a status other than OK, by one table for both transports.
[[nodiscard]] Verdict classify(const Reply& reply, Effect effect, Role role = Role::unknown);
/// Also handles the statuses and texts specific to the Vector and Admin services.
[[nodiscard]] Verdict classify(const Reply& reply, wire::Method method, Role role = Role::unknown);

/// Whether the node has looked at the shard before it failed the request.
[[nodiscard]] inline bool comes_from_shard(const Verdict& verdict) {
  return verdict.code == ErrorCode::not_leader || verdict.code == ErrorCode::precondition_failed ||
         verdict.code == ErrorCode::server_error || verdict.code == ErrorCode::not_found;
}

/// The verdict of the client itself, where no reply gives one.
[[nodiscard]] Verdict verdict_of(ErrorCode code, std::string_view detail = {});

/// The verdict on an OK reply that is missing or does not decode.
[[nodiscard]] Verdict malformed(std::string_view detail, Effect effect);

/// The pushback time in a reply's metadata, from 0 to `max_pushback`. A negative or malformed value means "do not
/// retry" and yields the maximum.
[[nodiscard]] Duration parse_pushback(const Metadata& metadata);
inline constexpr Duration max_pushback = std::chrono::seconds{30};

/// The numbers in `Version mismatch: expected term=a index=b, got term=c index=d`.
[[nodiscard]] std::optional<VersionMismatch> parse_version_mismatch(std::string_view text);

}  // namespace norikv::core
