#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <norikv/admin.hpp>
#include <norikv/client.hpp>
#include <norikv/observer.hpp>
#include <norikv/vectors.hpp>

#include "core/admission.hpp"
#include "core/ids.hpp"
#include "core/operations/consistency.hpp"
#include "core/operations/status_policy.hpp"
#include "core/writes/conditional.hpp"
#include "core/writes/write_pipeline.hpp"
#include "wire/wire.hpp"

namespace norikv::core {

/// What an operation with this method alone does for its caller.
[[nodiscard]] OperationKind kind_of(wire::Method method);

/// What is asked of the session. Encoded and checked by whoever submits it.
struct Request {
  OpId id{};
  wire::Method method{};  ///< Any but watch_cluster.
  std::uint32_t shard = 0;
  std::uint64_t key = 0;  ///< The hash of what a write is about: writes of the same one keep their order.
  wire::Payload payload;  ///< For a read: without its consistency.
  Consistency consistency = Consistency::lease;
  std::optional<std::string> consistency_text;
  std::optional<Version> expected;  ///< The precondition of a put.
  bool has_idempotency_key = false;
  bool user_idempotency_key = false;  ///< Its text came from the user: it may have been used before.
  Ticket ticket;                      ///< What admission counted.
  TimePoint submitted{};
  TimePoint deadline{};
  std::shared_ptr<const TraceContext> trace;  ///< Sent along with every attempt; null = none.
  std::optional<Conditional> conditional;     ///< It reads and decides before it writes.

  [[nodiscard]] Effect effect() const { return effect_of(method); }
  [[nodiscard]] bool is_update() const { return conditional && conditional->kind == Conditional::Kind::update; }
  [[nodiscard]] OperationKind kind() const { return is_update() ? OperationKind::update : kind_of(method); }
  [[nodiscard]] bool has_condition() const { return conditional || expected; }
  /// Whether it has a condition that the server does not check. The server compares only the version of a put.
  [[nodiscard]] bool only_client_checks() const { return conditional && !(is_update() && expected); }
  /// Where it stands among the writes.
  [[nodiscard]] Place place() const { return {wire::is_vector(method) ? vector_lane : shard, key}; }
  /// What it takes of the lane: administration can harm every write that is under way.
  [[nodiscard]] WritePipeline::Share share() const {
    return wire::is_admin(method) ? WritePipeline::Share::all : WritePipeline::Share::one;
  }
  /// Whether only a leader answers it with success, which makes success a proof of leadership.
  [[nodiscard]] bool proves_leader() const {
    return effect() == Effect::write || (!consistency_text && needs_leader(consistency));
  }
};

using Callback = std::variant<std::monostate, PutCallback, GetCallback, RemoveCallback, UpdateCallback,
                              IndexCreatedCallback, IndexDroppedCallback, VectorInsertedCallback, VectorRemovedCallback,
                              VectorSearchCallback, VectorGetCallback, ShardInfoCallback>;

/// What a successful operation brings back: the version of a write, the entry of a read, how an update ended, or what a
/// service tells.
using Success = std::variant<Version, std::optional<Entry>, Updated, IndexCreated, IndexDropped, VectorInserted,
                             VectorRemoved, VectorMatches, std::optional<std::vector<float>>, ShardInfo>;
using Outcome = Result<Success>;

/// Calls a callback with what it is meant to be given; an empty one is passed over.
void tell(Callback& callback, Outcome&& outcome);

}  // namespace norikv::core
