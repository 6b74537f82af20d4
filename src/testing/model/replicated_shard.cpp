#include "testing/model/replicated_shard.hpp"

#include <algorithm>
#include <utility>

namespace norikv::testing {

void ReplicatedShard::elect(NodeIndex leader, const std::string& hint, TimePoint now) {
  advance_to(now);
  refuse_undecided(hint, now);
  leader_ = last_leader_ = leader;
  successor_at_.reset();
  suspended_ = false;
  // Keep the heartbeat phase across terms: otherwise nothing would commit if the leader changed more often than it
  // ticks.
  if (term_ == 0) heartbeats_ = now;
  ++term_;
}

void ReplicatedShard::lose_leader(TimePoint successor_at, TimePoint now) {
  advance_to(now);
  refuse_undecided({}, now);
  leader_.reset();
  successor_at_ = successor_at;
  suspended_ = false;
}

void ReplicatedShard::suspend(TimePoint successor_at, TimePoint now) {
  advance_to(now);
  successor_at_ = successor_at;
  suspended_ = true;
}

void ReplicatedShard::resume(TimePoint now) {
  successor_at_.reset();
  suspended_ = false;
  for (Proposal& proposal : proposals_) {
    if (proposal.result) continue;
    proposal.times.committed = std::max(proposal.times.committed, now);
    proposal.times.answered = std::max(proposal.times.answered, now);
  }
  advance_to(now);
}

void ReplicatedShard::refuse_undecided(const std::string& hint, TimePoint now) {
  for (Proposal& proposal : proposals_) {
    if (proposal.result) continue;
    proposal.result = tl::unexpected(not_leader(hint));
    proposal.times.answered = now;
    if (!electing_) continue;
    note_recent(proposal.write, std::nullopt);
    static_cast<void>(commit(proposal.write, now));
    proposal.times.answered += commit_poll - (now - proposal.times.appended) % commit_poll;  // at its next poll
  }
  std::erase_if(proposals_, [](const Proposal& each) { return each.abandoned; });
}

void ReplicatedShard::advance_to(TimePoint now) {
  if (suspended_) return;
  for (Proposal& proposal : proposals_) {
    if (proposal.result || proposal.times.committed > now) continue;
    recent_.clear();
    if (electing_) note_recent(proposal.write, leader_);
    proposal.result = commit(proposal.write, proposal.times.committed);
  }
  std::erase_if(proposals_, [now](const Proposal& each) { return each.abandoned && each.times.answered <= now; });
}

void ReplicatedShard::note_recent(const Write& write, std::optional<NodeIndex> applied_by) {
  if (write.dropped) return;
  recent_.push_back({write.key, {}, applied_by});
  if (auto replaced = store_.take(write.key)) recent_.back().before.put(write.key, std::move(*replaced));
}

Answer<Version> ReplicatedShard::commit(Write& write, TimePoint at) {
  if (!write.idempotency_key.empty()) {
    const auto known = idempotency_keys_.find(write.idempotency_key);
    if (known != idempotency_keys_.end()) return known->second;
  }
  if (write.if_match) {
    if (auto checked = check_condition(*write.if_match, store_.find(write.key, at)); !checked)
      return tl::unexpected(std::move(checked.error()));
  }
  if (write.if_absent && !electing_) {
    if (const Entry* const entry = store_.find(write.key, at))
      return tl::unexpected(version_mismatch(Version{}, entry->version));
  }
  const Version version = next_version();
  if (write.dropped) {
    ++lost_writes_;
    return version;
  }
  ++applied_writes_;
  if (write.fate) write.fate->took_effect(at);
  if (write.kind == WriteKind::remove) {
    store_.take(write.key);
  } else {
    store_.put(std::move(write.key),
               {{std::move(write.value), version}, write.ttl ? std::optional(at + *write.ttl) : std::nullopt});
  }
  if (!write.idempotency_key.empty()) idempotency_keys_.emplace(std::move(write.idempotency_key), version);
  return version;
}

void ReplicatedShard::propose(WriteId id, Write write, const ClusterConfig& config, TimePoint now) {
  advance_to(now);
  std::uint32_t overlapping = 1;
  for (const Proposal& earlier : proposals_) {
    if (earlier.times.answered > now) ++overlapping;
  }
  max_overlapping_ = std::max(max_overlapping_, overlapping);
  proposals_.push_back({id, std::move(write), commit_times(config, heartbeats_, now)});
  advance_to(now);
}

WriteProgress ReplicatedShard::poll(WriteId id, TimePoint now) {
  advance_to(now);
  const auto found = std::find_if(proposals_.begin(), proposals_.end(), [id](const Proposal& p) { return p.id == id; });
  if (found == proposals_.end()) return {tl::unexpected(not_leader())};
  if (!found->result || found->times.answered > now) {
    // An overdue write is waiting for a thaw or an election, so it has no due time.
    return {std::nullopt, found->times.answered > now ? found->times.answered : now + heartbeat_tick};
  }
  Answer<Version> answer = std::move(*found->result);
  proposals_.erase(found);
  return {std::move(answer)};
}

void ReplicatedShard::abandon(WriteId id, TimePoint now) {
  for (Proposal& proposal : proposals_) {
    if (proposal.id == id) proposal.abandoned = true;
  }
  advance_to(now);
}

const Entry* ReplicatedShard::find(std::string_view key, TimePoint now) {
  advance_to(now);
  return store_.find(key, now);
}

const Entry* ReplicatedShard::find_at_leader(std::string_view key, TimePoint now) {
  advance_to(now);
  for (const Recent& write : recent_) {
    if (write.key == key && write.applied_by != leader_) return write.before.find(key, now);
  }
  return store_.find(key, now);
}

void ReplicatedShard::seed(std::string_view key, std::string_view value, TimePoint now) {
  advance_to(now);
  recent_.clear();
  store_.put(std::string(key), {{std::string(value), next_version()}, std::nullopt});
}

}  // namespace norikv::testing
