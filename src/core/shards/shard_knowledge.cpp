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
  if (search_ && std::ranges::count(keys, search_->key) > 0) search_->is_proven = true;
  combine_evidence();
  last_known_ = std::max(proven_.least, last_known_);
  last_view_ = now;
  node.last_view = now;
  is_stream_refused_ = false;
  if (!may_change()) return;
  if (!is_count_unknown_ && is_disproved()) {
    is_count_unknown_ = true;
    ++revision_;
  }
  if (is_count_unknown_ || !is_proven_) adopt();
  if (!is_count_unknown_ && proven_.is_only(total_) && has_view(index)) node.has_total = true;
}

/// Takes the number if it is proven, and otherwise at least as many shards as views list.
void ShardKnowledge::adopt() {
  total_ = std::max(total_, proven_.least);
  if (proven_.least != proven_.most) return;
  total_ = proven_.least;
  is_count_unknown_ = false;
  is_proven_ = true;
  likely_most_ = ShardSearch::max_shards;
  last_known_ = total_;
  search_.reset();
  for (Node& node : nodes_) node.has_total = node.evidence.highest().has_value();
}

void ShardKnowledge::on_answer(std::size_t index, std::uint32_t shard, std::uint64_t key, TimePoint asked) {
  Node& node = node_at(index);
  const ShardRange numbers = numbers_for_openings(node);
  if (numbers.is_only(total_)) return node.evidence.on_answer(shard, total_, asked);
  if (node.evidence.has_answered(key)) return;
  for_shards_of(key, numbers,
                [&](std::uint32_t each, std::uint32_t number) { node.evidence.on_answer(each, number, asked); });
  node.evidence.on_key_answered(key, asked);
}

void ShardKnowledge::on_served(std::size_t index, std::uint64_t key, TimePoint asked, TimePoint now) {
  Node& node = node_at(index);
  // A key tells nothing if it is in a listed shard even under the largest number. That is the usual case.
  const std::uint32_t highest = node.evidence.highest().value_or(0);
  const std::uint32_t most = given_.is_pinned || node.has_total ? std::min(proven_.most, total_) : proven_.most;
  const bool may_tell = most > highest + 1 && !node.evidence.is_full() && jump_hash(key, most) > highest;
  if (may_tell || (search_ && key == search_->key)) node.evidence.on_served(key, asked, now);
}

/// Views need two seconds for a proof. So that a client with the right number is not slow for that long, it also draws
/// a conclusion from answers: if a view lists all of the `total` shards and no other, a key that is served without an
/// election is in one of them. That is wrong only if another program has opened the key's shard since that view, and
/// the next views would then disprove `total`. It is not tried for one shard, which is what every new server lists.
void ShardKnowledge::on_opening_end(std::size_t index, const OpeningRequest& request, TimePoint now) {
  Node& node = node_at(index);
  const Duration until_served = server::shortest_election + (request.writes ? server::fastest_commit : Duration{0});
  // An answer that overtakes the first view is as prompt as the node can be.
  const bool is_prompt = !has_view(index) || now - request.asked < node.round_trip + until_served;
  if (!request.was_served || !is_prompt) {
    last_opening_ = now;
    node.found_out.opened_in = node.evidence.epoch();
  } else if (has_view(index)) {
    note_open_shard(node, request.key);
  }
  const bool views_are_complete = !last_opening_ || last_view_ > *last_opening_ + 2 * server::view_interval;
  if (is_count_unknown_ || total_ == 1 || !views_are_complete || !node.evidence.lists_exactly(total_)) return;
  const std::uint32_t before = likely_most_;
  likely_most_ = most_shards_for(request.key, total_, likely_most_);
  if (likely_most_ != before) ++revision_;
}

/// A proxy may refuse everything for a moment, and the server behind it may then be a new one. So the node must answer.
bool ShardKnowledge::lacks_views_for_hint(std::size_t node) const {
  return is_unchecked_hint() && !has_views() && node_at(node).evidence.has_shown_anything();
}

bool ShardKnowledge::on_stream_refused(std::size_t node) {
  if (!lacks_views_for_hint(node)) return false;
  is_stream_refused_ = true;
  ++revision_;
  return true;
}

bool ShardKnowledge::on_search_refused() {
  is_search_refused_ = true;
  return is_unchecked_hint();
}

/// A node also refuses if it can't create the shard. So a refusal is taken as proof of the shard only in a cluster
/// that elects no leaders, which gives no other answer. Only `find_total_shards` can succeed in such a cluster.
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
  if (has_view(node)) search_.reset();
  if (has_view(node)) likely_most_ = ShardSearch::max_shards;
  const Node former = std::exchange(node_at(node), {NodeEvidence{now}});
  const ShardRange proven_before = proven_;
  combine_evidence();
  // Each request that fails with a broken connection is such a sign, but only the first one discards anything.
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
    // If nodes contradict each other, the listed shards count: they exist.
    if (counts && node.evidence.most() >= proven_.least) proven_.most = std::min(proven_.most, *node.evidence.most());
  }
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

/// A key has been served whose shard under `total` no view lists yet. Either the next views list it, or they disprove
/// `total`.
bool ShardKnowledge::is_suspect() const {
  return proven_.least < total_ && any_evidence([](const NodeEvidence& each) { return each.awaits_any_proof(); });
}

bool ShardKnowledge::is_certain(std::uint64_t key) const {
  if (!is_count_unknown_) return !is_disproved() && !is_suspect();
  return !is_disproved() && jump_hash(key, proven_.most) < proven_.least;
}

bool ShardKnowledge::may_change() const {
  return !given_.is_pinned && !any_evidence([](const NodeEvidence& each) { return !each.is_one_node(); });
}

bool ShardKnowledge::has_views() const {
  return any_evidence([](const NodeEvidence& each) { return each.highest().has_value(); });
}

/// Without views the smallest possible number would stay 1 for ever.
std::optional<ShardRange> ShardKnowledge::queueing_range() const {
  if (!is_count_unknown_ || (!without_stream_.empty() && !has_views())) return std::nullopt;
  return ShardRange{proven_.least, std::max(proven_.most, total_)};
}

/// Under a number that may be wrong, the writes of a shard can be in any queue.
std::uint32_t ShardKnowledge::shards_with_own_queue() const {
  if (const std::optional<ShardRange> range = queueing_range()) return range->least;
  return is_guess() || is_unchecked_hint() ? 0 : total_;
}

// --- open shards ---

/// A node that may have restarted can have another number of shards than the one that was proven.
ShardRange ShardKnowledge::numbers_for_openings(const Node& node) const {
  if (is_count_unknown_) return proven_;
  if (node.has_total || relies_on_total()) return {total_, total_};
  const std::uint32_t most = is_proven_ || may_change() ? proven_.most : ShardSearch::max_shards;
  return {proven_.least, node.evidence.highest() && !is_disproved() ? std::min(most, likely_most_) : most};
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
  else if (!node.evidence.has_answered(key))
    for_shards_of(key, numbers, add_if_closed);
  return closed;
}

bool ShardKnowledge::awaits_listing(std::uint64_t key, std::size_t nodes) const {
  if (without_stream_.size() >= nodes) return false;
  const std::uint32_t shard = jump_hash(key, last_known_);
  const auto has_it_open = [&](const NodeEvidence& each) { return each.is_open(shard, last_known_); };
  return !has_it_open(new_node_.evidence) && !any_evidence(has_it_open);
}

bool ShardKnowledge::finds_open(std::size_t index, std::uint32_t shard, std::uint64_t key) const {
  const Node& node = node_at(index);
  ShardRange numbers = numbers_for_openings(node);
  if (numbers.is_only(total_)) return node.evidence.is_open(shard, total_);
  numbers.most = std::min(numbers.most, trusted_most(node));
  if (node.evidence.lists_exactly(numbers.most) || node.evidence.has_answered(key)) return true;
  bool is_open = true;
  for_shards_of(key, numbers, [&](std::uint32_t each, std::uint32_t number) {
    is_open = is_open && node.evidence.is_open(each, number);
  });
  return is_open;
}

// --- the search ---

/// A search can create shards, so it waits for what the client's own requests prove. It does not if views have ruled
/// out the hint, because the user of an idle client should learn the right number too.
bool ShardKnowledge::needs_search() const {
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
    static_cast<void>(search_->keys.on_read(highest));  // the evidence has the result too
  } else if (is_served() || now < search_->read_at) {
    return std::nullopt;
  }
  search_->key = key_hash(search_->keys.key());
  search_->is_proven = false;
  search_->read_at = now + search_read_interval;
  return search_->keys.key();
}

}  // namespace norikv::core
