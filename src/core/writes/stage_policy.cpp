#include "core/writes/stage_policy.hpp"

#include <chrono>

namespace norikv::core {

bool reads_first(const Operation& op, bool trusted) {
  const Request& request = op.request();
  if (request.conditional) return true;
  const bool of_key = request.method == wire::Method::put || request.method == wire::Method::remove;
  return of_key && !request.expected && !op.write.unreadable() && !trusted;
}

bool first_read_is_stale(const Operation& op, bool trusted, TimePoint now) {
  constexpr Duration fresh = std::chrono::milliseconds{10};  // another write is unlikely in this time
  if (!op.request().only_client_checks() || now - op.write.read_at() <= fresh) return false;
  return !op.write.unknown_outcome() || !trusted;
}

bool first_read_keeps_failing(const Operation& op, const Verdict& verdict) {
  constexpr std::uint32_t max_failures = 3;
  return op.stage() == Stage::first_read && op.reads_for_write() && verdict.failure == Failure::ambiguous &&
         verdict.node_answered && op.failures.count() >= max_failures;
}

bool reads_again_after(const Operation& op, const Verdict& verdict) {
  const Request& request = op.request();
  if (!request.conditional || op.stage_effect() != Effect::write || op.write.unknown_outcome()) return false;
  if (!request.only_client_checks())
    return verdict.code == ErrorCode::precondition_failed && request.conditional->may_decide_again();
  return verdict.failure == Failure::not_leader || verdict.failure == Failure::unavailable ||
         verdict.code == ErrorCode::unauthenticated;
}

bool reads_before_retry(const Operation& op, const Verdict& verdict, bool trusted) {
  const bool server_checks = op.request().conditional && !op.request().only_client_checks();
  return verdict.applied_unknown && op.write.before() && !server_checks && !op.write.unreadable() && !trusted;
}

bool reads_back(const Operation& op, Confirm confirm, Version acknowledged) {
  if (confirm == Confirm::never || op.write.unreadable()) return false;
  return confirm == Confirm::always || acknowledged.term == 0;
}

}  // namespace norikv::core
