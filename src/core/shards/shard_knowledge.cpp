#include "core/shards/shard_knowledge.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <norikv/routing.hpp>

#include "util/jump.hpp"

namespace norikv::core {
namespace {

// A read of the search that has failed is repeated after this time, which makes its load negligible.
constexpr Duration search_read_interval = std::chrono::seconds{5};

/// Visits each shard that the key has under one of the `numbers`, with the largest such number.
template <class Visit>
void for_shards_of(std::uint64_t key, ShardRange numbers, Visit visit) {
  std::uint32_t shard = 0;
  util::for_each_jump(key, numbers.most, [&](std::uint32_t next) {
    if (next >= numbers.least) visit(shard, next);
    shard = next;
  });
  visit(shard, numbers.most);
}

}  // namespace

ShardKnowledge::ShardKnowledge(GivenShards given)
    : given_(given),
      total_(first_shard_count(given.number)),
      is_count_unknown_(!given.number),
      last_known_(given.number.value_or(1)) {}

// --- evidence ---

void ShardKnowledge::on_view(std::size_t index, const wire::LeaderView& view, bool is_one_node, TimePoint now) {
  if (has_uncertain_openings() || is_stream_refused_) ++revision_;
  without_stream_.erase(index);
  has_peers_ = view.nodes.size() > 1;
  has_leaders_ = has_leaders_ || !view.leaders.empty();
  Node& node = node_at(index);
  const std::vector<std::uint64_t> keys = node.evidence.on_view(view, is_one_node || is_counting_, now);
  if (search_ && std::ranges::contains(keys, search_->key)) search_->is_proven = true;
  is_stream_refused_ = false;
  follow_evidence(node);
}

void ShardKnowledge::on_lock(std::size_t index, std::optional<std::uint32_t> shards, bool is_free) {
  Node& node = node_at(index);
  const Lock lock = is_free ? Lock::free : Lock::taken;
  if (node.lock == lock && node.stored == shards) return;
  node.lock = lock;
  node.stored = shards;
  ++revision_;
  follow_evidence(node);
}

/// Sets `total` to a number that is proven or recorded. Without such a number, raises it to cover the listed shards.
void ShardKnowledge::follow_evidence(const Node& node) {
  const ShardRange before = proven_;
  combine_evidence();
  if (proven_ != before) ++revision_;
  last_known_ = std::max(proven_.least, last_known_);
  const bool is_only_one = proven_.least == proven_.most;
  if (is_only_one) {
    search_.reset();
    is_search_wanted_ = false;
  }
  if (!may_change()) return;
  if (is_disproved()) {
    is_count_unknown_ = true;
    for (Node& each : nodes_) each.has_total = false;
  }
  if (is_count_unknown_ || !is_proven_) {
    const std::optional<std::uint32_t> recorded = is_counting_ ? std::nullopt : node.record();
    total_ = std::max(total_, proven_.least);
    if (!is_only_one && !(recorded && proven_.contains(*recorded))) return;
    total_ = is_only_one ? proven_.least : *recorded;
    is_count_unknown_ = false;
    is_proven_ = true;
    last_known_ = total_;
  }
  for (Node& each : nodes_) each.has_total = each.has_total || (is_only_one && each.evidence.highest());
}

std::optional<std::uint32_t> ShardKnowledge::Node::record() const {
  const ShardRange possible{evidence.highest().value_or(0) + 1, evidence.most().value_or(ShardSearch::max_shards)};
  return stored && possible.contains(*stored) ? stored : std::nullopt;
}

/// The record as an upper bound on the number of shards. A restart can change the server's number, so the record counts
/// only once a view lists a second shard. The client that opened that shard has checked the record first (step 1 of
/// `ShardOpener`), so the views would also list a shard beyond the record if the server had one.
std::uint32_t ShardKnowledge::Node::most_by_record() const {
  const std::optional<std::uint32_t> recorded = record();
  const bool is_checked = evidence.highest() > 0U || (evidence.highest() && recorded == 1U);
  return recorded && is_checked ? *recorded : ShardSearch::max_shards;
}

void ShardKnowledge::on_answer(std::size_t index, std::uint32_t shard, std::uint64_t key, TimePoint asked) {
  Node& node = node_at(index);
  const ShardRange numbers = numbers_for_openings(node);
  if (numbers.is_only(total_)) return node.evidence.on_answer(shard, total_, asked);
  for_shards_of(key, numbers,
                [&](std::uint32_t each, std::uint32_t number) { node.evidence.on_answer(each, number, asked); });
}

void ShardKnowledge::on_served(std::size_t index, std::uint64_t key, TimePoint asked, TimePoint now) {
  Node& node = node_at(index);
  // A served key says nothing about the number of shards if it stays at or below the highest listed shard even under
  // the largest possible number. That is the usual case.
  const std::uint32_t highest = node.evidence.highest().value_or(0);
  const std::uint32_t most = node.has_total || trusts_total(node) ? std::min(proven_.most, total_) : proven_.most;
  const bool may_tell = most > highest + 1 && !node.evidence.is_full() && jump_hash(key, most) > highest;
  if (may_tell || (search_ && key == search_->key)) node.evidence.on_served(key, asked, now);
}

/// Views need two seconds to prove the number of shards, and until then many requests must wait for each other. To
/// shorten that time, the client also bounds the number by `likely_most_`. A key that is served faster than an election
/// is in a shard that was already open. That shard is below the record, or below a hint that views list exactly. So the
/// server can't have a number of shards under which the key would be in a higher shard. This conclusion is wrong only
/// if another program has opened the key's shard since the last view, and the next view then disproves the number.
void ShardKnowledge::on_opening_end(std::size_t index, const OpeningRequest& request, TimePoint now) {
  const Node& node = node_at(index);
  const Duration until_served = server::shortest_election + (request.writes ? server::fastest_commit : Duration{0});
  // An answer that arrives before the node's first view can't have waited for an election.
  const bool is_prompt = !has_view(index) || now - request.asked < node.round_trip + until_served;
  has_opened_shard_ = has_opened_shard_ || !request.was_served || !is_prompt;
  const std::optional<std::uint32_t> number = lists_hint(node) ? total_ : node.record();
  if (has_opened_shard_ || !number) return;
  const std::uint32_t before = likely_most_;
  likely_most_ = most_shards_for(request.key, *number, likely_most_);
  if (likely_most_ != before) ++revision_;
}

/// Whether there is no record, and views list exactly as many shards as the hint says. A hint of 1 does not count,
/// because every server lists exactly one shard just after its start.
bool ShardKnowledge::lists_hint(const Node& node) const {
  return !is_count_unknown_ && !node.record() && total_ > 1 && node.evidence.lists_exactly(total_);
}

/// A refused stream alone is not enough. A proxy may refuse everything while its server restarts, and that server may
/// then have another number of shards. So the node must have answered a request.
bool ShardKnowledge::lacks_views_for_hint(std::size_t node) const {
  return is_unchecked_hint() && !has_views() && node_at(node).evidence.has_shown_anything();
}

bool ShardKnowledge::on_stream_refused(std::size_t node) {
  const bool is_hint = lacks_views_for_hint(node);
  if (!is_hint && (is_stream_refused_ || has_views() || record_of(node) != total_)) return false;
  is_stream_refused_ = true;
  ++revision_;
  return is_hint;
}

bool ShardKnowledge::on_search_refused() {
  is_search_refused_ = true;
  return is_unchecked_hint();
}

/// A node also answers NOT_LEADER if it can't create the shard. So that answer counts as proof of the key's shard only
/// in a cluster that elects no leaders, where no other answer comes. Only `find_total_shards` can succeed there.
void ShardKnowledge::on_refused(std::size_t node, std::uint64_t key, TimePoint asked, TimePoint now) {
  if (is_counting_ && has_peers_ && !has_leaders_) on_served(node, key, asked, now);
}

void ShardKnowledge::on_timeout(std::size_t index, std::uint32_t shard) {
  Node& node = node_at(index);
  if (numbers_for_openings(node).is_only(total_))
    node.evidence.forget_answer(shard);
  else
    node.evidence.forget_answers();
}

void ShardKnowledge::on_possible_restart(std::size_t node, TimePoint now) {
  if (has_view(node) || node_at(node).stored) {
    search_.reset();
    is_search_wanted_ = false;
    likely_most_ = ShardSearch::max_shards;
  }
  has_opened_shard_ = false;
  const Node former = std::exchange(node_at(node), {NodeEvidence{now}});
  const ShardRange proven_before = proven_;
  combine_evidence();
  // Each request that fails with a broken connection reports a possible restart, but only the first report discards
  // any evidence.
  const bool has_changed = former.evidence.has_shown_anything() || proven_ != proven_before;
  if (has_changed && has_uncertain_openings()) ++revision_;
}

void ShardKnowledge::combine_evidence() {
  proven_ = {};
  for (const Node& node : nodes_) proven_.least = std::max(proven_.least, node.evidence.highest().value_or(0) + 1);
  proven_.most = std::max(proven_.most, proven_.least);
  for (const Node& node : nodes_) {
    // Behind a balancer one node can serve a key while another sends the views, which gives too low an upper bound.
    // Such a bound may raise a warning about a configured count, but must not change the count.
    const bool counts = node.evidence.is_one_node() || (!is_count_unknown_ && !is_proven_);
    // An upper bound is ignored if another node lists a shard above it, because a listed shard certainly exists.
    if (counts && node.evidence.most() >= proven_.least) proven_.most = std::min(proven_.most, *node.evidence.most());
    if (!is_counting_ && node.most_by_record() >= proven_.least)
      proven_.most = std::min(proven_.most, node.most_by_record());
  }
  if (likely_most_ < proven_.least || rules_out(total_)) likely_most_ = ShardSearch::max_shards;
}

ShardKnowledge::Node& ShardKnowledge::node_at(std::size_t node) {
  if (node >= nodes_.size()) nodes_.resize(node + 1);
  return nodes_[node];
}

// --- the number of shards ---

ShardRange ShardKnowledge::possible() const {
  if (is_count_unknown_ || is_disproved()) return proven_;
  const bool may_be_too_small = is_unchecked_hint() && may_change();
  return {is_suspect() ? proven_.least : total_, may_be_too_small ? std::min(proven_.most, likely_most_) : total_};
}

/// A key has been served whose shard under `total` no view lists yet. The next views will either list that shard or
/// disprove `total`.
bool ShardKnowledge::is_suspect() const {
  return proven_.least < total_ && any_evidence([](const NodeEvidence& each) { return each.awaits_any_proof(); });
}

bool ShardKnowledge::is_certain(std::uint64_t key) const {
  if (!is_count_unknown_) return !is_disproved() && !is_suspect();
  return !is_disproved() && jump_hash(key, proven_.most) < proven_.least;
}

bool ShardKnowledge::may_have_balancer() const {
  return any_evidence([](const NodeEvidence& each) { return !each.is_one_node(); });
}

bool ShardKnowledge::has_views() const {
  return any_evidence([](const NodeEvidence& each) { return each.highest().has_value(); });
}

/// If no views come, writes are queued by `total`. The smallest possible number would stay 1, so all writes would share
/// one queue for ever.
std::optional<ShardRange> ShardKnowledge::queueing_range() const {
  if (given_.is_pinned && is_disproved() && !may_have_balancer()) return proven_;
  if (!is_count_unknown_ || (!without_stream_.empty() && !has_views())) return std::nullopt;
  return ShardRange{proven_.least, std::max(proven_.most, total_)};
}

std::uint32_t ShardKnowledge::shards_with_own_queue() const {
  if (const std::optional<ShardRange> range = queueing_range()) return range->least;
  // Writes are queued by `total` here. If that number may be wrong, one shard's writes can be in several queues.
  return is_guess() || is_unchecked_hint() ? 0 : total_;
}

// --- open shards ---

/// Whether openings rely on the user's number. They do so only if the lock and the views can't reveal the real number,
/// which is the case in a cluster, before the lock has been read, and without views.
bool ShardKnowledge::trusts_total(const Node& node) const {
  if (!relies_on_total() || node.record().value_or(total_) != total_) return false;
  return has_peers_ || node.lock == Lock::unread || is_stream_refused_ || (!without_stream_.empty() && !has_views());
}

/// A node that may have restarted can have another number of shards than the one that was proven.
ShardRange ShardKnowledge::proven_numbers(const Node& node) const {
  if (node.has_total) return {total_, total_};
  const bool may_be_too_low = !is_count_unknown_ && !is_proven_ && may_have_balancer();
  return {proven_.least, may_be_too_low ? ShardSearch::max_shards : proven_.most};
}

ShardRange ShardKnowledge::numbers_for_openings(const Node& node) const {
  if (trusts_total(node)) return {total_, total_};
  ShardRange numbers = proven_numbers(node);
  if (node.evidence.highest()) numbers.most = std::min(numbers.most, likely_most_);
  return numbers;
}

bool ShardKnowledge::has_uncertain_openings() const {
  const auto is_uncertain = [this](const Node& each) { return !numbers_for_openings(each).is_only(total_); };
  return is_count_unknown_ || (nodes_.empty() ? is_uncertain(new_node_) : std::ranges::any_of(nodes_, is_uncertain));
}

std::vector<std::uint32_t> ShardKnowledge::may_open(std::size_t index, std::uint32_t shard, std::uint64_t key) const {
  const Node& node = node_at(index);
  std::vector<std::uint32_t> closed;
  const auto add_if_closed = [&](std::uint32_t each, std::uint32_t number) {
    if (node.evidence.is_open(each, number)) return;
    constexpr std::size_t usual_length = 24;  // a key has about 14 possible shards among a million
    closed.reserve(usual_length);
    closed.push_back(each);
  };
  const ShardRange numbers = numbers_for_openings(node);
  if (numbers.is_only(total_))
    add_if_closed(shard, total_);
  else
    for_shards_of(key, numbers, add_if_closed);
  return closed;
}

bool ShardKnowledge::awaits_listing(std::uint64_t key, std::size_t nodes) const {
  if (without_stream_.size() >= nodes) return false;
  const std::uint32_t shard = jump_hash(key, last_known_);
  const auto has_it_open = [&](const NodeEvidence& each) { return each.is_open(shard, last_known_); };
  return !has_it_open(new_node_.evidence) && !any_evidence(has_it_open);
}

/// Only the node's own evidence counts, because each node has a lock of its own. While another client holds that
/// lock, the views may list only some of the shards that it is opening, so they do not confirm a hint.
bool ShardKnowledge::finds_open(std::size_t index, std::uint32_t shard, std::uint64_t key) const {
  const Node& node = node_at(index);
  ShardRange numbers = node.lock == Lock::unread ? proven_numbers(node) : numbers_for_openings(node);
  if (numbers.is_only(total_)) return node.evidence.is_open(shard, total_);
  if (node.lock == Lock::free && lists_hint(node)) return true;
  numbers.most = std::min({numbers.most, node.most_by_record(), node.evidence.most().value_or(numbers.most)});
  bool is_open = true;
  for_shards_of(key, numbers, [&](std::uint32_t each, std::uint32_t number) {
    is_open = is_open && node.evidence.is_open(each, number);
  });
  return is_open;
}

std::optional<ShardOfKey> ShardKnowledge::locate(std::size_t index, std::uint64_t key) const {
  const Node& node = node_at(index);
  if (has_proven_total(index)) return ShardOfKey{jump_hash(key, total_), total_};
  if (trusts_total(node) && !is_disproved()) return ShardOfKey{jump_hash(key, total_), total_, node.record() == total_};
  const std::uint32_t most =
      std::min(proven_numbers(node).most, node.evidence.most().value_or(ShardSearch::max_shards));
  const std::uint32_t shard = jump_hash(key, most);
  // The caller searches for a key of this shard, which takes about `total` tries, so `total` is limited. A server with
  // more shards than this limit would need 4 TiB of disk space.
  constexpr std::uint32_t most_in_practice = 16'384;
  if (!node.evidence.lists(shard)) return std::nullopt;
  return ShardOfKey{shard, std::min(most, std::max(most_in_practice, proven_.least))};
}

// --- the search ---

/// A search can create shards, so it starts only after the user's requests have given an upper bound. It starts at once
/// if views have ruled out the hint, because the user of an idle client should learn the right number too.
bool ShardKnowledge::needs_search() const {
  if (is_search_wanted_) return !is_search_refused_ && !may_have_balancer();
  if (!may_change() || !(is_count_unknown_ || (is_unchecked_hint() && !is_search_refused_))) return false;
  const bool has_wrong_hint = given_.number && !is_proven_ && is_count_unknown_;
  if (is_counting_ || has_wrong_hint) return has_views();
  return any_evidence([](const NodeEvidence& each) { return each.most().has_value(); });
}

std::optional<std::string> ShardKnowledge::take_search_key(TimePoint now) {
  if (!needs_search()) return std::nullopt;
  const std::uint32_t highest = proven_.least - 1;
  const auto is_served = [this] {
    return any_evidence([this](const NodeEvidence& each) { return each.awaits_proof(search_->key); });
  };
  if (!search_) {
    search_ = Search{ShardSearch{highest, proven_.most, is_count_unknown_ ? 0 : total_}};
  } else if (search_->is_proven || (is_served() && search_->keys.is_progress(highest))) {
    static_cast<void>(search_->keys.on_read(highest));  // `NodeEvidence` arrives at the same result.
  } else if (is_served() || now < search_->read_at) {
    return std::nullopt;
  }
  search_->key = key_hash(search_->keys.key());
  search_->is_proven = false;
  search_->read_at = now + search_read_interval;
  return search_->keys.key();
}

}  // namespace norikv::core
