#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/cluster/cluster_state.hpp"
#include "core/confirm/confirmer.hpp"
#include "core/writes/write_pipeline.hpp"

namespace norikv::core {

/// The parts that all writes of a client use, and the time of an event.
struct WriteContext {
  Environment& env;
  const ClusterState& cluster;
  WritePipeline& pipeline;
  Confirmer& confirmer;
  TimePoint now;
  TimePoint closes = TimePoint::max();  ///< When a close ends all operations.
};

/// What follows from the read-back of a write.
struct Conclusion {
  enum class Kind : std::uint8_t {
    success,     ///< The write ends with `version`.
    undecided,   ///< A proof may still come: call `look_for_proof` again `at` that time.
    unapplied,   ///< The attempt without an answer has had no effect, and may be retried.
    lost,        ///< The acknowledged attempt has had no effect.
    replaced,    ///< Another write of its commit has overwritten it, and it is to be sent again `at` that time.
    given_up,    ///< Another write has overwritten it, perhaps an update of the older value. It is not sent again.
    overwrote,   ///< It is stored, but over another client's write, which came after its condition was checked.
    conflict,    ///< Another write was stored instead, so the condition no longer holds.
    unknown,     ///< The key does not show the write, which may have taken effect all the same.
    new_leader,  ///< As `unknown`, because the leader has changed since the acknowledgement.
  };
  Kind kind{};
  Version version{};
  TimePoint at{};
};

/// The confirmation of one write: what the reads of its key have shown, and what follows from that. It is needed only
/// for a server that acknowledges writes which it loses. Its `WriteFsm` reports the events and acts on the conclusions.
class Confirmation {
 public:
  explicit Confirmation(const Request& request) : request_(request) {}

  /// Whether the write will be read back if it goes to the present leader.
  [[nodiscard]] bool is_needed(const WriteContext& context) const {
    return context.confirmer.confirms(context.cluster.known_leader(request_.shard));
  }

  // Events, in the order of a write's life.
  /// Returns whether the write has to read its key first.
  [[nodiscard]] bool start(const WriteContext& context, bool starts_over);
  /// Whether a write that has skipped its first read needs it after all, because the offset has become uncertain.
  [[nodiscard]] bool misses_first_read(const WriteContext& context);
  void on_first_read(const std::optional<Entry>& found);
  void on_sent(const WriteContext& context);
  void on_recheck(const Confirmer& confirmer, const std::optional<Entry>& found);
  void on_unknown_outcome() { history_.has_unknown_outcome = true; }
  /// The request is sent again while it is in flight.
  void on_copy() { history_.has_copy = true; }
  /// Returns whether the write has to be read back. `stream`: the topology stream to the node.
  [[nodiscard]] bool on_acknowledged(const WriteContext& context, const CallRecord& call, Version version,
                                     std::optional<WatchId> stream);
  /// Returns whether the write must end, because the new leader may have an attempt that the former one has lost.
  [[nodiscard]] bool on_leader_change(const WriteContext& context);
  void on_read_back_failed() { history_.interrupted = true; }
  [[nodiscard]] Conclusion on_read_back(const WriteContext& context, const CallRecord& read,
                                        const std::optional<Entry>& found, std::optional<WatchId> stream);
  [[nodiscard]] Conclusion look_for_proof(const WriteContext& context);
  /// Whether a lost write is started again at this time. If not, its shard is reported as one that drops writes.
  [[nodiscard]] bool try_repeat_lost(const WriteContext& context, TimePoint starts);
  /// The write starts over as if it were new.
  void forget_attempts() { history_ = {}; }

  [[nodiscard]] bool awaits_proof() const { return awaits_proof_; }
  [[nodiscard]] bool has_first_read() const { return history_.before.has_value(); }
  /// The version of the last acknowledgement, until a read-back disproves it.
  [[nodiscard]] std::optional<Version> acknowledged() const {
    return history_.answered ? std::optional{history_.version} : std::nullopt;
  }
  /// Whether any acknowledged attempt may have taken effect.
  [[nodiscard]] bool may_be_applied() const {
    return history_.answered || lost_by_ || has_found_own_bytes_ || repetitions_ > 0;
  }
  /// The version that the last read-back has found.
  [[nodiscard]] std::optional<Version> found() const { return found_; }
  /// When the latest write request was sent.
  [[nodiscard]] TimePoint sent() const { return history_.sent; }
  [[nodiscard]] bool has_seen_other_write() const { return has_seen_other_write_; }
  /// The latest entry of another client that a recheck has found, unless it has gone since.
  [[nodiscard]] const std::optional<Entry>& other_entry() const { return other_entry_; }
  /// The writes that its shard has lost in a row, up to this write's last loss.
  [[nodiscard]] std::uint32_t losses() const { return losses_; }

 private:
  [[nodiscard]] bool should_open_by_reading(const WriteContext& context) const;
  [[nodiscard]] Conclusion on_kept(Version version) const;
  [[nodiscard]] Conclusion resolve_doubt(const WriteContext& context);
  void discard_acknowledgement(const WriteContext& context);
  void count_loss(const WriteContext& context);
  [[nodiscard]] Conclusion on_lost(const WriteContext& context, const std::optional<Entry>& found);
  [[nodiscard]] Conclusion on_unconfirmed(const WriteContext& context);
  [[nodiscard]] Conclusion on_replaced(const WriteContext& context, const std::optional<Entry>& found,
                                       bool was_never_visible);
  [[nodiscard]] bool has_time_to_repeat(const WriteContext& context, TimePoint sends) const;
  [[nodiscard]] WritePace::Loss cost_of_loss() const {
    return request_.may_apply_twice ? WritePace::Loss::cheap : WritePace::Loss::costly;
  }

  const Request& request_;
  WriteHistory history_;
  std::optional<Version> found_;
  std::optional<Entry> other_entry_;
  std::optional<Confirmer::Doubt> doubt_;  // while the offset of the shard is being measured
  std::optional<std::size_t> lost_by_;     // the leader that has lost it, if other nodes may have it
  std::uint32_t losses_ = 0;
  std::uint32_t repetitions_ = 0;  // since it was first found replaced
  bool awaits_proof_ = false;
  bool has_seen_other_write_ = false;             // in a recheck
  std::optional<std::uint64_t> first_rechecked_;  // the lowest index of a new entry that a recheck has found
  bool has_found_own_bytes_ = false;              // in an entry that only the offset of the shard has made look older
};

}  // namespace norikv::core
