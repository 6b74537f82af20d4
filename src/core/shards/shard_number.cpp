#include "core/shards/shard_number.hpp"

#include <algorithm>
#include <chrono>

#include <norikv/routing.hpp>

namespace norikv::core {
namespace {

// A read of the search that has failed is repeated after this time, which makes its load negligible.
constexpr Duration search_read_interval = std::chrono::seconds{5};

/// The default number usually means that the user has not set one.
bool begins_in_doubt(std::uint32_t configured, ShardCount mode) {
  return mode == ShardCount::unknown || (mode == ShardCount::automatic && configured == ClientOptions{}.total_shards);
}

}  // namespace

ShardNumber::ShardNumber(std::uint32_t configured, ShardCount mode)
    : mode_(mode),
      limit_(mode == ShardCount::unknown ? ShardSearch::max_shards : configured),
      total_(configured),
      in_doubt_(begins_in_doubt(configured, mode)),
      proven_{1, limit_} {}

// --- evidence ---

void ShardNumber::on_view(std::size_t node, const wire::LeaderView& view, bool is_one_node, TimePoint now) {
  if (mode_ == ShardCount::pinned) return;
  const std::vector<std::uint64_t> keys = evidence_of(node).on_view(view, is_one_node, now);
  if (search_ && std::ranges::count(keys, search_->key) > 0) search_->is_proven = true;
  combine_evidence();
  in_doubt_ = in_doubt_ || is_disproved();
  if (!in_doubt_) return;
  ++revision_;
  const bool is_proven = proven_.least == proven_.most;
  if (may_change() && (is_proven || total_ < proven_.least)) total_ = proven_.least;
  if (!is_proven || is_disproved()) return;
  in_doubt_ = false;
  search_.reset();
  for (NodeEvidence& evidence : nodes_) evidence.forget_answers();
}

void ShardNumber::on_answer(std::size_t node, std::uint64_t key, TimePoint asked) {
  if (in_doubt_) evidence_of(node).on_answer(key, proven_, asked);
}

void ShardNumber::on_served(std::size_t node, std::uint64_t key, TimePoint asked, TimePoint now) {
  if (mode_ == ShardCount::pinned) return;
  NodeEvidence& evidence = evidence_of(node);
  // A key tells nothing if it is in a listed shard even under the largest number. That is the usual case.
  const std::uint32_t highest = evidence.highest().value_or(0);
  const std::uint32_t most = possible().most;
  const bool may_tell = most > highest + 1 && !evidence.is_full() && jump_hash(key, most) > highest;
  if (may_tell || (search_ && key == search_->key)) evidence.on_served(key, asked, now);
}

void ShardNumber::on_possible_restart(std::size_t node, TimePoint now) {
  if (has_view(node)) search_.reset();
  evidence_of(node) = NodeEvidence{now};
  combine_evidence();
  if (in_doubt_) ++revision_;
}

void ShardNumber::combine_evidence() {
  proven_ = {1, limit_};
  for (const NodeEvidence& evidence : nodes_)
    proven_.least = std::clamp(evidence.highest().value_or(0) + 1, proven_.least, limit_);
  // If nodes contradict each other, the listed shards count: they exist.
  for (const NodeEvidence& evidence : nodes_) {
    if (evidence.most() >= proven_.least) proven_.most = std::min(proven_.most, *evidence.most());
  }
}

NodeEvidence& ShardNumber::evidence_of(std::size_t node) {
  if (node >= nodes_.size()) nodes_.resize(node + 1);
  return nodes_[node];
}

bool ShardNumber::may_change() const {
  return mode_ != ShardCount::pinned && std::ranges::all_of(nodes_, &NodeEvidence::is_one_node);
}

std::vector<std::uint32_t> ShardNumber::may_open(std::size_t node, std::uint64_t key) const {
  return node < nodes_.size() ? nodes_[node].may_open(key, possible()) : NodeEvidence{}.may_open(key, possible());
}

// --- the search ---

/// A search can create shards. So it waits for what the client's own requests prove, and a configured number that may
/// be right needs none.
bool ShardNumber::needs_search() const {
  const bool has_bound = std::ranges::any_of(nodes_, [](const NodeEvidence& each) { return each.most().has_value(); });
  const bool is_configured = mode_ != ShardCount::unknown && total_ == limit_;
  return in_doubt_ && has_bound && may_change() && (!is_configured || is_disproved());
}

std::optional<std::string> ShardNumber::take_search_key(TimePoint now) {
  if (!needs_search()) return std::nullopt;
  const std::uint32_t highest = proven_.least - 1;
  const auto is_served = [this] {
    return std::ranges::any_of(nodes_, [this](const NodeEvidence& each) { return each.awaits_proof(search_->key); });
  };
  if (!search_) {
    search_ = Search{ShardSearch{highest, proven_.most}};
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
