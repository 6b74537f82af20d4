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

/// What a client does with the lock for openings at one server process, and for how long it keeps it. Pure.
///
/// 1. It checks the recorded number N by a key that is in shard N if that exists. Without a record it asks for
///    shard 32.
/// 2. The shards of the user's keys are opened.
/// 3. On a server with at most 32 shards, it opens all others: a few at once, or one at a time after a slow opening.
///    With a record, only a program that will stay does so, because one that exits would cancel their replays.
/// 4. Unless the record is right, it waits for the views that prove the number. A larger server needs a search for
///    that.
class ShardOpener {
 public:
  static constexpr std::uint32_t most_shards_to_open = 32;
  /// After this time the holder lets others have the lock, so that they get it within their timeouts.
  static constexpr Duration longest_time = std::chrono::seconds{3};
  /// A program that has been running for so long is taken for a service. It then opens the shards that are left.
  static constexpr Duration old_age = std::chrono::seconds{10};

  struct Program {
    bool stays = false;  ///< It is known to wait for its client's close.
    TimePoint old_at = TimePoint::max();
  };
  ShardOpener(const ShardKnowledge& shards, const Openings& openings, const Program& program, std::size_t node)
      : shards_(shards), openings_(openings), program_(program), node_(node) {}

  struct Situation {
    bool holds_lock = false;
    bool has_waiters = false;     ///< An operation can't go on without the lock.
    bool has_operations = false;  ///< Of the user.
  };
  /// Call it after each input, and at `next_deadline`.
  void update(const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_deadline(TimePoint now) const;
  /// The key to read now, if any. Requires that the lock permits openings.
  [[nodiscard]] std::optional<std::string> take_key(TimePoint now);
  /// `key`: the hash of such a key. Each gets one answer, which has no status if the read was cancelled.
  void on_answer(std::uint64_t key, std::optional<OwnAnswer::Status> status);
  /// Any request that may have opened a shard is over.
  void on_opening_end(TimePoint sent, TimePoint now);
  void on_possible_restart() { progress_ = {}; }

  [[nodiscard]] bool has_begun() const { return progress_.held_since.has_value(); }
  [[nodiscard]] bool wants_lock(TimePoint now) const;
  /// Whether the holder starts no further opening, because others may be waiting.
  [[nodiscard]] bool is_over(TimePoint now) const;
  /// Whether no opening has ended for a while. They may then need minutes.
  [[nodiscard]] bool has_slow_opening(TimePoint now) const { return now >= slow_at(); }
  /// The number of shards to leave in the lock: a proven one, or the recorded one unless it is wrong.
  [[nodiscard]] std::optional<std::uint32_t> number() const;
  /// Whether the client has proven another number than the lock has, and is the one to write it.
  [[nodiscard]] bool owes_record() const;
  [[nodiscard]] bool needs_search() const { return is_held_ && is_large() && !number(); }

 private:
  struct Progress {
    std::optional<TimePoint> held_since{};  // the latest time that the client has got the lock
    std::uint32_t checked = 0;              // the highest shard that step 1 has asked for
    std::uint32_t next_shard = 1;           // of step 3
    std::uint32_t highest_refused = 0;      // A shard that refuses its key exists, although no view lists it yet.
    bool has_failed = false;                // A read has not reached its shard.
    TimePoint resumes_at{};                 // the end of the latest pause, which a slow opening begins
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
  [[nodiscard]] Duration longest_opening() const;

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
  std::optional<TimePoint> idle_since_;  // without an operation of the user
};

}  // namespace norikv::core
