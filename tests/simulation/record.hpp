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
#include "simulation/linearizability.hpp"
#include "simulation/meaning.hpp"
#include "testing/cluster_model.hpp"
#include "wire/wire.hpp"

// What happened to one operation, as its user, the network and the server saw it. Kept by the judge.
namespace norikv::simulation {

/// The lane of all vectors, beside those of the shards.
inline constexpr std::uint32_t vector_lane = UINT32_MAX;

/// What the server did with a request.
struct ServerRecord : testing::WriteFate {
  std::optional<TimePoint> served{};  ///< When it read the key, or compared it.
  /// Another write of the key took effect at the same moment, right behind it: nobody has ever seen it.
  bool unseen = false;

  /// Whether it is a write that others may have seen.
  [[nodiscard]] bool took_effect() const { return applied > 0 && !unseen; }
};

/// What a request of a write is for. Whatever only reads has the second stage alone.
enum class Stage : std::uint8_t { look, act, confirm };

/// What the second read of a key tells of a write that the server has acknowledged, or not answered.
enum class Confirmation : std::uint8_t {
  none,      ///< Nobody asks: the acknowledgement counts, or there is none.
  awaited,   ///< The key has not been read yet.
  kept,      ///< It took effect, or makes no difference.
  lost,      ///< It did not take effect, and may be sent again.
  conflict,  ///< It did not take effect, and its condition does not hold any more.
  unknown,   ///< The key does not have it, and may have had it.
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
  std::uint64_t sent = 0;          ///< Its place among everything that happened.
  std::optional<TimePoint> ended;  ///< When the client was told.
  std::uint64_t answered = 0;      ///< The answer's place.
  TimePoint arrived{};             ///< The earliest time at which the answer can have come, as the client knows.
  Duration round_trip{};           ///< The shortest that the client had seen at its node by then.
  Meaning meaning;
  bool given_up = false;   ///< The client cancelled it.
  bool searches = false;   ///< It asked for a leader that the client did not know.
  std::size_t token = 0;   ///< Which one it carried, of those that its client was given; 0 = none.
  bool at_leader = false;  ///< It asked the leader that the client knew.
  std::shared_ptr<ServerRecord> server;
  std::string idempotency_key;  ///< Of a write.
  Confirmation confirmation = Confirmation::none;
  Value value = missing;           ///< What a get brought, or a put wrote; the shard that a snapshot told ...
  std::optional<Version> version;  ///< ... and its version.
  bool flag = false;  ///< What a vector's write says that it changed something; that a snapshot names a replica.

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

/// Whether a write looks at its key first, and what for.
enum class Looks : std::uint8_t { never, absent, unchanged, update };

/// An update's function ran.
struct Round {
  Value seen = missing;
  std::optional<Version> version;  ///< Of what was seen.
  std::optional<Value> stored;     ///< None = it kept what it saw.
};

/// What a user asked for, and what became of it.
struct OperationRecord {
  std::uint64_t number = 0;  ///< Over all clients.
  std::size_t client = 0;
  core::OpId id{};
  wire::Method method{};
  std::string key;  ///< Of a snapshot one of its shard's; of a vector its id.
  std::uint32_t shard = 0;
  Value value = missing;          ///< Of a put.
  std::optional<Value> expected;  ///< Of a write with a precondition ...
  std::optional<Version> wanted;  ///< ... and the version of this value.
  Looks looks = Looks::never;
  std::uint32_t max_rounds = 0;  ///< Of an update.
  std::optional<Duration> ttl;   ///< Of what it writes: how long the server keeps it.
  bool has_idempotency_key = false;
  std::string idempotency_key;  ///< Of the first request; of an update none: each round has another one.
  bool users_key = false;       ///< Its user chose the key ...
  bool shares_key = false;      ///< ... and used it for another operation, too.
  Consistency consistency = Consistency::lease;
  wire::Payload payload;
  TimePoint submitted{};
  TimePoint deadline{};
  std::uint64_t begin = 0;  ///< Stamps of the agenda.
  std::uint64_t end = 0;
  bool cancelled = false;  ///< By its user.
  bool refused = false;    ///< Before it became an operation of the session.
  core::Ticket ticket;     ///< What it counts for, unless it was refused.

  int told = 0;
  TimePoint told_at{};
  std::optional<Error> error;
  Version version;       ///< Of a write that succeeded.
  Value seen = missing;  ///< Of a get that succeeded, and the shard that a snapshot told.
  bool flag = false;     ///< As that of its attempts.
  std::vector<Round> rounds;
  std::optional<Updated> updated;  ///< Of an update that succeeded.
  std::vector<AttemptRecord> attempts;
  std::size_t step = 0;  ///< The first attempt of the stage at hand.

  [[nodiscard]] bool pending() const { return told == 0; }
  [[nodiscard]] bool succeeded() const { return told > 0 && !error; }
  [[nodiscard]] bool is_write() const { return writes(method); }
  [[nodiscard]] bool is_vector() const { return wire::is_vector(method); }
  /// Its key among those of all operations: keys and vectors may have the same names.
  [[nodiscard]] std::string register_name() const { return is_vector() ? "vector " + key : key; }
  /// Writes of one lane keep apart.
  [[nodiscard]] std::uint32_t lane() const { return is_vector() ? vector_lane : shard; }
  [[nodiscard]] bool is_snapshot() const { return method == wire::Method::snapshot_shard; }
  /// Whether it succeeded by writing a value, or removing one.
  [[nodiscard]] bool wrote() const {
    return is_write() && !is_snapshot() && succeeded() && (!updated || updated->stored);
  }
  /// The look that counts: the latest one that was answered in time.
  [[nodiscard]] const AttemptRecord* look_answered() const {
    for (auto attempt = attempts.rbegin(); attempt != attempts.rend(); ++attempt) {
      if (attempt->stage == Stage::look && attempt->succeeded() && !attempt->given_up) return &*attempt;
    }
    return nullptr;
  }
  /// The attempt whose answer came last; of two at once that need not be the one that started last.
  [[nodiscard]] const AttemptRecord& last_answered() const {
    return *std::ranges::max_element(attempts, {}, &AttemptRecord::answered);
  }
  /// The latest request that writes.
  [[nodiscard]] const AttemptRecord* last_write() const {
    const auto last =
        std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) { return each.is_write(); });
    return last == attempts.rend() ? nullptr : &*last;
  }
  /// The latest request that may have written: the one that a read behind it is about.
  [[nodiscard]] const AttemptRecord* written() const {
    const auto last = std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) {
      return each.is_write() && (each.succeeded() || !each.meaning.definite);
    });
    return last == attempts.rend() ? nullptr : &*last;
  }
  /// The read behind that one which told what became of it; null = none has.
  [[nodiscard]] const AttemptRecord* read_back() const {
    const AttemptRecord* const write = written();
    for (const AttemptRecord& attempt : attempts) {
      if (attempt.stage == Stage::confirm && &attempt > write && attempt.succeeded() && !attempt.given_up)
        return &attempt;
    }
    return nullptr;
  }
  /// Whether its key was read once more than it takes to write.
  [[nodiscard]] bool looked_again() const {
    const auto write =
        std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) { return each.is_write(); });
    const auto reads = std::count_if(attempts.rbegin(), write, [](const auto& each) { return each.succeeded(); });
    return reads > 1 || (reads == 1 && write != attempts.rend() && !write->meaning.definite);
  }
  /// Whether the server refuses to let it read its key: then an acknowledgement counts.
  [[nodiscard]] bool unreadable() const {
    return std::any_of(attempts.begin(), attempts.end(), [](const auto& each) {
      return !each.is_write() && each.ended && each.meaning.code == ErrorCode::permission_denied;
    });
  }
  /// Whether some write of it may have been applied, as far as it has been told.
  [[nodiscard]] bool outcome_unknown() const {
    return std::any_of(attempts.begin(), attempts.end(), [](const auto& each) { return each.outcome_unknown(); });
  }
  /// How often the server applied it, over all its attempts but those that are taken for lost.
  [[nodiscard]] std::uint32_t applied() const {
    std::uint32_t times = 0;
    for (const AttemptRecord& attempt : attempts) times += attempt.refuted() ? 0 : attempt.server->applied;
    return times;
  }
  /// When it was applied last, among all writes; 0 = never.
  [[nodiscard]] std::uint64_t place() const {
    std::uint64_t last = 0;
    for (const AttemptRecord& attempt : attempts) last = std::max(last, attempt.refuted() ? 0 : attempt.server->place);
    return last;
  }
};

/// A promise that was broken: which check noticed it, and how.
struct Violation {
  std::string check;
  std::string detail;
};

}  // namespace norikv::simulation
