#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/confirm/collision_detector.hpp"
#include "core/confirm/expiring_keys.hpp"
#include "core/confirm/fate.hpp"
#include "core/confirm/measured_offsets.hpp"
#include "core/confirm/shard_offset.hpp"
#include "core/confirm/stored_writes.hpp"
#include "core/estimates/recent_minimum.hpp"
#include "core/operations/request.hpp"
#include "core/routing/calls.hpp"
#include "core/shards/shard_knowledge.hpp"

namespace norikv::core {

/// What the requests of one write have shown. `Confirmer::judge` adds the facts of the request and of the node.
struct WriteHistory : WriteFacts {
  std::optional<ShardOffset::Steady> offset;  ///< It stands in for the first read, which was skipped.
  std::size_t node = 0;                       ///< The node that has acknowledged the write last.
  std::optional<WatchId> stream;              ///< The topology stream to that node, at that time.
  bool has_unknown_outcome = false;           ///< An attempt has failed, and may have been applied.
  bool has_copy = false;                      ///< The request was sent twice, and the key may get either.
};

/// Describes a shard that drops writes, for errors and warnings.
[[nodiscard]] std::string never_stored(std::uint32_t losses);

/// Finds out whether writes have taken effect, because NoriKV 0.1.0 acknowledges some that it loses. It keeps what is
/// known about nodes and shards; what is known about one write is in its `Confirmation`.
class Confirmer {
 public:
  Confirmer(Environment& environment, const ShardKnowledge& shards, MeasuredOffsets& measured, std::size_t nodes)
      : env_(environment), shards_(shards), measured_(measured), nodes_(nodes) {}

  void add_nodes(std::size_t count) { nodes_.resize(count); }
  void forget(std::size_t node) { nodes_[node] = {}; }
  /// Each node has its own offsets.
  void on_leader_change(std::uint32_t shard) { offsets_.erase(shard); }
  /// After a change of the number of shards.
  void forget_shards();

  /// Whether the node is believed to store every write that it acknowledges, because it says so or, except with
  /// `Confirm::always`, has answered with a real term. The trust ends when two writes collide. An unknown leader is
  /// trusted if any node is. Writes to a node that is not trusted are paced, and back off after conflicts.
  [[nodiscard]] bool trusts(std::optional<std::size_t> leader) const;
  /// Whether writes to this leader are read back: it is not trusted, and the user has not chosen `Confirm::never`.
  [[nodiscard]] bool confirms(std::optional<std::size_t> leader) const {
    return env_.options.writes.confirm != Confirm::never && !trusts(leader);
  }
  /// Whether this node's acknowledgement of a vector write counts as a success, since no read can confirm it.
  [[nodiscard]] bool accepts_vector_write(std::size_t node) const;
  /// Whether the user and the token let a write read its key.
  [[nodiscard]] bool may_read() const { return env_.options.writes.confirm != Confirm::never && !reads_are_forbidden_; }
  /// The backoff window of a write, in server commits, of which it picks one at random; 0 = no delay. `contention`: the
  /// window from its past conflicts.
  [[nodiscard]] std::uint32_t commits_to_spread(const Request& request, std::optional<std::size_t> leader,
                                                std::uint32_t contention, TimePoint now) const;

  /// The offset with which the write can skip its first read, if any. The write must be repeatable, because an outdated
  /// offset makes its outcome unknown. It must have no time to live: after its expiry the server can return an older
  /// entry, which would make the write look lost.
  [[nodiscard]] std::optional<ShardOffset::Steady> offset_for(const Request& request, TimePoint now) const;

  // The requests of a write.
  /// A write was sent that will be read back.
  void on_sent(TimePoint now);
  /// Called on sending, because a write that ends without a read-back can be stored and expire too.
  void note_ttl(const Request& request);
  void set_says_it_keeps_writes(const CallRecord& write, bool says_so);
  /// Notes the node's term, and whether it has waited for a commit.
  void on_acknowledged(const CallRecord& call, Version version, TimePoint now);
  [[nodiscard]] Duration round_trip(std::size_t node) const { return nodes_[node].round_trip.value_or(Duration{0}); }
  [[nodiscard]] TimePoint earliest_arrival(const CallRecord& call, TimePoint now) const;
  void on_read(const CallRecord& call, TimePoint now);
  void on_read_denied() { reads_are_forbidden_ = true; }

  /// A short timer runs while an acknowledgement is expected. If the loop is blocked, its lateness lets
  /// `earliest_arrival` estimate when the reply really arrived.
  void on_loop_check(TimePoint now);
  void stop_checking_loop() { env_.timers.cancel(loop_check_); }

  /// Whether a recheck of this conditional write has found what another client has stored since the check.
  [[nodiscard]] bool shows_other_write(const Request& request, const std::optional<Entry>& found) const;

  /// Whether the server that has given this version makes writes wait for a commit. On any other, an entry that a
  /// recheck finds may be built on the write that is in flight.
  [[nodiscard]] bool commits_at_intervals(Version version) const {
    return server::has_placeholder_term(version) &&
           typical_latency_.value_or(server::commit_interval) >= server::fastest_commit;
  }

  // What the read-back shows.
  /// Whether a read took so long that the server may have been frozen, and may apply an unanswered write after it.
  [[nodiscard]] bool detect_stall(const CallRecord& read, TimePoint now);
  /// Whether the server, not a blocked loop, has delayed a read-back so that a loss would hardly be recognised.
  [[nodiscard]] bool was_slow(const CallRecord& read, TimePoint now) const;
  /// The read-back has found the write's bytes, but another client may have stored them.
  struct Doubt {
    MeasuredOffsets::Question question;
    Fate if_not_own{};
  };
  struct Finding {
    Fate fate{};
    Version version{};               ///< For the user, with `Fate::kept`.
    bool was_never_visible = false;  ///< With `Fate::replaced`.
    std::optional<Doubt> doubt{};    ///< With `Fate::kept`, which holds only if `author_of` confirms it.
  };
  [[nodiscard]] MeasuredOffsets::Author author_of(const Doubt& doubt, TimePoint now) {
    return measured_.author_of(doubt.question, now);
  }
  /// `now`: when the read-back has arrived. `stream`: the topology stream to the node that has answered it.
  [[nodiscard]] Finding judge(const Request& request, WriteHistory write, const std::optional<Entry>& found,
                              TimePoint now, std::optional<WatchId> stream = {});
  /// Whether a stored write of this client has taken the index of an acknowledged one. None if its index says nothing.
  [[nodiscard]] std::optional<Collision> collision_of(const Request& request, const WriteHistory& write) const;
  /// Counts an acknowledged write that its read-back does not show. Returns how many writes of the shard were lost in a
  /// row, and warns if they are many. Writes that overlap count once, because they may have collided.
  [[nodiscard]] std::uint32_t count_loss(const Request& request, const std::string& node, TimePoint sent,
                                         TimePoint now);
  /// Warns that a shard drops writes: once, until it has stored one again.
  void warn_dropped(std::uint32_t shard, const std::string& node);

  // Writes that are not read back.
  /// Ends the trust and warns if another write of this client got the same version, certainly in the same shard.
  /// `writes_in_lane`: in flight, including this one.
  void detect_collision(const Request& request, const CallRecord& call, const std::string& node, Version version,
                        std::size_t writes_in_lane, TimePoint now);
  /// Decides which equal versions were collisions, as far as the possible numbers of shards now show it.
  void judge_suspects();
  [[nodiscard]] std::size_t remembered_writes() const { return collisions_.size(); }

 private:
  struct Node {
    bool has_real_term = false;         // in its last acknowledgement
    bool says_it_keeps_writes = false;  // likewise
    bool says_it_keeps_vectors = false;
    // Proofs subtract this from the time that a write took. It never rises, because a write that a frozen server has
    // held could then look prompt, and be sent again although it has taken effect.
    std::optional<Duration> round_trip{};
    std::optional<Duration> usual_read{};  // the quickest read since the last `detect_stall` that found one
    RecentMinimum recent_read{};           // only for pacing, which must follow a route that has become longer
    Duration last_read{};
    std::uint32_t slow_writes = 0;  // in a row that have waited for a commit; those that overlap count once
    TimePoint slow_write_ended{};
  };
  // Two overlapping writes of one lane that got the same version. That is correct if they are in different shards.
  struct Suspect {
    CollisionDetector::Write one, other;
    std::string node;
  };
  // If a write is lost while another program stores the same value, the measured offset can be too small. Bulk calls
  // lose many writes, so they can spoil the estimate. An update would then take its own entry for another client's, and
  // be applied twice. So conditional writes have their own estimate.
  struct Offsets {
    ShardOffset of_all;
    ShardOffset of_conditional;
    std::uint64_t conditional_key = 0;  // of the latest sample of `of_conditional`
  };
  struct Losses {
    std::uint32_t in_a_row = 0;
    TimePoint last{};  // of the latest loss or stored write; a write that was sent earlier is not counted
    bool warned = false;
  };

  struct Pause {
    TimePoint began{};
    TimePoint ended{};
  };

  void check_loop(TimePoint now);
  [[nodiscard]] ShardOffset& conditional_offset(const Request& request, std::size_t node);
  void on_collision(std::uint32_t shard, const Suspect& writes);

  Environment& env_;
  const ShardKnowledge& shards_;
  MeasuredOffsets& measured_;
  std::vector<Node> nodes_;
  std::unordered_map<std::uint32_t, Offsets> offsets_;  // by shard
  StoredWrites stored_;
  CollisionDetector collisions_;
  std::vector<Suspect> suspects_;            // they suspend the trust until the number of shards decides
  bool has_collided_ = false;                // for all nodes, because they run the same program
  std::optional<Duration> typical_latency_;  // moving average over confirmed writes
  TimePoint last_sent_{};                    // of the writes that are to be confirmed
  TimePoint last_overlap_{};                 // when one of them was sent right after another
  TimerId loop_check_;
  TimePoint loop_check_due_{};
  Pause last_pause_;                                  // of the loop, and possibly of the whole process
  std::unordered_map<std::uint32_t, Losses> losses_;  // by shard
  bool reads_are_forbidden_ = false;                  // until a read succeeds
  ExpiringKeys expiring_;
};

}  // namespace norikv::core
