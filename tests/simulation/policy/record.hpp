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

#include "core/admission.hpp"
#include "core/ids.hpp"
#include "simulation/guarantees/linearizability.hpp"
#include "simulation/meaning.hpp"
#include "testing/model/cluster_model.hpp"
#include "wire/wire.hpp"

// What happened to one operation, as its user, the network and the server saw it. Kept by the judge.
namespace norikv::simulation {

/// The lane of all vector writes, separate from those of the shards.
inline constexpr std::uint32_t vector_lane = UINT32_MAX;

/// What the server did with a request.
struct ServerRecord : testing::WriteFate {
  std::optional<TimePoint> served{};  ///< When it read the key, or compared it.
  /// Overwritten in the same commit, so never visible.
  bool unseen = false;

  /// Whether it is a write that others may have seen.
  [[nodiscard]] bool took_effect() const { return applied > 0 && !unseen; }
};

/// The stage of a write: the read before it, the write itself, the read-back. Reads have only `act`.
enum class Stage : std::uint8_t { look, act, confirm };

/// What the read-back shows about a write that was acknowledged or not answered.
enum class Confirmation : std::uint8_t {
  none,      ///< No read-back is needed: the acknowledgement is trusted, or there is none.
  awaited,   ///< The key has not been read yet.
  kept,      ///< It took effect, or makes no difference.
  lost,      ///< It did not take effect, and may be sent again.
  conflict,  ///< It did not take effect, and its condition does not hold any more.
  unknown,   ///< The key does not hold the value, but may have held it.
  doubted,   ///< It was not answered, and its key has to be read before it is repeated.
  absent,    ///< It was not answered, and its key is as it was before: it may be repeated.
};

/// One request of an operation on the wire.
struct AttemptRecord {
  core::CallId call{};
  wire::Method method{};
  Stage stage = Stage::act;
  std::size_t node = 0;
  TimePoint started{};
  std::uint64_t sent = 0;          ///< Sequence number of its start.
  std::optional<TimePoint> ended;  ///< When the client received the reply.
  std::uint64_t answered = 0;      ///< Sequence number of the reply.
  TimePoint arrived{};             ///< The reply's earliest possible arrival, as far as the client knows.
  Duration round_trip{};           ///< The shortest round trip to the node that the client had seen by then.
  Meaning meaning;
  bool given_up = false;        ///< The client cancelled it.
  bool searches = false;        ///< Sent while the leader was unknown.
  std::size_t token = 0;        ///< The number of its token among those that the client received; 0 = none.
  bool at_leader = false;       ///< Sent to the known leader.
  bool node_has_led = false;    ///< A view or an answer had shown its node to be the leader.
  bool leader_changed = false;  ///< Between its acknowledgement and the read-back.
  bool runs_on = false;         ///< A read that may open its shard. The client abandons it without cancelling it.
  std::shared_ptr<ServerRecord> server;
  std::string idempotency_key;  ///< Of a write.
  Confirmation confirmation = Confirmation::none;
  Value value = missing;           ///< The value read or written; for a snapshot, the returned shard.
  std::optional<Version> version;  ///< The version of that value.
  bool flag = false;               ///< A vector write changed something, or a snapshot's reply lists a replica.

  [[nodiscard]] bool is_write() const { return writes(method); }
  [[nodiscard]] bool succeeded() const { return ended && meaning.success(); }
  /// Whether it is a write that may have been applied, as far as is known.
  [[nodiscard]] bool outcome_unknown() const {
    return is_write() && (!ended || !meaning.definite || confirmation == Confirmation::awaited ||
                          confirmation == Confirmation::unknown);
  }
  /// Whether it is known that the server acknowledged it and lost it.
  [[nodiscard]] bool refuted() const {
    return confirmation == Confirmation::lost || confirmation == Confirmation::conflict;
  }
};

/// Whether a write reads its key first, and why.
enum class Looks : std::uint8_t { never, absent, unchanged, update };

/// One call of an update function.
struct Round {
  Value seen = missing;
  std::optional<Version> version;  ///< The version of `seen`.
  std::optional<Value> stored;     ///< None if the function kept the value.
};

/// An operation's parameters, attempts and result.
struct OperationRecord {
  std::uint64_t number = 0;  ///< Index among the operations of its client.
  std::size_t client = 0;
  core::OpId id{};
  wire::Method method{};
  std::string key;  ///< For a snapshot, any key of the shard; for a vector, its id.
  std::uint32_t shard = 0;
  Value value = missing;          ///< Of a put.
  std::optional<Value> expected;  ///< Of a write with a precondition ...
  std::optional<Version> wanted;  ///< ... and the version of this value.
  Looks looks = Looks::never;
  std::uint32_t max_rounds = 0;  ///< Of an update.
  std::optional<Duration> ttl;   ///< The time to live, rounded as on the server.
  bool repeatable = false;       ///< It starts over after an unknown outcome.
  bool by_key = false;
  bool has_idempotency_key = false;
  std::string idempotency_key;  ///< Of the first request. Not used by updates, where each round has its own.
  bool users_key = false;       ///< Its user chose the key ...
  bool shares_key = false;      ///< ... and used it for another operation, too.
  Consistency consistency = Consistency::lease;
  wire::Payload payload;
  TimePoint submitted{};
  TimePoint deadline{};
  std::uint64_t begin = 0;  ///< Stamps of the agenda.
  std::uint64_t end = 0;
  bool cancelled = false;  ///< By its user.
  bool refused = false;    ///< Rejected at admission, before it reached the session.
  core::Ticket ticket;     ///< Its admission ticket, unless it was rejected.

  int told = 0;
  TimePoint told_at{};
  std::optional<Error> error;
  Version version;       ///< Of a write that succeeded.
  Value seen = missing;  ///< The value that a get returned, or the shard that a snapshot returned.
  bool flag = false;     ///< See `AttemptRecord::flag`.
  std::vector<Round> rounds;
  std::optional<Updated> updated;  ///< Of an update that succeeded.
  std::vector<AttemptRecord> attempts;
  std::size_t step = 0;                ///< The first attempt of the current stage.
  std::optional<std::size_t> lost_by;  ///< The leader that has lost it, if there are other nodes, which may have it ...
  bool loser_deposed = false;          ///< ... and whether that node has stopped being the known leader since.

  [[nodiscard]] bool pending() const { return told == 0; }
  [[nodiscard]] bool succeeded() const { return told > 0 && !error; }
  [[nodiscard]] bool is_write() const { return writes(method); }
  /// Whether it may be sent again after an unknown outcome.
  [[nodiscard]] bool may_repeat() const { return has_idempotency_key || repeatable; }
  /// Whether it starts over after this write request, with a new first read.
  [[nodiscard]] bool starts_over(const AttemptRecord& write) const {
    return write.refuted() ||
           (repeatable && (write.confirmation == Confirmation::unknown || (write.ended && !write.meaning.definite)));
  }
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
  /// The look that counts: the latest one that was answered in time.
  [[nodiscard]] const AttemptRecord* look_answered() const {
    for (auto attempt = attempts.rbegin(); attempt != attempts.rend(); ++attempt) {
      if (repeatable && attempt->is_write() && !attempt->refuted() && starts_over(*attempt)) break;
      if (attempt->stage == Stage::look && attempt->succeeded() && !attempt->given_up) return &*attempt;
    }
    return nullptr;
  }
  /// The attempt that was answered last. With concurrent attempts, it need not be the one that started last.
  [[nodiscard]] const AttemptRecord& last_answered() const {
    return *std::ranges::max_element(attempts, {}, &AttemptRecord::answered);
  }
  /// The latest request that writes.
  [[nodiscard]] const AttemptRecord* last_write() const {
    const auto last =
        std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) { return each.is_write(); });
    return last == attempts.rend() ? nullptr : &*last;
  }
  /// The latest request that may have been applied, which a read-back checks.
  [[nodiscard]] const AttemptRecord* written() const {
    const auto last = std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) {
      return each.is_write() && (each.succeeded() || !each.meaning.definite);
    });
    return last == attempts.rend() ? nullptr : &*last;
  }
  /// The first successful read-back after `written()`; null if there is none.
  [[nodiscard]] const AttemptRecord* read_back() const {
    const AttemptRecord* const write = written();
    for (const AttemptRecord& attempt : attempts) {
      if (attempt.stage == Stage::confirm && &attempt > write && attempt.succeeded() && !attempt.given_up)
        return &attempt;
    }
    return nullptr;
  }
  /// Whether its key was read more often than a write normally needs.
  [[nodiscard]] bool looked_again() const {
    const auto write =
        std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) { return each.is_write(); });
    const auto reads = std::count_if(attempts.rbegin(), write, [](const auto& each) { return each.succeeded(); });
    return reads > 1 || (reads == 1 && write != attempts.rend() && !write->meaning.definite);
  }
  /// Whether the server denied a read of its key. The acknowledgement is then trusted.
  [[nodiscard]] bool unreadable() const {
    return std::any_of(attempts.begin(), attempts.end(), [this](const auto& each) {
      if (looks != Looks::never && each.stage == Stage::look) return false;  // it can't go on without this read
      return !each.is_write() && each.ended && each.meaning.code == ErrorCode::permission_denied;
    });
  }
  /// Whether any of its write attempts has an unknown outcome.
  [[nodiscard]] bool outcome_unknown() const {
    return std::any_of(attempts.begin(), attempts.end(), [](const auto& each) { return each.outcome_unknown(); });
  }
  /// How often the server applied it, excluding attempts that are considered lost.
  [[nodiscard]] std::uint32_t applied() const {
    std::uint32_t times = 0;
    for (const AttemptRecord& attempt : attempts) times += attempt.refuted() ? 0 : attempt.server->applied;
    return times;
  }
  /// How often it was acknowledged and then found to be lost.
  [[nodiscard]] std::ptrdiff_t losses() const {
    return std::ranges::count(attempts, Confirmation::lost, &AttemptRecord::confirmation);
  }
  /// When it was applied last, among all writes; 0 = never.
  [[nodiscard]] std::uint64_t place() const {
    std::uint64_t last = 0;
    for (const AttemptRecord& attempt : attempts) last = std::max(last, attempt.refuted() ? 0 : attempt.server->place);
    return last;
  }
};

/// A broken guarantee: the check that detected it, and a description.
struct Violation {
  std::string check;
  std::string detail;
};

}  // namespace norikv::simulation
