#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/client.hpp>
#include <norikv/update.hpp>

#include "core/ids.hpp"
#include "simulation/guarantees/linearizability.hpp"
#include "simulation/meaning.hpp"
#include "testing/model/cluster_model.hpp"
#include "wire/wire.hpp"

// What the user, the network and the servers saw of one operation. No field depends on a rule of the client.
namespace norikv::simulation {

/// The lane of all vector writes, separate from those of the shards.
inline constexpr std::uint32_t vector_lane = UINT32_MAX;

/// What the server did with a request.
struct ServerRecord : testing::WriteFate {
  std::optional<TimePoint> served{};  ///< When it read the key, or compared it.
  /// Overwritten in the same commit, so never visible.
  bool unseen = false;
  bool is_opening = false;  ///< It has begun to open its shard, and has not finished.
  /// When it began to open its shard, and when it finished or aborted that.
  std::optional<TimePoint> opening_began{}, opening_ended{};
  bool is_opening_cancelled = false;  ///< The request has ended before its opening.

  /// Whether it is a write that others may have seen.
  [[nodiscard]] bool took_effect() const { return applied > 0 && !unseen; }
};

/// Whether a write reads its key first, and why.
enum class Looks : std::uint8_t { never, absent, unchanged, update };

/// The part that an operation has in `WriteOptions::combine`.
enum class Role : std::uint8_t {
  alone,
  member,  ///< A user's write. It has no requests of its own.
  group,   ///< The write that is sent for one or more members.
};

/// One run of an update function.
struct Round {
  Value seen = missing;
  std::optional<Version> version;  ///< The version of `seen`.
  std::optional<Value> stored;     ///< None if the function kept the value.
};

/// One request of an operation on the wire.
struct ObservedRequest {
  core::CallId call{};
  wire::Method method{};
  std::size_t node = 0;
  TimePoint started{};
  std::uint64_t sent = 0;          ///< Sequence number of its start.
  std::optional<TimePoint> ended;  ///< When the client received the reply.
  std::uint64_t answered = 0;      ///< Sequence number of the reply.
  Meaning meaning;
  std::shared_ptr<ServerRecord> server;
  std::string idempotency_key;      ///< Of a write.
  Value value = missing;            ///< The value read or written; for a snapshot, the returned shard.
  std::optional<Version> version;   ///< The version of that value.
  bool flag = false;                ///< A vector write changed something, or a snapshot's reply lists a replica.
  std::optional<Version> if_match;  ///< Of a write.
  std::optional<Duration> ttl;      ///< Of a write.
  bool corrects = false;            ///< A write that is meant to replace the previous one within their commit.
  bool is_copy = false;             ///< It repeats a correction that is still in flight.

  [[nodiscard]] bool is_write() const { return writes(method); }
  [[nodiscard]] bool succeeded() const { return ended && meaning.success(); }
  /// Whether it is a write whose reply is missing, or does not tell whether it was applied.
  [[nodiscard]] bool unanswered() const { return is_write() && (!ended || !meaning.definite); }
};

/// An operation's parameters, requests and result.
struct ObservedOperation {
  std::uint64_t number = 0;  ///< Index among the operations of its client.
  std::size_t client = 0;
  Role role = Role::alone;
  bool in_bulk = false;         ///< It is an entry of a bulk call, and gets its result when that call ends.
  bool may_be_skipped = false;  ///< Its bulk call has stopped, or has skipped entries.
  wire::Method method{};
  std::uint32_t shard = 0;
  std::string key;                ///< For a snapshot, any key of the shard; for a vector, its id.
  Value value = missing;          ///< Of a put.
  std::optional<Value> expected;  ///< Of a write with a precondition ...
  std::optional<Version> wanted;  ///< ... and the version of this value.
  Looks looks = Looks::never;
  std::uint32_t max_rounds = 0;  ///< Of an update.
  std::optional<Duration> ttl;   ///< The time to live, rounded as on the server.
  bool repeatable = false;       ///< It starts over after an unknown outcome.
  bool restores = false;         ///< It stands for a correction that writes another operation's value again.
  bool by_key = false;
  bool has_idempotency_key = false;
  std::string idempotency_key;  ///< Of the first request. Not used by updates, where each round has its own.
  bool users_key = false;       ///< Its user chose the key ...
  bool shares_key = false;      ///< ... and used it for another operation, too.
  Consistency consistency = Consistency::lease;
  TimePoint submitted{};
  TimePoint deadline{};
  std::uint64_t begin = 0;  ///< Stamps of the agenda.
  std::uint64_t end = 0;
  bool cancelled = false;  ///< By its user.
  bool refused = false;    ///< Rejected at admission, before it reached the session.

  int told = 0;
  TimePoint told_at{};
  std::optional<Error> error;
  Version version;       ///< Of a write that succeeded.
  Value seen = missing;  ///< The value that a get returned, or the shard that a snapshot returned.
  bool flag = false;     ///< See `ObservedRequest::flag`.
  std::vector<Round> rounds;
  std::optional<Updated> updated;  ///< Of an update that succeeded.
  std::vector<ObservedRequest> requests;
  /// The reads that started while a write request was in flight. They are not among `requests`.
  std::vector<ObservedRequest> rechecks;

  [[nodiscard]] bool pending() const { return told == 0; }
  [[nodiscard]] bool succeeded() const { return told > 0 && !error; }
  [[nodiscard]] bool has_failed_fast() const {
    return error && error->code == ErrorCode::unavailable && error->message.contains("every node is down");
  }
  [[nodiscard]] bool failed_without_effect() const { return error && !error->maybe_applied; }
  [[nodiscard]] bool is_write() const { return writes(method); }
  [[nodiscard]] bool has_condition() const { return looks != Looks::never || wanted; }
  /// Whether it may be sent again after an unknown outcome.
  [[nodiscard]] bool may_repeat() const { return has_idempotency_key || repeatable; }
  [[nodiscard]] bool is_vector() const { return wire::is_vector(method); }
  /// A unique name for its register: a key and a vector may have the same name.
  [[nodiscard]] std::string register_name() const { return is_vector() ? "vector " + key : key; }
  /// The write queue that it uses.
  [[nodiscard]] std::uint32_t lane() const { return is_vector() ? vector_lane : shard; }
  [[nodiscard]] bool is_snapshot() const { return method == wire::Method::snapshot_shard; }
  /// Whether it succeeded by writing a value, or removing one.
  [[nodiscard]] bool wrote() const {
    return is_write() && !is_snapshot() && succeeded() && (!updated || updated->stored);
  }
  /// The latest request that writes; null if there is none.
  [[nodiscard]] const ObservedRequest* latest_write() const {
    const auto last =
        std::find_if(requests.rbegin(), requests.rend(), [](const auto& each) { return each.is_write(); });
    return last == requests.rend() ? nullptr : &*last;
  }
  /// The latest read that succeeded before the stamp; null if there is none. Of two reads that overlap, the one that
  /// was answered first counts.
  [[nodiscard]] const ObservedRequest* read_before(std::uint64_t stamp) const {
    const ObservedRequest* read = nullptr;
    for (const ObservedRequest& each : requests) {
      if (each.is_write() || !each.succeeded() || each.answered > stamp) continue;
      if (read == nullptr || each.sent > read->answered || each.answered < read->answered) read = &each;
    }
    return read;
  }
  /// If its latest request is a write: the recheck of it that has found this version, or null.
  [[nodiscard]] const ObservedRequest* recheck_that_found(std::optional<Version> found) const {
    if (requests.empty() || !requests.back().is_write() || !found || found == requests.back().if_match) return nullptr;
    const auto read = std::ranges::find_if(rechecks, [&](const ObservedRequest& each) {
      return each.sent > requests.back().sent && each.succeeded() && each.version == found;
    });
    return read == rechecks.end() ? nullptr : &*read;
  }
  /// Whether it has sent a correction, or a recheck has given it a reason to.
  [[nodiscard]] bool has_begun_correction() const {
    return std::ranges::any_of(requests, &ObservedRequest::corrects) ||
           std::ranges::any_of(rechecks, [&](const auto& each) { return recheck_that_found(each.version) != nullptr; });
  }
  /// Whether a request that writes has not been answered yet.
  [[nodiscard]] bool is_writing() const { return latest_write() != nullptr && !latest_write()->ended; }
  /// Whether the write was acknowledged, was never visible, and is not the write that the result reports.
  [[nodiscard]] bool discarded(const ObservedRequest& write) const {
    return write.succeeded() && !write.server->took_effect() && (&write != latest_write() || !wrote());
  }
  /// Whether the request writes the final value, for an update that of its last round, and is not `discarded`.
  [[nodiscard]] bool writes_last(const ObservedRequest& request) const {
    return request.is_write() && request.value == value && !discarded(request);
  }
  /// Of the requests that write the final value, the one that was applied first; null if none was applied.
  [[nodiscard]] const ObservedRequest* first_applied() const {
    const ObservedRequest* first = nullptr;
    for (const ObservedRequest& each : requests) {
      if (!writes_last(each) || each.server->applied == 0) continue;
      if (first == nullptr || each.server->place < first->server->place) first = &each;
    }
    return first;
  }
  /// Whether its write requests have an expected version.
  [[nodiscard]] bool names_version() const {
    return looks == Looks::update ? rounds.back().version.has_value() : wanted.has_value();
  }
  /// When the server last looked at the key for this write. NoriKV 0.1.0 compares the version of a put on arrival, and
  /// only the client's read checks any other condition.
  [[nodiscard]] std::optional<TimePoint> compared_before(const ObservedRequest& write) const {
    const ObservedRequest* const look =
        names_version() && method == wire::Method::put ? &write : read_before(write.sent);
    return look == nullptr ? std::nullopt : look->server->served;
  }
  /// How often the servers applied it, without the writes that are `discarded`.
  [[nodiscard]] std::uint32_t applied() const {
    std::uint32_t times = 0;
    for (const ObservedRequest& each : requests) times += discarded(each) ? 0 : each.server->applied;
    return times;
  }
  /// When it was applied last, among all writes; 0 = never.
  [[nodiscard]] std::uint64_t place() const {
    std::uint64_t last = 0;
    for (const ObservedRequest& each : requests) last = std::max(last, discarded(each) ? 0 : each.server->place);
    return last;
  }
};

}  // namespace norikv::simulation
