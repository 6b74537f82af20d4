#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "core/openings/lock_value.hpp"
#include "core/own_request.hpp"
#include "core/server_assumptions.hpp"
#include "util/random.hpp"

namespace norikv::core {

/// One client's side of the lock with which clients take turns to open a server's shards. The lock is a key in shard 0,
/// which is always open. Pure: the owner calls `next_request` after each input and at `next_deadline`.
///
///     free ──► claimed ──► held ──► held ... ──► free
///
/// Each arrow is a write with the version that was just read, followed by a read. The server refuses a write that
/// arrives after another one's commit, so a slow client can't overwrite the holder. But it accepts all writes that
/// arrive before that commit, and one of them can fall into the next commit. That is why there are two steps: the
/// second one ends in that next commit at the earliest. A missing key has no version, so its first write has an
/// idempotency key that all clients share, which has the same effect.
///
/// The holder keeps writing new values. The others take the lock over when its value has stayed the same for a `lease`
/// by their own clock.
class OpeningLock {
 public:
  /// Short enough for a new client to take over and open a shard within the default timeout.
  static constexpr Duration lease = std::chrono::milliseconds{1500};
  /// Between the two steps of a takeover. A holder that was only delayed gets the lock back meanwhile.
  static constexpr Duration takeover_pause = std::chrono::milliseconds{500};
  static constexpr Duration renewal_pause = std::chrono::milliseconds{250};
  static constexpr Duration poll_interval = std::chrono::milliseconds{100};
  /// After this time the holder lets others have the lock, so that they get it within their timeouts.
  static constexpr Duration longest_turn = std::chrono::seconds{3};
  /// A client with further operations keeps the lock for so long after an opening: an election and a few writes.
  static constexpr Duration linger = std::chrono::seconds{1};
  /// It stops doing so after this time without an operation, which is enough for a thread to start its next one.
  static constexpr Duration longest_idle_time = std::chrono::milliseconds{20};
  /// A client that can't take the lock opens shards for so long after it has found it free.
  static constexpr Duration unlocked_time = std::chrono::milliseconds{500};
  /// After so many failures in a row the client stops writing.
  static constexpr std::uint32_t max_failed_writes = server::losses_beyond_doubt;
  /// After so many, one in each `poll_interval`, it stops reading. They outlast a slow election of shard 0.
  static constexpr std::uint32_t max_refused_reads = 20;
  /// A stream's first view takes a round trip. After this time the client takes the lock although it may not need it.
  static constexpr Duration longest_wait_for_view = server::view_interval;
  /// Without views every shard can look closed, and the client would hold the lock for ever. So it stops after this
  /// time.
  static constexpr Duration longest_time_without_view = std::chrono::seconds{5};

  /// What the rest of the client does and knows.
  struct Situation {
    bool has_waiters = false;                   ///< An operation can't go on without the lock.
    std::optional<TimePoint> oldest_opening{};  ///< When it was sent, if openings are in flight.
    std::size_t operations = 0;                 ///< Of the user.
    bool has_view = true;                       ///< Without one the client can't tell whether it needs the lock.
    ShardRecord record{};                       ///< What to write, which includes what was read.
    bool has_proof = false;                     ///< Of the number of shards.
  };
  enum class Role : bool { only_obeys, takes };
  /// Why the client opens shards without the lock.
  enum class Problem : std::uint8_t { denied, failing, no_views };

  /// `owner` must differ from that of every other client.
  OpeningLock(std::string owner, Role role, util::Random& random)
      : owner_(std::move(owner)), random_(random), role_(role) {}

  /// The request to send now, if any. `on_answer` must follow before there is another.
  [[nodiscard]] std::optional<OwnRequest> next_request(const Situation& situation, TimePoint now);
  /// An operation is about to read the lock in its place. Requires `awaits_first_read`. `on_answer` must follow.
  void on_read_by_operation() { awaits_ = Awaits::read; }
  void on_answer(const OwnAnswer& answer, TimePoint now);
  void on_possible_restart();
  /// The node has sent a view. `is_first`: of its stream, so the node may have been unreachable until now.
  void on_view(bool is_first);
  void on_stream_refused() { is_view_refused_ = viewless_since_.has_value(); }
  /// The connection has failed, which may be all that has kept the views away.
  void on_lost_connection() { forget_missing_views(); }
  /// Valid after `next_request`.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const { return deadline_; }

  /// Whether a request that may open a shard can be sent now.
  [[nodiscard]] bool permits(TimePoint now) const { return !can_read_ || (now < permit_ends_ && !is_turn_over_); }
  [[nodiscard]] bool is_held(TimePoint now) const { return held_since_ && permits(now); }
  /// Whether nothing is known about the lock of the server's present process, and nobody is asking.
  [[nodiscard]] bool awaits_first_read() const {
    return !is_current_ && awaits_ == Awaits::nothing && !may_own_ && refused_reads_ == 0;
  }
  /// Whether it has found the lock free, and waits for nothing but a view.
  [[nodiscard]] bool awaits_view() const { return viewless_since_ && !is_view_refused_; }
  /// Whether the client has something to finish before it ends.
  [[nodiscard]] bool is_busy() const { return may_own_ || (owes_record_ && awaits_ != Awaits::nothing); }
  /// Whether an opening is in flight that may need a minute. It must not keep the program running.
  [[nodiscard]] bool has_slow_opening() const { return has_slow_opening_; }
  /// Whether `next_request` has nothing to do unless an operation waits. See `Situation::has_proof`.
  [[nodiscard]] bool is_idle(bool has_proof) const { return !may_own_ && !held_since_ && !(may_record_ && has_proof); }
  [[nodiscard]] bool can_take() const { return role_ == Role::takes && can_write_ && can_read_ && !lacks_views_; }
  [[nodiscard]] const ShardRecord& recorded() const { return seen_.value.record; }
  /// Once, after `can_take` has become false.
  [[nodiscard]] std::optional<Problem> take_problem() { return std::exchange(problem_, std::nullopt); }

 private:
  using State = LockValue::State;
  enum class Awaits : std::uint8_t { nothing, read, write };
  /// The result of the latest read.
  struct Seen {
    std::optional<Entry> entry{};
    LockValue value{};
    TimePoint at{};
    Duration unchanged_for{};
  };
  /// A write that has not been read back yet.
  struct Written {
    std::string bytes;
    TimePoint sent{};
    bool is_acknowledged = false;
  };

  void note_activity(const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> as_owner(const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> as_contender(const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> try_claim(const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> read_at(TimePoint at, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> write(State state, const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> wait_until(TimePoint at);
  [[nodiscard]] bool is_ours() const { return can_write_ && seen_.value.owner == owner_ && !is_free(); }
  [[nodiscard]] bool is_free() const { return seen_.value.state == State::free; }

  void on_read(const std::optional<Entry>& found, TimePoint now);
  void on_stored(TimePoint sent, TimePoint now);
  void on_failed_read(OwnAnswer::Status status, TimePoint now);
  void on_failed_write(TimePoint now);
  void give_up(Problem problem);
  void forget_missing_views();

  const std::string owner_;
  util::Random& random_;
  const Role role_;

  Awaits awaits_ = Awaits::nothing;
  bool is_current_ = false;           // `seen_` is from the server's present process
  std::uint32_t lost_creations_ = 0;  // each has used up an idempotency key
  Seen seen_;
  std::optional<Written> written_;
  std::uint64_t writes_ = 0;
  TimePoint next_read_{};   // at the earliest
  TimePoint next_write_{};  // likewise
  std::optional<TimePoint> deadline_;

  std::optional<TimePoint> viewless_since_;  // when the lock was first needed without a view
  bool is_view_refused_ = false;             // since then
  bool lacks_views_ = false;                 // for `longest_time_without_view`

  bool may_own_ = false;  // the key may name this client, which must then release it
  bool is_takeover_ = false;
  std::optional<TimePoint> held_since_;
  TimePoint permit_ends_{};
  TimePoint renews_at_{};
  bool is_turn_over_ = false;
  bool has_openings_ = false;
  bool has_slow_opening_ = false;
  bool lingers_ = false;
  bool was_needed_ = false;  // at the previous `next_request`
  bool was_active_ = false;  // likewise
  TimePoint last_needed_{};
  TimePoint last_active_{};
  std::optional<TimePoint> released_at_;
  bool may_record_ = false;   // it has held the lock, and no proven number is recorded yet
  bool owes_record_ = false;  // and it has proven one

  bool can_read_ = true;
  bool can_write_ = true;
  std::uint32_t refused_reads_ = 0;
  std::uint32_t failed_writes_ = 0;
  std::optional<Problem> problem_;
};

}  // namespace norikv::core
