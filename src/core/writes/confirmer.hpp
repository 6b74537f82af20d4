#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/cluster/cluster_state.hpp"
#include "core/operations/operation.hpp"
#include "core/routing/calls.hpp"
#include "core/writes/collision_detector.hpp"
#include "core/writes/entry_owners.hpp"
#include "core/writes/fate.hpp"

namespace norikv::core {

/// Finds out whether writes have taken effect, because NoriKV 0.1.0 acknowledges some that it loses. It decides which
/// reads a write needs and what they show; the session sends them. What is known of one write is kept in
/// `Operation::writing`, what is known of nodes and shards here.
class Confirmer {
 public:
  Confirmer(Environment& environment, const ClusterState& cluster)
      : env_(environment), cluster_(cluster), nodes_(cluster.slot_count()) {}

  void add_nodes() { nodes_.resize(cluster_.slot_count()); }
  void forget(std::size_t node) { nodes_[node] = {}; }

  // Which reads a write needs.
  /// Whether acknowledgements of the shard's leader are believed.
  [[nodiscard]] bool trusts_leader(const Operation& op) const;
  [[nodiscard]] bool reads_first(const Operation& op) const;
  /// Whether a key that only this client has compared may have changed while the write waited.
  [[nodiscard]] bool first_read_is_stale(const Operation& op, TimePoint now) const;
  [[nodiscard]] bool reads_back(const Operation& op, Version acknowledged) const;
  /// Whether a write without an answer reads its key before it is repeated. NoriKV 0.1.0 knows an idempotency key only
  /// once it has answered: a write that took effect would be applied again, over what others have written since.
  [[nodiscard]] bool reads_before_retry(const Operation& op, const Verdict& verdict) const;
  /// Among how many commits of the server a write chooses one at random, because others write there too; 0 = it need
  /// not wait. `contention`: as many as its past conflicts call for.
  [[nodiscard]] std::uint32_t commits_to_spread(const Operation& op, std::uint32_t contention, TimePoint now) const;

  // The requests of a write.
  void on_sent(Operation& op, TimePoint now);
  void on_failure(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now) const;
  /// Notes whether the node loses writes. True for its first acknowledgement with a real term: it loses none.
  [[nodiscard]] bool proves_reliable(std::size_t node, Version acknowledged);
  [[nodiscard]] Operation::Acknowledgement acknowledgement(const CallRecord& call, Version version,
                                                           std::optional<WatchId> stream, TimePoint now) const;
  void on_read(const CallRecord& call, TimePoint now);

  /// A blocked loop sees acknowledgements late. A short timer runs while one may come, and is then overdue.
  void check_loop(TimePoint now);
  void stop_checking_loop() { env_.timers.cancel(loop_check_); }

  // What the read-back shows.
  /// When to read once more, because a write without an answer may still be applied; none: this read can be judged.
  [[nodiscard]] std::optional<TimePoint> postpone_verdict(Operation& op, const CallRecord& call, TimePoint now);
  struct Finding {
    Fate fate{};
    Version version{};  ///< For the user, if the write has succeeded.
    bool late = false;  ///< The read came so late that a lost write would hardly have been recognised.
  };
  [[nodiscard]] Finding judge(const Operation& op, const std::optional<Entry>& found, TimePoint now);

  // Writes that are not read back.
  /// Its acknowledgement counts. Warns, once.
  void on_read_forbidden(Operation& op);
  /// Warns if another write of this client got the same version. `writes_in_shard`: under way, this one included.
  void detect_collision(const Operation& op, const CallRecord& call, Version version, std::size_t writes_in_shard,
                        TimePoint now);
  [[nodiscard]] std::size_t remembered_writes() const { return collisions_.size(); }

 private:
  struct Node {
    bool reliable = false;                 // its last acknowledgement had a real term
    std::optional<Duration> round_trip{};  // of the quickest read
  };

  [[nodiscard]] bool leader_is_reliable(const Operation& op) const;
  void warn_of_collision(std::uint32_t shard, const CollisionDetector::Write& one,
                         const CollisionDetector::Write& other);

  Environment& env_;
  const ClusterState& cluster_;
  std::vector<Node> nodes_;
  EntryOwners owners_;
  CollisionDetector collisions_;
  std::optional<Duration> typical_latency_;  // how long writes take that take effect: a moving average
  TimePoint last_sent_{};                    // of the writes that are to be confirmed
  TimerId loop_check_;
  bool warned_ = false;
};

}  // namespace norikv::core
