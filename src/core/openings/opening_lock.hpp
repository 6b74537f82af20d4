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

/// One client's side of the lock that lets only one client at a time open a server's shards. The lock is a key in shard
/// 0, which is always open. Pure: the caller asks for the `next_request` after each input and at `next_deadline`.
///
///     idle ──► claiming ──► holding ──► releasing ──► idle
///
/// Each write of the lock requires the version that was just read, and is followed by a read. The server refuses a
/// write that arrives after another write's commit. But a rival's claim that arrives just before that commit is
/// accepted, and can be stored one commit later, so reading back `claimed` proves nothing. A second write, `held`,
/// can't be stored before that later commit. Once the client has read `held` back, no rival's claim is pending. A
/// missing key has no version to require. The write that creates it therefore has an idempotency key that all clients
/// share, which makes the server ignore late writes too.
///
/// The holder keeps writing new values. Another client takes the lock over when the value has stayed the same for a
/// `lease` by that client's clock. It does so at once if the first value that it reads has an old epoch. The *epoch* is
/// the counter of the server's topology views, which the holder copies into each value.
///
/// While reads of the lock fail, the client gets no new permission to open shards. If those reads keep failing although
/// the node or its proxy answers, the client bypasses the lock until one succeeds. An outage fails the reads too, so
/// failures alone are not enough. While the server writes shard 0 to disk (a *flush*), the reads of all clients can
/// fail at once, so clients wait much longer before they bypass the lock for that cause.
class OpeningLock {
 public:
  /// Short enough for a new client to take over and open a shard within the default timeout.
  static constexpr Duration lease = std::chrono::milliseconds{1500};
  /// The epoch rises once a second, and the holder's copy can be one behind. A value that is so many epochs old is
  /// therefore older than the lease.
  static constexpr std::uint64_t lease_in_epochs = 4;
  /// The pause between the two writes of a takeover. A holder that was only delayed gets the lock back meanwhile.
  static constexpr Duration takeover_pause = std::chrono::milliseconds{500};
  static constexpr Duration poll_interval = std::chrono::milliseconds{100};
  /// After so many failed writes in a row, the client's access becomes `failing`.
  static constexpr std::uint32_t max_failed_writes = server::losses_beyond_doubt;
  /// A client waits so long for the first view, which may show that its shard is open and that it needs no lock.
  static constexpr Duration longest_wait_for_view = std::chrono::milliseconds{500};
  /// Without views every shard can look closed, and the client would need the lock for ever. So after this time it
  /// stops taking the lock, and only waits while another client holds it.
  static constexpr Duration longest_time_without_view = std::chrono::seconds{5};

  enum class State : std::uint8_t { idle, claiming, holding, releasing };
  /// How the client uses the lock. Unless it `takes` the lock, it opens shards whenever it finds the lock free.
  enum class Access : std::uint8_t {
    takes,
    obeys,     ///< The user's options rule out writes of the lock.
    denied,    ///< The client is not permitted to write the lock.
    failing,   ///< The client's writes of the lock keep failing in another way.
    no_views,  ///< See `longest_time_without_view`.
    bypasses,  ///< The client can't even read the lock. It opens shards whenever such a read has just failed.
  };
  /// What the rest of the client does and knows.
  struct Situation {
    bool is_wanted = false;                 ///< The client needs the lock to open a shard, or to store `shards`.
    bool has_openings = false;              ///< Openings are in flight. The holder keeps the lock until they end.
    bool is_stream_refused = false;         ///< The stream is refused or silent, so no view is awaited.
    std::optional<std::uint32_t> shards{};  ///< The number of shards to store in the lock's value.
    /// An operation waits for another client to open its shard, because this client is `denied`. This client then tries
    /// to write the lock again more often.
    bool is_left_to_others = false;
  };

  /// `owner` must differ from that of every other client.
  OpeningLock(std::string owner, Access access, util::Random& random)
      : owner_(std::move(owner)), random_(random), first_access_(access), access_(access) {}

  /// The request to send now, if any. `on_answer` must follow before there is another.
  [[nodiscard]] std::optional<OwnRequest> next_request(const Situation& situation, TimePoint now);
  /// Valid after `next_request`.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const { return deadline_; }
  /// A read of the lock is being sent. If the lock `awaits_first_read`, an operation may send that read in place of its
  /// own request. `on_answer` must follow.
  void on_read_sent(TimePoint now);
  void on_answer(const OwnAnswer& answer, TimePoint now);
  void on_view(std::uint64_t epoch, TimePoint now);
  void on_possible_restart();
  /// The cause of the failed reads may be gone, for example because the client has a new token.
  void forget_failed_reads();
  /// The connection has failed, which explains why no view has come. So the wait for a view starts again.
  void on_lost_connection() { viewless_since_.reset(); }

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] Access access() const { return access_; }
  /// Whether a request that may open a shard can be sent now.
  [[nodiscard]] bool permits(TimePoint now) const { return now < permit_ends_; }
  /// Whether the lock of the server's present process has not been read, and no read is in flight or has failed.
  [[nodiscard]] bool awaits_first_read() const {
    return !seen_ && in_flight_ == InFlight::nothing && state_ == State::idle && !failing_reads_ &&
           access_ != Access::bypasses;
  }
  /// Any view counts, also the first one of a server, which lists no shard yet.
  [[nodiscard]] bool has_view() const { return epoch_.has_value(); }
  [[nodiscard]] bool was_ever_read() const { return has_worked_ != Worked::nothing; }
  /// The result of the latest read. It is null if that read has failed, or if the server may have restarted since.
  [[nodiscard]] const LockValue* value() const { return seen_ ? &seen_->value : nullptr; }
  /// Whether the client has found the lock available, and waits for nothing but the first view.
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
    bool is_flushing = false;  // The latest answer has blamed a flush.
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
  std::uint32_t used_creations_ = 0;  // Each creation of the lock's key has used up an idempotency key.
  std::uint32_t failed_writes_ = 0;
  std::uint32_t rejected_reads_ = 0;  // in a row
  bool is_takeover_ = false;          // The latest claim replaces another holder, and is not read back yet.

  TimePoint last_read_{};   // when a read last succeeded
  TimePoint next_read_{};   // the earliest time for the next read
  TimePoint next_write_{};  // the earliest time for the next write
  TimePoint renews_at_{};
  TimePoint permit_ends_{};
  std::optional<TimePoint> deadline_;
  std::optional<TimePoint> viewless_since_;  // when the lock was first wanted without a view
  std::optional<FailingReads> failing_reads_;
};

}  // namespace norikv::core
