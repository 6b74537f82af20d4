#include "core/openings/opening_locks.hpp"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

#include <norikv/routing.hpp>

#include "util/earlier.hpp"
#include "util/own_keys.hpp"

namespace norikv::core {

// --- events ---

void OpeningLocks::on_first_read(std::size_t index, CallId call, TimePoint now) {
  Node& node = at(index);
  node.lock.on_read_sent(now);
  node.call = call;
}

void OpeningLocks::on_sent(const LockStep& step, CallId call, TimePoint now) {
  Node& node = at(step.node);
  if (step.kind == LockStep::Kind::send_to_lock) {
    node.call = call;
    if (call == CallId{}) node.lock.on_answer({OwnAnswer::Status::unsent}, now);
  } else if (call == CallId{}) {
    node.opener.on_answer(key_hash(step.request.key), OwnAnswer::Status::unreached);
  }
}

std::optional<LockStep> OpeningLocks::on_answer(std::size_t index, const OwnAnswer& answer, TimePoint now) {
  Node& node = at(index);
  const bool took_lock = node.lock.access() == Access::takes;
  node.call = {};
  node.lock.on_answer(answer, now);
  if (!took_lock || node.lock.access() == Access::takes) return std::nullopt;
  return LockStep{.kind = LockStep::Kind::give_up, .node = index, .fails_polls = true};
}

void OpeningLocks::on_opener_answer(std::size_t index, std::uint64_t key, std::optional<OwnAnswer::Status> status) {
  if (Node* const node = find(index)) node->opener.on_answer(key, status);
}

void OpeningLocks::on_opening_end(std::size_t index, TimePoint sent, TimePoint now) {
  if (Node* const node = find(index)) node->opener.on_opening_end(sent, now);
}

void OpeningLocks::on_opening_without_lock(std::size_t index) {
  Node* const node = find(index);
  if (node == nullptr || std::exchange(node->has_warned, true)) return;
  std::string reason = "its requests for it keep failing";
  if (node->lock.access() == Access::denied) reason = "it may not write it";
  if (node->lock.access() == Access::no_views) reason = "it gets no topology messages";
  env_.out.deliveries.emplace_back(
      warning(WarningKind::opening_without_lock, 0, cluster_.address(index),
              "the client can't take the lock " + std::string{util::lock_key} + ", because " + reason +
                  ". If it opens a shard while another client does, the server can lose data (see "
                  "docs/server.md#opening-of-shards)"));
}

/// The view's epoch is kept even before the first operation, which would otherwise have to wait for the next view.
std::set<OpId> OpeningLocks::on_view(std::size_t index, std::uint64_t epoch, TimePoint now) {
  Node* const node = is_used() ? &at(index) : find(index);
  if (node == nullptr) return {};
  node->lock.on_view(epoch, now);
  return std::exchange(node->waiters, {});
}

void OpeningLocks::on_possible_restart(std::size_t index, bool has_lost_connection) {
  Node* const node = find(index);
  if (node == nullptr) return;
  node->lock.on_possible_restart();
  node->opener.on_possible_restart();
  if (has_lost_connection) node->lock.on_lost_connection();
}

void OpeningLocks::on_new_token() {
  for (Node& node : std::views::values(nodes_)) node.lock.forget_failed_reads();
}

std::set<OpId> OpeningLocks::on_removed(std::size_t index) {
  const auto removed = nodes_.extract(index);
  return removed ? std::move(removed.mapped().waiters) : std::set<OpId>{};
}

// --- steps ---

std::optional<LockStep> OpeningLocks::next_step(std::optional<TimePoint>& wake, TimePoint now) {
  for (Node& node : std::views::values(nodes_)) {
    if (std::optional<LockStep> step = next_step(node, wake, now)) return step;
  }
  return std::nullopt;
}

std::optional<LockStep> OpeningLocks::next_step(Node& node, std::optional<TimePoint>& wake, TimePoint now) {
  OpeningLock& lock = node.lock;
  const Access before = lock.access();
  const bool holds_lock = lock.state() == OpeningLock::State::holding;
  if (before == Access::takes && (lock.has_view() || holds_lock) && openings_.count(node.index) == 0)
    node.has_warned = false;
  update_opener(node, now);
  if (std::optional<LockStep> step = next_step_of_opener(node, now)) return step;
  if (std::optional<LockStep> step = resume_oldest_waiter(node, now)) return step;
  update_opener(node, now);  // Waiters that have ended are gone now.

  const bool awaited_view = lock.awaits_view();
  const OpeningLock::Situation situation = situation_of(node, now);
  if (std::optional<OwnRequest> request = lock.next_request(situation, now))
    return LockStep{.kind = LockStep::Kind::send_to_lock, .node = node.index, .request = std::move(*request)};
  // The request in flight is cancelled because it may never be answered.
  if (lock.access() != before)
    return LockStep{
        .kind = LockStep::Kind::give_up, .node = node.index, .call = node.call, .fails_polls = before == Access::takes};
  if (lock.awaits_view() && !awaited_view) return LockStep{.kind = LockStep::Kind::end_backoff, .node = node.index};

  // An ending program should neither leave the lock with a dead holder, nor leave a proven number of shards unrecorded.
  // During a slow opening the program waits only for that opening, and starts no other.
  const bool may_claim = situation.is_wanted && before == Access::takes && lock.may_be_available() &&
                         (node.opener.owes_record() || !node.opener.has_begun());
  node.is_finishing = lock.state() == OpeningLock::State::idle ? may_claim : !node.opener.has_slow_opening(now);
  wake = util::earlier(wake, lock.next_deadline());
  if (is_active()) wake = util::earlier(wake, node.opener.next_deadline(now));
  return resume_oldest_waiter(node, now);
}

std::optional<LockStep> OpeningLocks::next_step_of_opener(Node& node, TimePoint now) const {
  if (node.lock.state() != OpeningLock::State::holding || !node.lock.permits(now) || !is_active()) return std::nullopt;
  if (std::optional<std::string> key = node.opener.take_key(now))
    return LockStep{.kind = LockStep::Kind::open_shard, .node = node.index, .request = {.key = std::move(*key)}};
  if (!node.opener.needs_search() || cluster_.shard_knowledge().is_search_wanted()) return std::nullopt;
  return LockStep{.kind = LockStep::Kind::search, .node = node.index};
}

/// Waiters are resumed one at a time, because only one of them can make the first read of the lock. If there is no
/// step, the node has either no waiters, or an oldest one that still needs the lock.
std::optional<LockStep> OpeningLocks::resume_oldest_waiter(Node& node, TimePoint now) const {
  while (!node.waiters.empty()) {
    const Operation* const op = operations_.find(*node.waiters.begin());
    const bool is_waiting = op != nullptr && op->waits() == Waits::opening;
    if (is_waiting && must_wait(*op, node.index, now)) break;
    node.waiters.erase(node.waiters.begin());
    if (is_waiting) return LockStep{.kind = LockStep::Kind::resume, .node = node.index, .waiter = op->id()};
  }
  return std::nullopt;
}

OpeningLock::Situation OpeningLocks::situation_of(const Node& node, TimePoint now) const {
  const Operation* const waiter = node.waiters.empty() ? nullptr : operations_.find(*node.waiters.begin());
  const bool is_wanted = node.lock.access() == Access::takes ? node.opener.wants_lock(now) : !node.waiters.empty();
  return {.is_wanted = is_wanted && is_active(),
          .has_openings = openings_.count(node.index) > 0,
          .is_stream_refused = cluster_.shard_knowledge().lacks_stream(node.index),
          .shards = node.opener.number(),
          .is_left_to_others = waiter != nullptr && leaves_to_others(node.index, waiter->request().key)};
}

void OpeningLocks::update_opener(Node& node, TimePoint now) const {
  node.opener.update({.holds_lock = node.lock.state() == OpeningLock::State::holding,
                      .has_waiters = !node.waiters.empty(),
                      .has_operations = operations_.of_user() > 0},
                     now);
}

// --- questions ---

bool OpeningLocks::permit(const Operation& op, std::size_t index, TimePoint now) const {
  const Node* const node = find(index);
  return node != nullptr && node->lock.permits(now) && !node->opener.is_over(now) &&
         !leaves_to_others(index, op.request().key);
}

bool OpeningLocks::would_be_taken_for(const Operation& op, TimePoint now) const {
  return std::ranges::any_of(std::views::values(nodes_), [&](const Node& node) {
    const bool answers = node.lock.value() != nullptr || cluster_.shard_knowledge().has_view(node.index);
    return answers && node.lock.access() == Access::takes && forbid(op, node.index, now);
  });
}

bool OpeningLocks::leaves_to_others(std::size_t index, std::uint64_t key) const {
  const Node* const node = find(index);
  const ShardKnowledge& shards = cluster_.shard_knowledge();
  const std::optional<std::uint32_t> recorded = shards.record_of(index);
  if (node == nullptr || node->lock.access() != Access::denied || !node->lock.has_view()) return false;
  if (!recorded || *recorded > ShardOpener::most_shards_to_open) return false;
  const std::uint32_t shard = jump_hash(key, *recorded);
  return server::opens_on_request(shard) && !shards.lists(index, shard);
}

bool OpeningLocks::is_unavailable(std::size_t index) const {
  const Node* const node = find(index);
  return is_used() && node != nullptr && node->lock.access() != Access::takes && first_access() == Access::takes &&
         (node->lock.access() == Access::denied || !cluster_.shard_knowledge().has_peers());
}

bool OpeningLocks::has_waiters(std::size_t index) const {
  const Node* const node = find(index);
  return node != nullptr && !node->waiters.empty();
}

bool OpeningLocks::has_request(std::size_t index) const {
  const Node* const node = find(index);
  return node != nullptr && node->call != CallId{};
}

bool OpeningLocks::awaits_answer(std::size_t index, CallId call) const {
  const Node* const node = find(index);
  return node != nullptr && node->call == call;
}

bool OpeningLocks::awaits_first_read(std::size_t index) const {
  const Node* const node = find(index);
  return node == nullptr || node->lock.awaits_first_read();
}

bool OpeningLocks::was_never_read(std::size_t index) const {
  const Node* const node = find(index);
  return node != nullptr && !node->lock.was_ever_read();
}

const LockValue* OpeningLocks::value(std::size_t index) const {
  const Node* const node = find(index);
  return node == nullptr ? nullptr : node->lock.value();
}

bool OpeningLocks::protect_openings() const {
  const auto takes = [](const Node& node) { return node.lock.access() == Access::takes; };
  return is_used() && first_access() == Access::takes && std::ranges::all_of(std::views::values(nodes_), takes);
}

bool OpeningLocks::is_busy() const {
  const auto is_taken = [](const Node& node) { return node.lock.state() != OpeningLock::State::idle; };
  return std::ranges::any_of(std::views::values(nodes_), is_taken);
}

bool OpeningLocks::is_finishing() const { return std::ranges::any_of(std::views::values(nodes_), &Node::is_finishing); }

/// A write of the lock could collide with a write of the user, which `Confirm::never` would not notice.
OpeningLock::Access OpeningLocks::first_access() const {
  return env_.options.writes.confirm == Confirm::never ? Access::obeys : Access::takes;
}

// --- nodes ---

OpeningLocks::Node& OpeningLocks::at(std::size_t index) {
  if (Node* const node = find(index)) return *node;
  const OpeningLock lock{env_.random.token(), first_access(), env_.random};
  const ShardOpener opener{cluster_.shard_knowledge(), openings_, program_, index};
  return nodes_.emplace(index, Node{index, lock, opener}).first->second;
}

OpeningLocks::Node* OpeningLocks::find(std::size_t index) {
  const auto found = nodes_.find(index);
  return found == nodes_.end() ? nullptr : &found->second;
}

const OpeningLocks::Node* OpeningLocks::find(std::size_t index) const {
  const auto found = nodes_.find(index);
  return found == nodes_.end() ? nullptr : &found->second;
}

}  // namespace norikv::core
