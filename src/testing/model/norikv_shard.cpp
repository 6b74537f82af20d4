#include "testing/model/norikv_shard.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace norikv::testing {
namespace {

// How often the server applies what is committed (apply_loop of its Raft).
constexpr Duration apply_interval = std::chrono::milliseconds{10};

}  // namespace

void NorikvShard::create(std::optional<TimePoint> leads_at, const AppendRace& race) {
  race_ = race;
  leads_at_ = leads_at;
}

void NorikvShard::crash(TimePoint now) {
  advance_to(now);
  proposals_.clear();
  race_.reset();
  last_index_ = 0;
  replaced_.reset();
  store_.forget_expiries();
}

void NorikvShard::advance_to(TimePoint now) {
  for (Proposal& proposal : proposals_) {
    if (proposal.times.appended <= now) last_index_ = std::max(last_index_, proposal.index);
    if (proposal.done || proposal.times.committed > now) continue;
    proposal.done = true;
    if (proposal.overwritten || proposal.write.dropped) continue;
    apply(proposal.write, proposal.times.committed);
    index_offset_ = static_cast<std::int64_t>(sequence_ - proposal.index);
  }
  std::erase_if(proposals_, [now](const Proposal& each) { return each.abandoned && each.times.answered <= now; });
}

void NorikvShard::propose(WriteId id, Write write, const ClusterConfig& config, TimePoint now) {
  advance_to(now);
  const std::uint64_t index = last_index_ + 1;
  const CommitTimes times = commit_times(config, *leads_at_, race_->append(now));
  std::uint32_t overlapping = 1;
  bool commits_together = false;
  for (Proposal& earlier : proposals_) {
    if (earlier.index == index) earlier.overwritten = true;
    // The real server commits writes of one key together, or far enough apart for the later writer to see the earlier
    // value. The writes between them wait too, so that all are applied in the order of the log.
    const bool is_pending = !earlier.done && !earlier.overwritten;
    commits_together = commits_together || (!config.commit_delay && is_pending && earlier.write.key == write.key);
    if (commits_together && is_pending) earlier.times = {earlier.times.appended, times.committed, times.answered};
    if (earlier.times.answered > now) ++overlapping;
  }
  max_overlapping_ = std::max(max_overlapping_, overlapping);
  proposals_.push_back({id, std::move(write), index, times});
  advance_to(now);
}

WriteProgress NorikvShard::poll(WriteId id, TimePoint now, Write& write) {
  advance_to(now);
  const auto found = std::find_if(proposals_.begin(), proposals_.end(), [id](const Proposal& p) { return p.id == id; });
  // The log was lost meanwhile. This answer is never sent: the connection ended with the process.
  if (found == proposals_.end()) return {tl::unexpected(not_leader())};
  if (found->times.answered > now) return {std::nullopt, found->times.answered};

  if (found->overwritten || found->write.dropped) ++lost_writes_;
  const Version version{0, found->index};
  write = std::move(found->write);
  proposals_.erase(found);
  return {version};
}

void NorikvShard::abandon(WriteId id, TimePoint now) {
  for (Proposal& proposal : proposals_) {
    if (proposal.id == id) proposal.abandoned = true;
  }
  advance_to(now);
}

const Entry* NorikvShard::find(std::string_view key, TimePoint now) {
  advance_to(now);
  return store_.find(key, now);
}

void NorikvShard::take_snapshot(TimePoint now) {
  advance_to(now);
  if (!replaced_ || now - replaced_->at >= apply_interval) return;
  ++lost_writes_;
  --last_index_;
  --sequence_;
  store_.take(replaced_->key);
  if (replaced_->stored) store_.put(replaced_->key, std::move(*replaced_->stored));
  replaced_.reset();
}

void NorikvShard::seed(std::string_view key, std::string_view value) {
  store_.put(std::string(key), {{std::string(value), Version{0, ++sequence_}}, std::nullopt});
  if (!created()) return;
  // Insert the value before the pending writes. This keeps the offset between the versions that Put and Get report for
  // the same write.
  ++last_index_;
  for (Proposal& proposal : proposals_) {
    if (!proposal.done) ++proposal.index;
  }
}

void NorikvShard::apply(const Write& write, TimePoint at) {
  ++applied_writes_;
  ++sequence_;  // A remove also consumes a sequence number.
  if (write.fate) write.fate->took_effect(at);
  replaced_ = Replaced{write.key, store_.take(write.key), at};
  if (write.kind == WriteKind::remove) return;
  store_.put(write.key,
             {{write.value, Version{0, sequence_}}, write.ttl ? std::optional(at + *write.ttl) : std::nullopt});
}

}  // namespace norikv::testing
