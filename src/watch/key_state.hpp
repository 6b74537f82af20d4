#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <norikv/watch.hpp>

namespace norikv::watch {

/// Later subscriptions have greater ids, and none has 0.
using SubscriberId = std::uint64_t;

/// When the polls of a subscription start.
enum class Start : bool {
  at_random,  ///< The polls of many keys spread over the interval.
  together,   ///< They start with all others of this kind that have the same interval.
};

/// An event for one subscriber.
struct Notice {
  SubscriberId subscriber = 0;
  std::shared_ptr<const KeyEvent> event;
};

/// The last known state of one key, and its subscribers. Turns the results of polls into their events.
class KeyState {
 public:
  /// Appends its events to `out`, which must outlive it.
  KeyState(std::string key, std::vector<Notice>& out) : key_(std::move(key)), out_(out) {}

  void add(SubscriberId id, Duration interval, Start start);
  void remove(SubscriberId id);

  /// These require a subscriber.
  void on_poll_start() { polled_for_ = subscribers_.rbegin()->first; }
  [[nodiscard]] Duration interval() const { return timings_.begin()->first; }
  [[nodiscard]] Start start() const { return timings_.begin()->second; }

  void on_read(std::optional<Entry> found);
  /// Does nothing during an outage that was reported.
  void on_outage(const Error& error);

  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] bool has_subscribers() const { return !subscribers_.empty(); }
  [[nodiscard]] bool is_interrupted() const { return outage_ != nullptr; }

 private:
  using Timing = std::pair<Duration, Start>;

  /// To the subscribers with ids in (`above`, `last`].
  void tell(SubscriberId above, SubscriberId last, KeyEvent event);
  void tell_all(KeyChange change, const std::optional<Error>& error);

  const std::string key_;
  std::vector<Notice>& out_;
  std::map<SubscriberId, Timing> subscribers_;
  std::multiset<Timing> timings_;
  std::optional<Entry> entry_;
  std::unique_ptr<Error> outage_;
  SubscriberId informed_ = 0;    // the subscribers up to this one have had a state
  SubscriberId polled_for_ = 0;  // those up to this one are older than the latest poll
};

}  // namespace norikv::watch
