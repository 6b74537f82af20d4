#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/watch.hpp>

#include "watch/key_state.hpp"

namespace norikv::watch {

/// One subscription of `Client::watch_many`. It watches each key of its list, and turns their events into
/// `KeySetEvent`s. No clock, and it calls no user code.
class KeySet {
 public:
  /// How long a change waits for the other polls of its round.
  static constexpr Duration longest_batch = std::chrono::milliseconds{100};
  /// So many watches begin or end in one turn, so that a long list does not block the loop.
  static constexpr std::size_t keys_per_turn = 512;

  /// The watches of single keys. Their events arrive in `on_event`, but never inside one of these calls.
  class Watches {
   public:
    [[nodiscard]] virtual Result<SubscriberId> start(const std::string& key, TimePoint now) = 0;
    virtual void stop(SubscriberId id) = 0;

   protected:
    ~Watches() = default;
  };

  explicit KeySet(Watches& watches) : watches_(watches) {}

  void set_list(std::vector<std::string> keys, TimePoint now);
  void on_event(SubscriberId id, const KeyEvent& event, TimePoint now);
  /// Starts and stops watches, and returns the event that is due. `is_polling`: whether further results may follow
  /// soon.
  [[nodiscard]] std::optional<KeySetEvent> run(bool is_polling, TimePoint now);
  /// When to call `run` at the latest; none if it has nothing to do.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;
  /// Stops all watches, in the next calls of `run`. No event follows.
  void close();

 private:
  using State = std::shared_ptr<const KeyEntries::value_type>;
  struct Member {
    std::string key;
    std::size_t index = 0;  // in the list
    SubscriberId id = 0;    // 0 until its watch has started
    State state{};          // null until it has been read
  };

  void follow_list(TimePoint now);
  void start(Member& member, TimePoint now);
  void refuse(Error refusal, TimePoint now);
  [[nodiscard]] std::optional<Error> error() const;
  [[nodiscard]] KeyEntries entries(bool of_latest_list);

  Watches& watches_;
  std::vector<Member> members_;  // of the latest list, sorted by key
  std::size_t started_ = 0;      // The members before this one need no start.
  std::size_t unread_ = 0;       // the members without a state
  std::vector<SubscriberId> to_stop_;
  std::map<SubscriberId, Error> failures_;  // of the members that are unreadable
  std::optional<Error> refusal_;            // of the latest list, or of one of its keys
  bool is_refusal_new_ = false;
  std::optional<TimePoint> changed_at_;  // the first change since the last event
  bool has_had_event_ = false;
  KeyEntries last_entries_;
  std::optional<Error> last_error_;
};

}  // namespace norikv::watch
