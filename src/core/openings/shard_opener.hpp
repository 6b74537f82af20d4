#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "core/openings/openings.hpp"
#include "core/own_request.hpp"
#include "core/shards/shard_knowledge.hpp"

namespace norikv::core {

/// Decides which shards a client opens while it holds the lock of one server process, and when it releases the lock.
/// Pure. The *record* is the number of shards that the lock's value stores.
///
/// 1. The opener checks the record N by reading a key that is in shard N if that shard exists, which it should not.
///    Without a record the opener reads a key of shard 32, to see whether the server is large.
/// 2. The user's operations open the shards of their keys.
/// 3. On a server with at most 32 shards, the opener opens all other shards: a few at once, or one at a time after a
///    slow opening. If there is a record, only a program that will stay does this step, because a program that exits
///    would cancel the replays of those shards.
/// 4. Unless the record is right, the client keeps the lock until views prove the number of shards, so that it can
///    record that number. On a server with more than 32 shards, the proof needs a `ShardSearch`.
class ShardOpener {
 public:
  static constexpr std::uint32_t most_shards_to_open = 32;
  /// After this time the holder releases the lock, so that waiting clients get it within their timeouts.
  static constexpr Duration longest_time = std::chrono::seconds{3};
  /// A program that has been running for so long is taken for a service, which stays and so does step 3.
  static constexpr Duration old_age = std::chrono::seconds{10};

  struct Program {
    bool stays = false;  ///< The program is known to wait until its client has closed.
    TimePoint old_at = TimePoint::max();
  };
  ShardOpener(const ShardKnowledge& shards, const Openings& openings, const Program& program, std::size_t node)
      : shards_(shards), openings_(openings), program_(program), node_(node) {}

  struct Situation {
    bool holds_lock = false;
    bool has_waiters = false;     ///< An operation can't go on without the lock.
    bool has_operations = false;  ///< An operation of the user is pending.
  };
  /// Call it after each input, and at `next_deadline`.
  void update(const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_deadline(TimePoint now) const;
  /// The key to read now, if any. Requires that the lock permits openings.
  [[nodiscard]] std::optional<std::string> take_key(TimePoint now);
  /// `key` is the hash of a key from `take_key`. Each key gets one answer, which has no status if its read was
  /// cancelled.
  void on_answer(std::uint64_t key, std::optional<OwnAnswer::Status> status);
  /// A request that may have opened a shard is over. It can be the opener's read or a request of the user.
  void on_opening_end(TimePoint sent, TimePoint now);
  void on_possible_restart() { progress_ = {}; }

  /// Whether the client has held the lock of this server process.
  [[nodiscard]] bool has_begun() const { return progress_.held_since.has_value(); }
  [[nodiscard]] bool wants_lock(TimePoint now) const;
  /// Whether the holder has used up its time. It then starts no further opening, because other clients may be waiting.
  [[nodiscard]] bool is_over(TimePoint now) const;
  /// Whether openings are in flight and none has ended for a while. The server is then replaying logs, which can take
  /// minutes.
  [[nodiscard]] bool has_slow_opening(TimePoint now) const { return now >= slow_at(); }
  /// The number of shards to store in the lock. It is the proven number, or else the record unless that is disproved.
  [[nodiscard]] std::optional<std::uint32_t> number() const;
  /// Whether the client must store a proven number in the lock. Any client corrects a wrong record, but only one that
  /// has held the lock adds a missing record.
  [[nodiscard]] bool owes_record() const;
  [[nodiscard]] bool needs_search() const { return is_held_ && is_large() && !number(); }

 private:
  struct Progress {
    std::optional<TimePoint> held_since{};  // when the client last got the lock
    std::uint32_t checked = 0;              // the highest shard that step 1 has asked for
    std::uint32_t next_shard = 1;           // the next shard to open in step 3
    std::uint32_t highest_refused = 0;      // A shard that has refused a read exists, even if no view lists it.
    bool has_failed = false;                // A read of the opener has not reached its shard.
    TimePoint resumes_at{};                 // when the pause after the latest slow opening ends
  };

  [[nodiscard]] std::uint32_t highest() const;
  [[nodiscard]] bool is_large() const { return highest() >= most_shards_to_open; }
  [[nodiscard]] bool had_slow_opening() const { return progress_.resumes_at != TimePoint{}; }
  [[nodiscard]] bool keeps_to_own_shards() const;
  [[nodiscard]] std::uint32_t shard_to_check() const;
  [[nodiscard]] std::uint32_t shards_to_open() const;
  [[nodiscard]] bool has_shards_to_open() const;
  [[nodiscard]] bool can_go_on(TimePoint now) const;
  [[nodiscard]] bool has_keys(TimePoint now) const;
  [[nodiscard]] bool awaits_proof(TimePoint now) const;
  [[nodiscard]] TimePoint lingers_until() const;
  [[nodiscard]] TimePoint slow_at() const;
  [[nodiscard]] Duration slow_opening_time() const;

  const ShardKnowledge& shards_;
  const Openings& openings_;
  const Program& program_;
  const std::size_t node_;
  Progress progress_;
  std::uint32_t reads_in_flight_ = 0;
  bool is_old_ = false;
  bool is_held_ = false;
  bool has_waiters_ = false;
  TimePoint last_opening_end_{};
  std::optional<TimePoint> idle_since_;  // since when the user has had no pending operation
};

}  // namespace norikv::core
