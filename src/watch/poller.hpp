#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <norikv/watch.hpp>

#include "util/random.hpp"
#include "watch/byte_window.hpp"
#include "watch/key_state.hpp"
#include "watch/opening_delay.hpp"

namespace norikv::watch {

class Server;

/// How many polls may be in flight, while the program has `pending` operations.
[[nodiscard]] std::size_t poll_limit(const LimitOptions& limits, std::size_t pending);

/// Decides when each watched key is read. No clock, and it calls no user code.
///
/// A poll is a get, with one exception: if the client can't take the lock for openings, a key that has been read before
/// waits while no view lists its shard. The server has then restarted, and the polls of all such programs would open
/// the shard at the same moment.
///
/// Each shard may have an equal share of the polls in flight, so that one which stalls leaves room for the others. Its
/// further keys wait in a queue of their own. While its polls fail, only one of them takes room in the `ByteWindow`.
///
/// So a key is in one of four places: in a schedule, in its shard's queue, among the waiting keys, or being polled.
/// Keys with small values have their own schedule, so that they do not wait behind keys for which the `ByteWindow` has
/// no room.
class Poller {
 public:
  /// A key that is unreadable for less is not reported: a connection was replaced, for no server restarts that fast.
  static constexpr Duration shortest_outage = std::chrono::milliseconds{500};
  /// The longest pause between polls that keep failing.
  static constexpr Duration longest_retry = std::chrono::seconds{5};
  /// How often the waiting keys and the polls in flight are checked.
  static constexpr Duration check_interval = std::chrono::milliseconds{100};
  /// At most this many keys are interrupted, and as many begin to wait, so that a turn does not block the loop. The
  /// next turn follows at once.
  static constexpr std::size_t keys_per_turn = 256;
  /// Values up to this size need no room in the window, because the limit of 128 polls bounds their bytes enough.
  static constexpr std::size_t small_value = ByteWindow::queued_bytes / 128;

  class Key;
  using Schedule = std::multimap<TimePoint, Key*>;

  Poller(Server& server, std::uint64_t seed)
      : server_(server), random_(seed), phase_(util::Random{seed}.jitter(max_duration)) {}

  /// None if that would exceed `max_watched_keys`. `hash`: of the key as it is sent.
  [[nodiscard]] std::optional<SubscriberId> try_subscribe(const std::string& name, std::uint64_t hash,
                                                          Duration interval, Start start, TimePoint now);
  void unsubscribe(SubscriberId id);
  /// A write of this client has ended.
  void on_written(std::uint64_t hash, TimePoint now);

  /// The next key to read, or null. The key stays valid until the `on_result` that must follow.
  [[nodiscard]] Key* try_start(std::size_t limit, TimePoint now);
  void on_result(Key& key, Result<std::optional<Entry>> result, TimePoint now);
  /// The result of `Server::test`.
  void on_test_result(std::optional<Error> error, TimePoint now);
  /// When to call `try_start` again, if no poll ends before.
  [[nodiscard]] std::optional<TimePoint> next_deadline(std::size_t limit) const;

  /// Whether a poll is in flight, or is due.
  [[nodiscard]] bool is_polling(TimePoint now) const;

  [[nodiscard]] std::vector<Notice> take_notices() { return std::exchange(notices_, {}); }
  /// Including those that only wait for the end of their last poll.
  [[nodiscard]] std::size_t keys() const { return keys_.size(); }

  class Key {
   public:
    Key(std::string name, std::uint64_t hash, std::vector<Notice>& out) : state_(std::move(name), out), hash_(hash) {}
    [[nodiscard]] const std::string& name() const { return state_.key(); }
    [[nodiscard]] bool has_been_read() const { return value_size_.has_value(); }

   private:
    friend Poller;
    enum class Place : std::uint8_t { schedule, queue, waiting, poll };

    KeyState state_;
    const std::uint64_t hash_;
    Place place_ = Place::schedule;
    std::uint32_t shard_ = 0;                // while it is queued or polled; the number of shards can change
    Schedule::iterator in_schedule_;         // or in its shard's queue
    std::list<Key*>::iterator in_list_;      // `waiting_` or `polls_`
    TimePoint polled_{};                     // the start of its latest poll
    bool polls_again_ = false;               // the poll in flight is older than a write or a subscription
    bool may_open_ = false;                  // it has waited in vain, so its next poll starts in any case
    std::optional<std::size_t> value_size_;  // at its last read
    ByteWindow::Share share_;
    std::optional<TimePoint> unreadable_since_;
  };

 private:
  struct Shard {
    [[nodiscard]] bool has_no_room_for_bytes() const { return is_failing && bytes > 0; }

    std::size_t polls = 0;
    std::size_t bytes = 0;                 // of those polls in the window
    bool is_failing = false;               // A poll has failed since the last one that succeeded.
    Schedule queue;                        // the keys that are due, and exceed the shard's share
    TimePoint checked = TimePoint::min();  // like `small_checked_`
  };

  [[nodiscard]] Schedule& schedule_of(const Key& key);
  void schedule(Key& key, TimePoint due);
  void poll_soon(Key& key, TimePoint now);
  [[nodiscard]] TimePoint next_due(const Key& key);
  [[nodiscard]] std::size_t bytes_to_reserve(const Key& key) const;
  void release_bytes(Key& key);
  [[nodiscard]] std::optional<TimePoint> next_start(const Schedule& keys, std::size_t limit) const;
  [[nodiscard]] Schedule::node_type take_due(std::size_t limit, TimePoint now);
  [[nodiscard]] std::size_t share_of(std::size_t limit) const;
  void dequeue_first(Shard& shard);
  void check_queues(std::size_t limit);
  [[nodiscard]] bool has_queued_keys() const;
  void record_size(Key& key, std::size_t size, TimePoint now);
  void move_to(std::list<Key*>& list, Key& key, Key::Place place, TimePoint now);
  void stop_waiting(Key& key);
  void check_waiting(TimePoint now);
  /// False if this check has reached `keys_per_turn`.
  [[nodiscard]] bool try_interrupt(Key& key, const Error& error, TimePoint now);
  void check_polls(std::size_t limit, TimePoint now);
  [[nodiscard]] bool try_interrupt_due(const Schedule& keys, TimePoint& checked, const Error& error, TimePoint now);
  [[nodiscard]] static bool is_due_for_report(const Key& key, TimePoint now);
  void erase(Key& key);

  Server& server_;
  util::Random random_;
  const Duration phase_;  // of the polls that start together, so that those of several clients do not
  std::vector<Notice> notices_;
  std::unordered_multimap<std::uint64_t, Key> keys_;  // by hash
  std::unordered_map<SubscriberId, Key*> subscribers_;
  SubscriberId last_subscriber_ = 0;
  std::size_t watched_ = 0;  // keys with subscribers

  Schedule small_keys_;
  Schedule large_keys_;    // also those that have not been read yet
  std::list<Key*> polls_;  // oldest first
  std::unordered_map<std::uint32_t, Shard> shards_;
  ByteWindow window_;
  // A moving average of the sizes of values. It stands in for one that is not known yet.
  std::size_t usual_size_ = ByteWindow::queued_bytes / 16;
  std::list<Key*> waiting_;
  std::optional<OpeningDelay> delay_;  // while `waiting_` has keys
  bool is_testing_ = false;
  Error tested_;  // what the last `Server::test` has given for the waiting keys
  TimePoint tested_at_{};
  TimePoint next_check_{};
  std::size_t interruptions_ = 0;  // of the current check
  // The due times from which `check_polls` goes on, after it has reached its limit.
  TimePoint small_checked_ = TimePoint::min();
  TimePoint large_checked_ = TimePoint::min();
};

/// The client, as far as the poller needs it. Keys are given by their hashes, because the number of shards can change.
class Server {
 public:
  /// See `core::ShardKnowledge::awaits_listing`. False if the client takes the lock for openings.
  [[nodiscard]] virtual bool awaits_listing(std::uint64_t hash) const = 0;
  [[nodiscard]] virtual std::uint32_t total_shards() const = 0;
  /// A number that changes when a node starts, and when a view lists another shard.
  [[nodiscard]] virtual std::uint64_t progress() const = 0;
  /// `core::Session::present_failure` of the key's poll.
  [[nodiscard]] virtual std::optional<Error> failure_of(const Poller::Key& key) const = 0;
  /// Starts a get that opens no shard, to learn the round trip, or what a get of a waiting key would report.
  /// `Poller::on_test_result` follows later, within `timeout`.
  virtual void test(Duration timeout, TimePoint now) = 0;

 protected:
  ~Server() = default;
};

}  // namespace norikv::watch
