#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "core/confirm/confirmation.hpp"
#include "core/operations/error_report.hpp"
#include "core/operations/request.hpp"
#include "core/operations/retry_policy.hpp"
#include "core/writes/correction.hpp"

namespace norikv::core {

/// The request that a write sends next. A read has only `request`.
enum class Stage : std::uint8_t {
  first_read,  ///< Reads the key, to check a condition, to compare with the read-back, or to open the shard.
  request,     ///< Sends the request itself.
  read_back,   ///< Reads the key again, to see whether the write took effect.
};

namespace step {
/// Send the request of the current stage, at once or at `not_before`.
struct Send {
  std::optional<TimePoint> not_before{};
};
/// End with an error.
struct Fail {
  Verdict why;
  Ending ending = Ending::attempt_failed;
};
}  // namespace step

/// What the session does next for a write. `Decide`: run the user's update function. `Success`: end with this result.
using WriteStep = std::variant<step::Send, Decide, Success, step::Fail>;

/// The state machine of one write, from its start to its result: an event goes in, the next step comes out. It does no
/// I/O and sets no timers of the write. The session chooses nodes and sends, as it does for a read. This
/// class has what any server needs: conditions, updates and safe retries. Its `Confirmation` decides whether the key is
/// read before and after the write, and what the read-back means.
///
///     start ──► first read ──► (update function) ──► request ──► read-back ──► result
///       ▲                                               │ ▲          │
///       │                                               │ └ replaced ┤
///       └────────────── version mismatch ───────────────┴────────────┴── lost, conflict, or repeatable
///
/// A conditional put that is about to overwrite another client's entry sends one `Correction`. An update stores what
/// its function makes of that entry, and then succeeds. Any other put restores the entry and fails, as does an update
/// whose function keeps it.
class WriteFsm {
 public:
  /// An update stores the put of each round in `request`.
  explicit WriteFsm(Request& request) : request_(request), confirmation_(request) {}
  WriteFsm(const WriteFsm&) = delete;
  WriteFsm& operator=(const WriteFsm&) = delete;

  // Events, in the order of a write's life.
  /// The write has its place in the `WritePipeline`, or starts over after `Decision::Kind::start_over`.
  [[nodiscard]] WriteStep start(const WriteContext& context);
  [[nodiscard]] WriteStep on_first_read(const WriteContext& context, std::optional<Entry> found);
  [[nodiscard]] WriteStep on_decided(Decide decided, const Change& change, std::string_view idempotency_key);
  /// What the write does instead of its next request, if it waits for a proof or needs no correction any more.
  [[nodiscard]] std::optional<WriteStep> on_resumed(const WriteContext& context);
  /// Whether the deadline would leave the outcome of the write request unknown, or the time for a correction has
  /// passed. Ask before `on_ready_to_send`.
  [[nodiscard]] bool is_too_late(const WriteContext& context) const;
  /// What the request has last waited for.
  enum class Waited : std::uint8_t { for_slot, for_interval, otherwise };
  /// The write request is about to be sent. The step may delay it, or go back to a read.
  [[nodiscard]] step::Send on_ready_to_send(const WriteContext& context, Waited waited);
  /// No node can take the current request now.
  void on_no_node() { own_interval_ends_.reset(); }
  void on_sent(const WriteContext& context);
  /// Whether the key is to be read while the write request is in flight, to see whether its condition still holds.
  [[nodiscard]] bool needs_recheck(const WriteContext& context) const {
    return request_.has_condition() && confirmation_.is_needed(context);
  }
  /// `asked`: when the recheck was started. Returns when to call `try_correct`, if the write has no answer by then.
  [[nodiscard]] std::optional<TimePoint> on_recheck(const WriteContext& context, const std::optional<Entry>& found,
                                                    TimePoint asked);
  /// With a step, the request in flight becomes an earlier write of a correction, and `on_earlier_answer` must follow.
  [[nodiscard]] std::optional<WriteStep> try_correct(const WriteContext& context);
  [[nodiscard]] bool may_repeat_correction(TimePoint at) const;
  /// The copy in flight becomes an earlier write too. Requires `may_repeat_correction`.
  [[nodiscard]] step::Send repeat_correction();
  /// Returns whether the write has been waiting for this answer.
  [[nodiscard]] bool on_earlier_answer(const WriteContext& context, const CallRecord& call, Correction::Answer answer);
  /// `stream`: the topology stream to the node.
  [[nodiscard]] WriteStep on_answer(const WriteContext& context, const CallRecord& call, Success answer,
                                    std::optional<WatchId> stream);
  /// Returns whether the write must end. Comes in any stage, because it also ends a write that has started over after
  /// its read-back.
  [[nodiscard]] bool on_leader_change(const WriteContext& context) { return confirmation_.on_leader_change(context); }
  /// The entry counts as read now, whichever request has brought it.
  [[nodiscard]] WriteStep on_read_back(const WriteContext& context, const CallRecord& call,
                                       const std::optional<Entry>& found, std::optional<WatchId> stream = {});
  /// A request of any stage has failed, the operation's `failures`-th. Amends what `RetryPolicy` has decided.
  [[nodiscard]] Decision on_failure(const WriteContext& context, const Verdict& verdict, std::uint32_t failures,
                                    Decision retry);
  /// The failed request is not retried.
  [[nodiscard]] WriteStep on_no_retry(const WriteContext& context, const Verdict& verdict);

  [[nodiscard]] bool has_place() const { return has_place_; }
  [[nodiscard]] Stage stage() const { return stage_; }
  /// Whether the stage is a read that serves only to confirm the write, or to open its shard.
  [[nodiscard]] bool confirms() const {
    return stage_ == Stage::read_back || (stage_ == Stage::first_read && !request_.conditional);
  }
  [[nodiscard]] const wire::Payload& payload() const { return stage_ == Stage::request ? request_.payload : get_; }
  /// Overrides the payload's idempotency key, unless empty.
  [[nodiscard]] const std::string& idempotency_key() const { return idempotency_key_; }
  /// Whether the server may yet apply an attempt that has failed.
  [[nodiscard]] bool may_still_apply(TimePoint now) const {
    return now < applies_until_ || may_earlier_write_apply(now);
  }
  /// The same for the earlier writes of a correction.
  [[nodiscard]] bool may_earlier_write_apply(TimePoint now) const {
    return correction_ && correction_->may_earlier_write_apply(now);
  }
  /// What is known about the write for its error, however it ends.
  [[nodiscard]] WriteSummary summary() const;
  /// The failure that a correction is trying to avert, if there is one.
  [[nodiscard]] std::optional<step::Fail> failure_without_correction() const;
  /// The failure of an update that has met a conflict, for when its next round turns out to be too late.
  [[nodiscard]] std::optional<step::Fail> failure_by_conflict() const;

 private:
  [[nodiscard]] Decide decide(std::optional<Entry> found);
  void set_put(std::string_view value, std::optional<Duration> ttl, std::string_view idempotency_key);
  [[nodiscard]] bool may_correct(const WriteContext& context) const;
  [[nodiscard]] step::Send restore(const Entry& other, std::string_view idempotency_key);
  [[nodiscard]] WriteStep end_correction(const WriteContext& context, const Conclusion& conclusion);
  [[nodiscard]] bool is_correction_needless() const;
  [[nodiscard]] WriteStep withdraw_correction(const WriteContext& context, std::optional<Version> found);
  [[nodiscard]] WriteStep on_conflict(const WriteContext& context, std::optional<Version> found);
  [[nodiscard]] bool try_begin_round(const WriteContext& context, std::optional<Version> found);
  [[nodiscard]] WriteStep follow(const WriteContext& context, const Conclusion& conclusion);
  [[nodiscard]] step::Fail fail_unconfirmed(Ending ending) const;
  step::Send repeat(const WriteContext& context);
  void renew_idempotency_key(const WriteContext& context);
  [[nodiscard]] Decision on_refusal(const WriteContext& context, const Verdict& verdict, Decision retry);
  [[nodiscard]] Decision on_unknown_outcome(const WriteContext& context, const Verdict& verdict, Decision retry);

  step::Send enter(Stage stage);
  [[nodiscard]] bool may_be_applied() const {
    return unknown_outcome_ || maybe_applied_before_ || correction_ || confirmation_.may_be_applied();
  }
  [[nodiscard]] bool may_decide_again() const;
  [[nodiscard]] WriteStep succeed(Version version) const;
  [[nodiscard]] step::Fail fail_condition(std::optional<Version> found) const;

  Request& request_;
  Confirmation confirmation_;
  Stage stage_ = Stage::request;
  bool has_place_ = false;
  bool maybe_applied_before_ = false;       // an earlier attempt may have taken effect, and no read will tell
  std::optional<Verdict> unknown_outcome_;  // the last failure of an attempt that may have been applied
  std::unique_ptr<Correction> correction_;  // on the heap, because it is rare and every operation has this object
  wire::Payload get_;                       // of the key
  std::string idempotency_key_;
  TimePoint read_at_{};                     // when the key was last seen unchanged
  TimePoint corrects_until_{};              // after a recheck has found another entry
  TimePoint applies_until_{};               // see `may_still_apply`
  std::optional<TimePoint> delayed_since_;  // while it waits for a send interval
  // A write that checks its condition once more uses a send interval of its lane for that read. This is the end of that
  // interval, until the write is sent.
  std::optional<TimePoint> own_interval_ends_;
};

}  // namespace norikv::core
