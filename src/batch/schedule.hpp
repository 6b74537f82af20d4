#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include <norikv/bulk.hpp>
#include <norikv/options.hpp>

#include "batch/recent.hpp"
#include "batch/turns.hpp"

namespace norikv::batch {

enum class Access : std::uint8_t { read, write };

/// How many entries of all bulk calls may run, which leaves room for the client's other operations.
[[nodiscard]] std::size_t share_of(const LimitOptions& limits, Access access);

/// Decides when each entry of one bulk call starts and when the call gives up, and collects the result. No clock.
///
/// A shard gets about as many entries as it completes in half a second, so that their timeouts are not spent in its
/// queue. A key has one running write, because a refused one is started again, and one that waits: the latest.
class Schedule {
 public:
  struct Item {
    std::uint64_t index = 0;
    std::uint32_t shard = 0;
    std::string key;
    std::string value;
    std::vector<std::uint64_t> replaced{};  ///< Earlier entries of the key, which share this one's outcome.
  };

  /// How far the source is read ahead of the completed entries.
  static constexpr std::size_t entries_ahead = 4096, bytes_ahead = std::size_t{8} << 20;

  /// `timeout`: that of one entry.
  Schedule(Access access, const LimitOptions& limits, Duration timeout, std::size_t max_failures);
  /// Lets the call wait for other calls. Before the first entry.
  void take_turns(Turns& turns, Turns::Call call) {
    turns_ = &turns;
    call_ = call;
  }

  // The source.
  [[nodiscard]] bool wants_more() const;
  void add(KeyValue entry, std::uint32_t shard, TimePoint now);
  void add_invalid(std::string key, Error error);
  void end_source(std::optional<Error> error = {});

  /// The next entry to start, valid until its result; null if none may. `calls`: how many calls with this access share
  /// the client.
  [[nodiscard]] const Item* try_start(std::size_t calls, TimePoint now);
  /// After `overloaded` the entry waits and is started again.
  void on_result(std::uint64_t index, Result<void> result, TimePoint now);
  /// When entries that were refused or wait for a turn may try again.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const { return resume_at_; }
  /// Lets them try now, because `Turns` has woken the call.
  void resume();

  /// Starts nothing more. The first reason counts.
  void stop(Error why);
  /// The driver must then cancel the running entries.
  [[nodiscard]] bool stopped() const { return stopped_; }

  [[nodiscard]] BulkProgress progress() const { return {result_.succeeded, result_.failed.size()}; }
  [[nodiscard]] bool done() const { return (source_ended_ || stopped_) && held() == 0; }
  [[nodiscard]] BulkResult take_result();

 private:
  using Items = std::list<Item>;
  struct Lane {
    Items ready;
    std::size_t running = 0;
    Recent completed;
    std::optional<TimePoint> quiet_since;  // while it has entries: its last success, or the first start
    TimePoint skipped_until{};
    bool listed = false;  // in `rotation_`
    bool paused = false;  // in `paused_`
  };
  struct Running {
    Item item;
    TimePoint since{};
  };
  /// A key that has a ready or running write.
  struct Key {
    Item* ready = nullptr;
    std::optional<Item> next;  // waits for the running one
  };

  [[nodiscard]] std::uint64_t held() const;
  [[nodiscard]] bool is_overdue(std::optional<TimePoint> quiet_since, TimePoint now) const;
  void place(Item item, TimePoint now);
  void offer(Lane& lane);
  void pause(Lane& lane, TimePoint until);
  [[nodiscard]] bool try_take_turn(Lane& lane, TimePoint now);
  void replace(Item& earlier, Item later);
  [[nodiscard]] std::optional<Item> leave_key(const Item& item);
  void on_success(const Item& item, Lane& lane, TimePoint now);
  void on_refusal(Item item, Lane& lane, TimePoint now);
  void on_failure(const Running& failed, Lane& lane, Error error, TimePoint now);
  void skip(const Item& item);
  void skip_ready(Lane& lane);
  void check_failures();

  const Access access_;
  const std::size_t most_running_, most_running_bytes_, max_failures_;
  const Duration timeout_;
  Turns* turns_ = nullptr;
  Turns::Call call_ = 0;

  std::unordered_map<std::uint32_t, Lane> lanes_;
  std::list<Lane*> rotation_;  // lanes that may be able to start an entry
  std::vector<Lane*> paused_;
  std::optional<TimePoint> resume_at_;
  std::unordered_map<std::uint64_t, Running> running_;
  std::unordered_map<std::string, Key> keys_;
  std::size_t held_bytes_ = 0, running_bytes_ = 0;
  std::optional<TimePoint> quiet_since_;  // as in a lane
  bool source_ended_ = false, stopped_ = false;
  BulkResult result_;
};

}  // namespace norikv::batch
