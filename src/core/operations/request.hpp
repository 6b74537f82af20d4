#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <norikv/admin.hpp>
#include <norikv/client.hpp>
#include <norikv/observer.hpp>
#include <norikv/vectors.hpp>

#include "core/ids.hpp"
#include "core/operations/consistency.hpp"
#include "core/operations/obstacle.hpp"
#include "core/operations/status_policy.hpp"
#include "core/operations/ticket.hpp"
#include "core/server_assumptions.hpp"
#include "core/writes/conditional.hpp"
#include "core/writes/place.hpp"
#include "wire/wire.hpp"

namespace norikv::core {

/// The public kind of an operation with this method. Updates are recognised by `Request::kind`.
[[nodiscard]] OperationKind kind_of(wire::Method method);

/// An operation as submitted to the session, already validated and encoded.
struct Request {
  OpId id{};
  wire::Method method{};  ///< Any but watch_cluster.
  std::uint32_t shard = 0;
  std::uint64_t key = 0;  ///< The hash of the key or vector. Writes with the same hash keep their order.
  wire::Payload payload;  ///< For a read: without its consistency.
  Consistency consistency = Consistency::lease;
  std::optional<std::string> consistency_text;
  std::optional<Version> expected;  ///< The precondition of a put.
  bool has_idempotency_key = false;
  bool user_idempotency_key = false;  ///< The user chose the key, so it may have been used before.
  bool may_apply_twice = false;       ///< The option `repeatable`. Never with a condition or a user's key.
  /// The user has set `repeatable`, which a bulk call also has by default. Only then may a repetition overwrite what
  /// another client is known to have stored, perhaps later.
  bool may_overwrite = false;
  bool ordered_by_key = false;
  /// The write was submitted to a lane that may hold the keys of many shards. These must not wait for each other, so it
  /// is ordered by key only, and the rate of the lane keeps it apart from other writes.
  bool has_uncertain_lane = false;
  /// While the shard count is unknown: the lane of a write, which is its shard under the smallest possible count.
  std::optional<std::uint32_t> lane;
  Ticket ticket;  ///< Its reserved capacity.
  TimePoint submitted{};
  TimePoint deadline{};
  /// Set if the timeout runs on the shard's `StallClock`: how long that had been stopped when `deadline` was computed.
  std::optional<Duration> clock_stopped;
  std::shared_ptr<const TraceContext> trace;  ///< Sent along with every attempt; null = none.
  std::optional<Conditional> conditional;     ///< It reads and decides before it writes.
  /// A group of combined writes has the origin `bulk` if any of its members has. Neither `drain` nor the loop waits for
  /// a `background` read, which polls a watched key, searches for the shard count, or rechecks a condition.
  enum class Origin : std::uint8_t { user, bulk, background };
  Origin origin = Origin::user;
  /// Its timeout is not the user's, so its error then says what `Session::present_failure` would.
  bool has_internal_timeout = false;
  bool is_group = false;  ///< It stands for combined writes, which keep their own capacity.
  /// A bulk call starts it again with a new timeout if it ends unsent. That also holds for a group that contains an
  /// entry of such a call, and does not hold for an entry that has reached the deadline of its call.
  bool can_restart = false;
  OpId rechecks{};  ///< Only for a recheck: the conditional write whose key it reads.
  /// Only for a group of combined writes.
  struct Group {
    /// Until when it may be sent again, for the sake of the key's writes that wait outside the session.
    std::function<TimePoint()> repeats_until;
    std::optional<Obstacle>* obstacle = nullptr;  ///< Receives why the group has failed. The combiner owns it.
    /// Whether the time of all its members is up. That can be before `deadline`, if the one with the most has left.
    std::function<bool(TimePoint now)> has_expired{};
  } group;

  /// Whether it may send nothing more. A timer that is due then ends it.
  [[nodiscard]] bool is_out_of_time(TimePoint now) const {
    return deadline <= now || (group.has_expired && group.has_expired(now));
  }
  [[nodiscard]] Effect effect() const { return effect_of(method); }
  /// Whether it may be sent again after an attempt with an unknown outcome.
  [[nodiscard]] bool may_be_resent() const {
    return effect() == Effect::read || has_idempotency_key || may_apply_twice;
  }
  /// False if it continues work that the client has accepted earlier, which may start during the grace period of a
  /// close.
  [[nodiscard]] bool is_new_work() const { return origin == Origin::user && !is_group; }
  [[nodiscard]] bool is_bulk_write() const { return origin == Origin::bulk && effect() == Effect::write; }
  [[nodiscard]] bool is_background() const { return origin == Origin::background; }
  [[nodiscard]] bool is_recheck() const { return rechecks != OpId{}; }
  [[nodiscard]] bool is_update() const { return conditional && conditional->kind == Conditional::Kind::update; }
  [[nodiscard]] OperationKind kind() const { return is_update() ? OperationKind::update : kind_of(method); }
  /// After a conflict, no further round of an update starts later than this, because its write could time out.
  [[nodiscard]] TimePoint latest_round() const {
    return deadline - std::min((deadline - submitted) / 4, server::time_for_a_write);
  }
  [[nodiscard]] bool has_condition() const { return conditional || expected; }
  /// Whether it has a condition that the server does not check. The server compares only the version of a put.
  [[nodiscard]] bool only_client_checks() const { return conditional && !(method == wire::Method::put && expected); }
  /// Whether it is a put with `absent`, or an update that has found its key missing.
  [[nodiscard]] bool requires_absence() const { return conditional && method == wire::Method::put && !expected; }
  /// The payload of a get of the same key. A conditional write has no payload before it has decided.
  [[nodiscard]] std::string encode_read_of_key() const {
    return conditional ? wire::encode_get(conditional->key) : wire::encode_get_of(*payload);
  }
  [[nodiscard]] Place place() const {
    return {wire::is_vector(method) ? vector_lane : lane.value_or(shard), key, ordered_by_key || has_uncertain_lane};
  }
  [[nodiscard]] std::optional<std::uint32_t> assumed_shard() const {
    return lane ? std::optional{shard} : std::nullopt;
  }
  [[nodiscard]] QueuedWrite as_queued() const { return {id, place(), deadline, is_exclusive()}; }
  /// Whether the option `repeatable` can apply.
  [[nodiscard]] bool is_plain_write() const {
    return (method == wire::Method::put || method == wire::Method::remove) && !has_condition() && !user_idempotency_key;
  }
  /// Administration needs its lane exclusively, because it can lose writes that are in flight.
  [[nodiscard]] bool is_exclusive() const { return wire::is_admin(method); }
  /// Whether only a leader answers it with success, which makes success a proof of leadership.
  [[nodiscard]] bool proves_leader() const {
    return effect() == Effect::write || (!consistency_text && needs_leader(consistency));
  }
};

using Callback = std::variant<std::monostate, PutCallback, GetCallback, RemoveCallback, UpdateCallback,
                              IndexCreatedCallback, IndexDroppedCallback, VectorInsertedCallback, VectorRemovedCallback,
                              VectorSearchCallback, VectorGetCallback, ShardInfoCallback>;

/// The result of a successful operation: the version of a write, the entry of a read, or the result of an update or of
/// a vector or admin call.
using Success = std::variant<Version, std::optional<Entry>, Updated, IndexCreated, IndexDropped, VectorInserted,
                             VectorRemoved, VectorMatches, std::optional<std::vector<float>>, ShardInfo>;
using Outcome = Result<Success>;

/// Decodes the body of an OK reply.
[[nodiscard]] wire::Decoded<Success> decode_success(wire::Method method, std::uint32_t shard, std::string&& body);

/// Calls the callback with the outcome converted to its result type. Does nothing if the callback is empty.
void invoke_callback(Callback& callback, Outcome&& outcome);

}  // namespace norikv::core
