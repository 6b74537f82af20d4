#include <algorithm>
#include <set>

#include "simulation/guarantees/guarantees.hpp"

// Guarantee 4: a write is retried only if that is safe, and its error says whether it may have been applied.
namespace norikv::simulation {

void Guarantees::check_retry(const ObservedOperation& operation) const {
  for (const ObservedRequest& earlier : operation.requests) {
    if (!earlier.unanswered()) continue;
    if (!earlier.ended) fail("repeated-after-unknown", operation, "it is repeated while it is on the wire");
    if (!operation.may_repeat())
      fail("repeated-after-unknown", operation, "a write without idempotency key is repeated after an unknown outcome");
  }
}

void Guarantees::check_idempotency_key(const ObservedOperation& operation, const ObservedRequest& write) const {
  if (operation.is_vector() || operation.is_snapshot()) return;
  const std::string& key = write.idempotency_key;
  if (!operation.has_idempotency_key) {
    if (!key.empty()) fail("idempotency-key", operation, "it has an idempotency key that was not requested");
    return;
  }
  if (key.empty()) fail("idempotency-key", operation, "it has lost its key");
  const ObservedRequest* const earlier = operation.latest_write();
  const bool again = earlier != nullptr && !write.corrects && earlier->value == write.value && !earlier->succeeded();
  if (again && key != earlier->idempotency_key)
    fail("idempotency-key", operation, "it is repeated after an unknown outcome, under another key");
  if (write.corrects && !write.is_copy && key == earlier->idempotency_key)
    fail("idempotency-key", operation, "its correction has the key of the write that it corrects");
  const bool used = std::ranges::any_of(
      operation.requests, [&](const ObservedRequest& each) { return each.succeeded() && each.idempotency_key == key; });
  if (used) fail("idempotency-key", operation, "it is sent again under a key that the server has already recorded");
}

void Guarantees::check_unknown_outcome(const ObservedOperation& operation) const {
  if (!operation.error->maybe_applied && std::ranges::any_of(operation.requests, &ObservedRequest::unanswered))
    fail("maybe-applied", operation, "a write of it has no definite answer, and its error does not say so");
}

// Compares the retries and the error with what the servers applied.
void Guarantees::check_applied(const ObservedOperation& operation) const {
  const bool replicated = scenario_.cluster.profile == testing::Profile::replicated;
  std::set<Value> values;  // each round of an update stores a different value
  std::uint32_t seen = 0;  // how often it was applied and visible
  for (const ObservedRequest& write : operation.requests) {
    if (!write.server->took_effect()) continue;
    // The copy of a correction can fall into the next commit, where it stores the same bytes again.
    if (!write.is_copy || seen == 0) ++seen;
    values.insert(write.value);
    const bool is_copied = &write + 1 == operation.latest_write() && operation.latest_write()->is_copy;
    if (write.succeeded() && &write != operation.latest_write() && !operation.repeatable && !is_copied)
      fail("repeated-after-success", operation, "it was acknowledged and took effect, and was sent again");
  }
  if (values.size() > 1) fail("applied-twice", operation, "two rounds of one update were applied");
  std::uint32_t by_key = seen;
  if (operation.shares_key) {
    for (const ObservedOperation* other : by_key_.at(operation.idempotency_key))
      by_key += other != &operation && other->shard == operation.shard ? other->applied() : 0;
  }
  if (replicated && by_key > 1 && !operation.repeatable)
    fail("applied-twice", operation, "two writes with its key were applied");
  if (seen > 1 && !operation.repeatable && (replicated || !operation.has_idempotency_key))
    fail("applied-twice", operation, "it was applied " + std::to_string(seen) + " times");
  if (seen > 0 && (operation.error ? !operation.error->maybe_applied : !operation.wrote()))
    fail("maybe-applied", operation, "it was applied, and its result said that it was not");
}

}  // namespace norikv::simulation
