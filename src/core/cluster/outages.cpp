#include "core/cluster/outages.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "core/operations/error_report.hpp"

namespace norikv::core {

void Outages::set(std::size_t node, const std::string& address, Outage outage, TimePoint now) {
  if (has_paused(now)) is_catching_up_ = true;
  if (nodes_.empty()) last_turn_ = now;
  const auto [place, is_new] = nodes_.try_emplace(node);
  Node& entry = place->second;
  entry.address = address;
  entry.outage = std::move(outage);
  if (!env_.timers.pending(entry.timer))
    entry.timer = env_.timers.schedule(now + reconnect_interval, {TimerKind::reconnect, node});
  if (entry.doubt == Doubt::awaits_attempt) entry.doubt = Doubt::none;
  if (entry.doubt == Doubt::attempt_was_paused || (is_new && is_catching_up_)) start_over(entry, now);
}

void Outages::erase(std::size_t node) {
  if (const auto entry = nodes_.extract(node)) env_.timers.cancel(entry.mapped().timer);
}

void Outages::on_timer(std::size_t node, TimePoint now) {
  Node& entry = nodes_.at(node);
  const bool starts_over = entry.doubt == Doubt::must_start_over;
  if (starts_over) entry.doubt = Doubt::awaits_attempt;
  env_.out.actions.emplace_back(Reconnect{entry.address, starts_over});
  entry.timer = env_.timers.schedule(now + reconnect_interval, {TimerKind::reconnect, node});
}

void Outages::on_doubt_timer(TimePoint now) {
  waited_enough_since_.reset();
  if (!has_node_in_doubt()) return;
  waited_enough_since_ = in_doubt_.start_of_last(env_.options.connection.connect_timeout, now);
  doubt_timer_ = env_.timers.schedule(now + doubt_step, {TimerKind::doubt});
}

void Outages::on_turn(TimePoint now) {
  if (has_paused(now)) {
    is_catching_up_ = true;
    if (has_node_in_doubt()) {
      // The loop may have run until its next turn was due.
      in_doubt_.add_pause(last_turn_ + reconnect_interval, now);
      if (in_doubt_.began() <= last_turn_) limit_waiting(now);
    }
    for (auto& [index, node] : nodes_) {
      if (node.doubt == Doubt::none) start_over(node, now);
      if (node.doubt == Doubt::awaits_attempt) node.doubt = Doubt::attempt_was_paused;
    }
  }
  last_turn_ = now;
}

void Outages::on_new_tls_settings(TimePoint now) {
  if (has_node_in_doubt()) limit_waiting(now);
  for (auto& [index, node] : nodes_) start_over(node, now);
}

bool Outages::has_paused(TimePoint now) const {
  // Without an outage an idle loop has no turns, so only the time since a timer became due can be a pause.
  const TimePoint since = nodes_.empty() ? std::max(last_turn_, env_.timers.next_deadline().value_or(now)) : last_turn_;
  return now - since > shortest_pause;
}

void Outages::start_over(Node& node, TimePoint now) {
  if (!env_.options.fail_fast) return;  // Operations then make their own attempts.
  if (!has_node_in_doubt()) {
    in_doubt_ = RunningTime{now};
    env_.timers.cancel(doubt_timer_);
    waited_enough_since_.reset();
  }
  node.doubt = Doubt::must_start_over;
  env_.timers.bring_forward(node.timer, now);
}

/// A doubt that is not prolonged needs no limit. Its attempt ends it, and may take longer for a name look-up.
void Outages::limit_waiting(TimePoint now) {
  if (!env_.timers.pending(doubt_timer_)) doubt_timer_ = env_.timers.schedule(now, {TimerKind::doubt});
}

bool Outages::has_node_in_doubt() const {
  return std::ranges::any_of(nodes_, [](const auto& each) { return each.second.doubt != Doubt::none; });
}

bool Outages::is_any_in_doubt(TimePoint now) const { return has_paused(now) || has_node_in_doubt(); }

bool Outages::has_any_connection() const {
  return std::ranges::any_of(nodes_, [](const auto& each) { return each.second.outage.has_connection; });
}

void Outages::stop_reconnecting() {
  for (auto& [index, node] : nodes_) env_.timers.cancel(node.timer);
  env_.timers.cancel(doubt_timer_);
}

Verdict Outages::verdict() const {
  Verdict verdict = verdict_of(ErrorCode::unavailable);
  std::vector<std::string_view> refusing;
  for (const auto& [index, node] : nodes_) {
    if (node.outage.incident != Incident::connection_refused) {
      verdict.cause = ErrorCause::no_connection;
      verdict.detail = node.outage.message;
      return verdict;
    }
    refusing.push_back(node.address);
  }
  verdict.cause = ErrorCause::connection_refused;
  verdict.detail = nothing_listens_at(refusing);
  return verdict;
}

}  // namespace norikv::core
