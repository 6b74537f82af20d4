#pragma once

#include <chrono>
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
///     idle ──► claiming ──► holding ──► releasing ──► idle
///
/// Each write has the version that was just read, and is followed by a read. The server refuses a write that arrives
/// after another one's commit, so a slow client can't overwrite the holder. But it accepts all writes that arrive
/// before that commit, and one of them can fall into the next commit. That is why there are two steps: the second one
/// ends in that next commit at the earliest. A missing key has no version, so its first write has an idempotency key
/// that all clients share, which has the same effect.
///
/// The holder keeps writing new values. The others take the lock over when its value has stayed the same for a `lease`
/// by their own clock, or at once if the first value that they read has an old epoch.
///
/// While its reads fail, the lock permits nothing. If they keep failing although the node or its proxy answers, the
/// client bypasses the lock until a read succeeds. An outage fails the reads too, so that alone does not count. A
/// flush of shard 0 fails the reads of all clients at once, so they wait much longer for that.
class OpeningLock {
 public:
  /// Short enough for a new client to take over and open a shard within the default timeout.
  static constexpr Duration lease = std::chrono::milliseconds{1500};
  /// Epochs rise once a second and the holder's can be one behind, so this difference exceeds the lease.
  static constexpr std::uint64_t lease_in_epochs = 4;
  /// Between the two steps of a takeover. A holder that was only delayed gets the lock back meanwhile.
  static constexpr Duration takeover_pause = std::chrono::milliseconds{500};
  static constexpr Duration poll_interval = std::chrono::milliseconds{100};
  /// After so many failures in a row the client stops writing.
  static constexpr std::uint32_t max_failed_writes = server::losses_beyond_doubt;
  /// A stream's first view takes a round trip. After this time the client takes the lock although it may not need it.
  static constexpr Duration longest_wait_for_view = std::chrono::milliseconds{500};
  /// Without views every shard can look closed, and the client would need the lock for ever. So it then only obeys it.
  static constexpr Duration longest_time_without_view = std::chrono::seconds{5};

  enum class State : std::uint8_t { idle, claiming, holding, releasing };
  /// Unless it `takes` the lock, the client opens shards whenever it finds the lock free.
  enum class Access : std::uint8_t {
    takes,
    obeys,     ///< By the user's choice.
    denied,    ///< It may not write the lock.
    failing,   ///< Its writes keep failing in another way.
    no_views,  ///< See `longest_time_without_view`.
    bypasses,  ///< It opens shards whenever it has just failed to read the lock.
  };
  /// What the rest of the client does and knows.
  struct Situation {
    bool is_wanted = false;
    bool has_openings = false;  ///< In flight. The holder keeps the lock for them even if it is not wanted.
    bool is_stream_refused = false;
    std::optional<std::uint32_t> shards{};  ///< To write into the lock.
    bool is_left_to_others = false;         ///< An operation waits because the client is `denied`, so it tries again.
  };

  /// `owner` must differ from that of every other client.
  OpeningLock(std::string owner, Access access, util::Random& random)
      : owner_(std::move(owner)), random_(random), first_access_(access), access_(access) {}

  /// The request to send now, if any. `on_answer` must follow before there is another.
  [[nodiscard]] std::optional<OwnRequest> next_request(const Situation& situation, TimePoint now);
  /// Valid after `next_request`.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const { return deadline_; }
  /// A read is about to be sent. An operation may make it if the lock `awaits_first_read`. `on_answer` must follow.
  void on_read_sent(TimePoint now);
  void on_answer(const OwnAnswer& answer, TimePoint now);
  void on_view(std::uint64_t epoch, TimePoint now);
  void on_possible_restart();
  /// What has made the reads fail may be gone, as with a new token.
  void forget_failed_reads();
  /// The connection has failed, which may be all that has kept the views away.
  void on_lost_connection() { viewless_since_.reset(); }

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] Access access() const { return access_; }
  /// Whether a request that may open a shard can be sent now.
  [[nodiscard]] bool permits(TimePoint now) const { return now < permit_ends_; }
  /// Whether nothing is known about the lock of the server's present process, and nobody is asking.
  [[nodiscard]] bool awaits_first_read() const {
    return !seen_ && in_flight_ == InFlight::nothing && state_ == State::idle && !failing_reads_ &&
           access_ != Access::bypasses;
  }
  /// Any view counts, also the first one of a server, which lists no shard yet.
  [[nodiscard]] bool has_view() const { return epoch_.has_value(); }
  [[nodiscard]] bool was_ever_read() const { return has_worked_ != Worked::nothing; }
  /// The result of the latest read; null if that has failed, or the server may have restarted since.
  [[nodiscard]] const LockValue* value() const { return seen_ ? &seen_->value : nullptr; }
  /// Whether it has found the lock free, and waits for nothing but a view.
  [[nodiscard]] bool awaits_view() const { return viewless_since_.has_value(); }
  /// Whether the lock is free, or its holder has not been seen to be alive.
  [[nodiscard]] bool may_be_available() const { return seen_ && (is_free() || seen_->is_first_value); }

 private:
  enum class InFlight : std::uint8_t { nothing, read, write };
  enum class Worked : std::uint8_t { nothing, reads, writes };
  struct Seen {
    std::optional<Entry> entry{};
    LockValue value{};
    Duration unchanged_for{};
    bool is_first_value = false;
  };
  struct FailingReads {
    TimePoint since{};
    std::optional<TimePoint> bypass_at{};
    bool is_flushing = false;  // by the latest answer
  };
  /// A write that has not been read back yet.
  struct Written {
    std::string bytes;
    TimePoint sent{};
    TimePoint answered{};
    bool is_acknowledged = false;
  };

  [[nodiscard]] std::optional<OwnRequest> as_owner(const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> as_contender(const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> read(TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> write(LockValue::State state, const Situation& situation, TimePoint now);
  [[nodiscard]] std::optional<OwnRequest> wait_until(TimePoint at);
  [[nodiscard]] bool is_free() const { return seen_->value.state == LockValue::State::free; }
  [[nodiscard]] bool is_abandoned() const;

  void on_read(const std::optional<Entry>& found, TimePoint now);
  void on_stored(TimePoint sent, TimePoint now);
  void on_not_stored(const Written& written, TimePoint now);
  void on_failed_read(const OwnAnswer& answer, TimePoint now);
  void on_sign_of_life(TimePoint now);
  void bypass(TimePoint now);
  void give_up(Access access);

  const std::string owner_;
  util::Random& random_;
  const Access first_access_;

  State state_ = State::idle;
  Access access_;
  InFlight in_flight_ = InFlight::nothing;
  Worked has_worked_ = Worked::nothing;  // at any time, also before a restart
  std::optional<Seen> seen_;
  std::optional<Written> written_;
  std::optional<std::uint64_t> epoch_;  // of the latest view
  std::uint64_t writes_ = 0;
  std::uint32_t used_creations_ = 0;  // each has used up an idempotency key
  std::uint32_t failed_writes_ = 0;
  std::uint32_t rejected_reads_ = 0;  // in a row
  bool is_takeover_ = false;          // the latest claim, until it is read back

  TimePoint last_read_{};   // that has succeeded
  TimePoint next_read_{};   // at the earliest
  TimePoint next_write_{};  // likewise
  TimePoint renews_at_{};
  TimePoint permit_ends_{};
  std::optional<TimePoint> deadline_;
  std::optional<TimePoint> viewless_since_;  // when the lock was first wanted without a view
  std::optional<FailingReads> failing_reads_;
};

}  // namespace norikv::core
