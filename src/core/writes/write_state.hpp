#pragma once

#include <optional>

#include "core/operations/status_policy.hpp"
#include "core/writes/fate.hpp"

namespace norikv::core {

/// A server's successful reply to a write.
struct Acknowledgement {
  Version version{};
  TimePoint at{};                   ///< The earliest time at which it can have arrived.
  std::optional<WatchId> stream{};  ///< The topology stream to the node at that time.
  Duration round_trip{};            ///< The shortest one measured to the node.
  bool interrupted = false;         ///< A read-back has failed since.
};

/// What is known about one write. It changes only through these events, listed in the order of a write's stages.
class WriteState {
 public:
  void on_turn() { has_place_ = true; }
  void on_first_read(const std::optional<Entry>& found, TimePoint now) {
    before_ = before_of(found);
    read_at_ = now;
  }
  void on_read_forbidden() { unreadable_ = true; }
  /// The write uses its send interval, which lasts until `ends`, to repeat its first read.
  void reserve_interval(TimePoint ends) { interval_ends_ = ends; }
  void release_interval() { interval_ends_.reset(); }
  void on_sent(TimePoint now) {
    sent_ = now;
    release_interval();
  }

  /// The write request has ended with a success or a definite refusal.
  void on_known_outcome() { may_apply_until({}); }
  /// The write request has failed, but the server may have applied it, or may do so until `settled`.
  void on_unknown_outcome(const Verdict& verdict, TimePoint settled) {
    unknown_outcome_ = verdict;
    may_apply_until(settled);
  }
  void may_apply_until(TimePoint settled) {
    settled_ = settled;
    server_stalled_ = false;
  }
  void on_acknowledged(const Acknowledgement& acknowledgement) { acknowledged_ = acknowledgement; }

  void on_read_back_failed(ErrorCode code) {
    if (acknowledged_)
      acknowledged_->interrupted = true;
    else if (code == ErrorCode::deadline_exceeded)
      server_stalled_ = true;
  }
  /// The read-back shows that the write had no effect.
  void on_not_applied(TimePoint now) {
    if (!acknowledged_) read_at_ = now;  // the key is unchanged, so this is as good as a new first read
    acknowledged_.reset();
  }

  /// Whether it holds its place in the `WritePipeline`.
  [[nodiscard]] bool has_place() const { return has_place_; }
  /// What the first read found, and when.
  [[nodiscard]] const std::optional<Before>& before() const { return before_; }
  [[nodiscard]] TimePoint read_at() const { return read_at_; }
  /// Whether the server forbids reading the key, so that an acknowledgement must be trusted.
  [[nodiscard]] bool unreadable() const { return unreadable_; }
  [[nodiscard]] std::optional<TimePoint> interval_ends() const { return interval_ends_; }
  [[nodiscard]] TimePoint sent() const { return sent_; }
  /// The failure of the last attempt that may have been applied.
  [[nodiscard]] const std::optional<Verdict>& unknown_outcome() const { return unknown_outcome_; }
  [[nodiscard]] bool may_still_apply(TimePoint now) const { return server_stalled_ || now < settled_; }
  [[nodiscard]] const std::optional<Acknowledgement>& acknowledged() const { return acknowledged_; }

 private:
  bool has_place_ = false;
  bool unreadable_ = false;
  bool server_stalled_ = false;  // it may apply the write whenever it continues
  std::optional<Before> before_;
  TimePoint read_at_{};
  TimePoint sent_{};
  TimePoint settled_{};
  std::optional<TimePoint> interval_ends_;
  std::optional<Verdict> unknown_outcome_;
  std::optional<Acknowledgement> acknowledged_;
};

}  // namespace norikv::core
