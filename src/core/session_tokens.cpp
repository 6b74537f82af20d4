#include <algorithm>
#include <utility>

#include "core/session.hpp"

// Who waits for a token, and what the answer of the token source means for them.
namespace norikv::core {

bool Session::may_send(const Operation& op, TimePoint now) {
  return !tokens_.enabled() || tokens_.use(now, op.retries.refused_token()) != nullptr;
}

void Session::await_token(Operation& op) {
  // With a request on the wire its answer decides how to go on.
  if (op.in_flight.any()) return;
  op.wait_for(Waits::token);
  token_waiters_.operations.insert(op.id());
}

/// After each input: hands on what the source is to be asked, and sets a timer as long as somebody waits, for the end
/// of a pause or of the patience with the source.
void Session::watch_token_source(TimePoint now) {
  if (const std::optional<TokenCache::Ask> ask = tokens_.take_ask()) env_.out.deliveries.emplace_back(AskToken{*ask});
  env_.timers.cancel(token_waiters_.timer);
  if (token_waiters_.operations.empty() && !streams_.awaits_token()) return;
  token_waiters_.timer = env_.timers.schedule(std::max(tokens_.next_step(), now), {TimerKind::token, 0});
}

void Session::on_token(AskId id, tl::expected<Token, std::string> answer, TimePoint now) {
  const TokenCache::Step step = tokens_.on_answer(id, std::move(answer), now, env_.random.unit());
  if (step == TokenCache::Step::renewed) go_on_with_token(now);
  if (step == TokenCache::Step::failed) end_without_token(now);
  run(now);
}

void Session::go_on_with_token(TimePoint now) {
  for (const OpId id : std::exchange(token_waiters_.operations, {})) operations_.resume(*operations_.find(id));
  streams_.on_token(now);
}

void Session::end_without_token(TimePoint now) {
  const std::string why = tokens_.failure();
  for (const OpId id : std::exchange(token_waiters_.operations, {})) {
    const Operation* const op = operations_.find(id);
    if (op == nullptr) continue;
    // A search that can't ask is over for all who wait for its result.
    if (op->route.searching()) {
      const LeaderSearch::Search& search = *search_.find(op->shard());
      while (!search.waiters.empty()) fail(search.waiters.front().id, ErrorCode::unauthenticated, why, now);
    }
    fail(id, ErrorCode::unauthenticated, why, now);
  }
  streams_.on_no_token(why, now);
}

}  // namespace norikv::core
