#include <algorithm>
#include <utility>

#include "core/session.hpp"

// Operations that wait for a token, and the replies of the token source.
namespace norikv::core {

bool Session::may_send(const Operation& op, TimePoint now) {
  return !tokens_.enabled() || tokens_.use(now, op.retries.refused_token()) != nullptr;
}

void Session::await_token(Operation& op) {
  // The pending reply continues the operation.
  if (op.in_flight.any()) return;
  op.wait_for(Waits::token);
  token_waiters_.insert(op.id());
}

/// Runs after each input. Emits a pending token request and, while anything waits for a token, sets a timer for the end
/// of the source's backoff or timeout.
void Session::poll_token_cache(TimePoint now) {
  if (const std::optional<TokenCache::Ask> ask = tokens_.take_ask()) env_.out.deliveries.emplace_back(AskToken{*ask});
  env_.timers.cancel(token_timer_);
  if (token_waiters_.empty() && !streams_.awaits_token()) return;
  token_timer_ = env_.timers.schedule(std::max(tokens_.next_step(), now), {TimerKind::token, 0});
}

void Session::on_token(AskId id, tl::expected<Token, std::string> answer, TimePoint now) {
  const TokenCache::Step step = tokens_.on_answer(id, std::move(answer), now, env_.random.unit());
  if (step == TokenCache::Step::renewed) {
    locks_.on_new_token();
    resume_token_waiters(now);
  }
  if (step == TokenCache::Step::failed) fail_token_waiters(now);
  run(now);
}

void Session::resume_token_waiters(TimePoint now) {
  for (const OpId id : std::exchange(token_waiters_, {})) operations_.resume(operations_.at(id));
  streams_.on_token(now);
}

void Session::fail_token_waiters(TimePoint now) {
  const std::string why = tokens_.failure();
  for (const OpId id : std::exchange(token_waiters_, {})) {
    Operation* const op = operations_.find(id);
    if (op == nullptr) continue;
    if (may_send(*op, now)) {
      operations_.resume(*op);
      continue;
    }
    // A search without a token fails all operations that wait for it.
    if (op->route.searching()) {
      const LeaderSearch::Search& search = *search_.find(op->shard());
      while (!search.waiters.empty()) fail(search.waiters.front().id, ErrorCode::unauthenticated, why, now);
    }
    fail(id, ErrorCode::unauthenticated, why, now);
  }
  for (const std::size_t node : streams_.on_no_token(why, now)) lockouts_.on_refusal(node, why, now);
}

}  // namespace norikv::core
