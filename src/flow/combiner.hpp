#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/session.hpp"

namespace norikv::flow {

/// Implements `WriteOptions::combine` in front of the session. No clock, and it calls no user code. [one thread]
///
/// The writes of a key wait in one list. The first ones, as far as they are of one kind, are the key's *group*, which
/// is one operation of the session under the id of its first member. Members keep their own capacity, deadline and
/// callback.
class Combiner {
 public:
  explicit Combiner(core::Session& session) : session_(session) {}

  /// Whether it must pass through here. That includes writes that are sent alone, to keep their order.
  [[nodiscard]] static bool takes(const core::Request& request);
  /// False for a write that is always sent alone.
  [[nodiscard]] static bool may_combine(const core::Request& request);
  void submit(core::Request&& request, core::Callback&& callback, TimePoint now);
  /// False if the id is neither a member's nor a group's.
  [[nodiscard]] bool try_cancel(core::OpId id, TimePoint now);
  /// Ends the members whose time is up. Call it after `Session::advance_to`.
  void advance_to(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;
  /// Continues after groups have ended. Call it after deliveries.
  void run(TimePoint now);
  void on_new_shard_count(TimePoint now);
  /// Ends the members that wait behind a group, if `fail_fast` applies to them.
  void fail_waiting_fast(TimePoint now);

  // The driver answers the `Decide` of a group with `take_change`, after it has run each `next_update`.
  [[nodiscard]] bool is_group(core::OpId id) const { return groups_.contains(id); }
  [[nodiscard]] std::optional<core::Decide> next_update(const core::Decide& of_group, TimePoint now);
  void on_updated(core::Decide updated, Result<Change> change, TimePoint now);
  [[nodiscard]] Change take_change(core::OpId group);
  /// The capacity to which the group's value is added; null if all members have left.
  [[nodiscard]] core::Ticket* ticket_of(core::OpId group);

  /// For leak checks.
  [[nodiscard]] bool empty() const { return keys_.empty() && members_.empty() && groups_.empty(); }

 private:
  struct Member {
    core::Request request;
    core::Callback callback;
    core::Operations::Hold hold{};
    bool grouped = false;
    std::optional<ErrorCode> leaving{};  // it was cancelled or is out of time, and waits for the group's result
    // updates
    bool stores = false;      // in the current round
    bool has_stored = false;  // in any round of this group
    std::uint32_t state = 0;  // `Round::state` after its function
  };
  using Members = std::list<Member>;
  /// One pass over the functions of a group of updates.
  struct Round {
    std::optional<Version> found;
    std::optional<Entry> entry;  // with the changes so far
    std::optional<Duration> ttl{};
    std::uint32_t state = 0;  // number of changes so far
    bool running = true;
    bool is_first = true;  // Any other follows a conflict.
  };
  struct Group {
    core::OpId id{};
    core::OpId last{};  // of puts and removes, the one that is sent
    TimePoint deadline{};
    bool withdrawn = false;  // cancelled from here
    std::optional<Round> round{};
    std::optional<core::Obstacle> obstacle{};  // set by the session if the group fails
  };
  struct Key {
    std::string name;
    Members members;
    Members::iterator next = members.end();  // whose function runs next
    Group group;
    std::optional<core::Obstacle> obstacle;  // why its groups have failed since the last one that succeeded
    TimePoint obstacle_seen{};
  };
  struct Position {
    Key* key;
    Members::iterator member;
  };

  void start_group(Key& key, TimePoint now);
  [[nodiscard]] static bool has_expired(const Key& key, TimePoint now);
  [[nodiscard]] static TimePoint repeats_until(const Key& key);
  [[nodiscard]] core::Callback callback_of(Key& key, const core::Request& request);
  static void start_round(Key& key, const std::optional<Entry>& found);
  [[nodiscard]] static bool joins(const Member& member, const Key& key, TimePoint now);
  void finish_group(Key& key, const core::Outcome& outcome, TimePoint now);
  [[nodiscard]] static core::Success success_of(const Member& member, const Group& group, const core::Success& success);
  [[nodiscard]] bool starts_over(const Member& member, const Group& group, const Error& error, TimePoint now) const;
  bool postpone(Member& member, TimePoint now);
  void leave(Position position, ErrorCode code, TimePoint now);
  void fail_alone(Position position, ErrorCode code, std::string_view why, TimePoint now);
  [[nodiscard]] Error error_alone(Position position, ErrorCode code, std::string_view why, TimePoint now);
  static void note_obstacle(Key& key, const std::optional<core::Obstacle>& obstacle, TimePoint now);
  static void explain_timeout(Error& error, const Member& member, const Key& key);
  void finish_alone(Position position, Error error, TimePoint now);
  void finish(Position position, core::Outcome outcome);

  core::Session& session_;
  std::unordered_map<std::string, Key> keys_;  // each has a group
  std::unordered_map<core::OpId, Position> members_;
  std::unordered_map<core::OpId, Key*> groups_;
  std::set<std::pair<TimePoint, core::OpId>> deadlines_;
  std::vector<std::pair<Key*, core::Outcome>> ended_;
};

}  // namespace norikv::flow
