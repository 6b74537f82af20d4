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
#include "watch/key_state.hpp"
#include "watch/opening_delay.hpp"

namespace norikv::watch {

/// What the client knows of the server now. Keys are given by their hashes, because the number of shards can change.
class Server {
 public:
  /// Whether the key's shard has a leader that is known to have it open.
  [[nodiscard]] virtual bool is_open(std::uint64_t hash) const = 0;
  /// Whether all topology streams are silent. Then shards stop being known as open although nothing has failed.
  [[nodiscard]] virtual bool is_silent() const = 0;
  /// A number that changes when a node starts, and when a view lists another shard.
  [[nodiscard]] virtual std::uint64_t progress() const = 0;

 protected:
  ~Server() = default;
};

/// How many polls may be in flight, while the program has `pending` operations.
[[nodiscard]] std::size_t poll_limit(const LimitOptions& limits, std::size_t pending);

/// Decides when each watched key is read. No clock, and it calls no user code. A key is in one of three places: in the
/// schedule, among the keys whose shard is not open, or being polled.
class Poller {
 public:
  /// A key that is unreadable for less is not reported: a connection was replaced, for no server restarts that fast.
  static constexpr Duration shortest_outage = std::chrono::milliseconds{500};
  /// The longest pause between polls of an open shard that keep failing.
  static constexpr Duration longest_retry = std::chrono::seconds{5};
  /// How often the keys whose shard is not open are checked.
  static constexpr Duration check_interval = std::chrono::milliseconds{100};

  class Key;

  Poller(const Server& server, std::uint64_t seed) : server_(server), random_(seed) {}

  /// None if that would exceed `max_watched_keys`. `hash`: of the key as it is sent.
  [[nodiscard]] std::optional<SubscriberId> try_subscribe(const std::string& name, std::uint64_t hash,
                                                          Duration interval, TimePoint now);
  void unsubscribe(SubscriberId id);
  /// A write of this client has ended.
  void on_written(std::uint64_t hash, TimePoint now);

  /// The next key to read, or null. The key stays valid until the `on_result` that must follow.
  [[nodiscard]] Key* try_start(std::size_t limit, TimePoint now);
  void on_result(Key& key, Result<std::optional<Entry>> result, TimePoint now);
  /// When to call `try_start` again, if no poll ends before.
  [[nodiscard]] std::optional<TimePoint> next_deadline(std::size_t limit) const;

  [[nodiscard]] std::vector<Notice> take_notices() { return std::exchange(notices_, {}); }
  /// Including those that only wait for the end of their last poll.
  [[nodiscard]] std::size_t keys() const { return keys_.size(); }

  class Key {
   public:
    Key(std::string name, std::uint64_t hash, std::vector<Notice>& out) : state_(std::move(name), out), hash_(hash) {}
    [[nodiscard]] const std::string& name() const { return state_.key(); }

   private:
    friend Poller;
    enum class Place : std::uint8_t { schedule, unopened, poll, opening_poll };

    KeyState state_;
    const std::uint64_t hash_;
    Place place_ = Place::schedule;
    std::multimap<TimePoint, Key*>::iterator in_schedule_;
    std::list<Key*>::iterator in_unopened_;
    std::optional<TimePoint> polled_;  // the start of its latest poll
    bool polls_again_ = false;         // the poll in flight is older than a write or a subscription
    std::optional<TimePoint> unreadable_since_;
    std::unique_ptr<Error> failure_;  // of its latest poll
  };

 private:
  void schedule(Key& key, TimePoint due);
  void poll_soon(Key& key, TimePoint now);
  [[nodiscard]] TimePoint next_due(TimePoint polled, Duration interval);
  Key* start(Key& key, Key::Place place, TimePoint now);
  void add_unopened(Key& key, TimePoint now);
  void remove_unopened(Key& key);
  void delay_openings(TimePoint now);
  void check_unopened(TimePoint now);
  void report_if_lasting(Key& key, TimePoint now);
  void erase(Key& key);

  const Server& server_;
  util::Random random_;
  std::vector<Notice> notices_;
  std::unordered_multimap<std::uint64_t, Key> keys_;  // by hash
  std::unordered_map<SubscriberId, Key*> subscribers_;
  SubscriberId last_subscriber_ = 0;
  std::size_t watched_ = 0;  // keys with subscribers

  std::multimap<TimePoint, Key*> schedule_;
  std::list<Key*> unopened_;           // due; polled in this order unless there is a delay
  std::optional<OpeningDelay> delay_;  // only while `unopened_` has keys
  TimePoint next_check_{};
  std::size_t polls_ = 0;
  std::size_t opening_polls_ = 0;  // those of `polls_` whose shard was not open
};

}  // namespace norikv::watch
