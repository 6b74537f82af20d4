#include <algorithm>

#include "simulation/guarantees/guarantees.hpp"

// Guarantee 5: a write that succeeded was stored, and a key's writes keep their order. history.cpp checks the same
// guarantee across operations and clients.
//
// A write that succeeds must have been visible in its key. There are three exceptions: a remove whose read-back finds
// no value, a put whose time to live may have ended before a read-back that finds none, and a write whose idempotency
// key the server has recognised.
namespace norikv::simulation {
namespace {

// Whether the read-back has found what the write would have left: no value after a remove or an expiry.
bool makes_no_difference(const ObservedOperation& operation) {
  const ObservedRequest* const read = operation.read_before(operation.end);
  const ObservedRequest& write = *operation.latest_write();
  if (read == nullptr || read->sent < write.sent || read->value != missing) return false;
  return operation.method == wire::Method::remove || (operation.ttl && write.started + *operation.ttl <= *read->ended);
}

}  // namespace

void Guarantees::check_order(const ObservedOperation& operation) const {
  if (operation.is_snapshot()) return;
  for (const ObservedOperation* sender : senders_) {
    const ObservedOperation& later = *sender;
    // If a group fails without effect, its earlier members can form a new one.
    if (later.number <= operation.number || (later.role == Role::group && later.failed_without_effect())) continue;
    if (later.latest_write() != nullptr && !later.is_snapshot() && later.register_name() == operation.register_name())
      fail("order", later, "it has overtaken operation " + std::to_string(operation.number));
  }
}

// On NoriKV 0.1.0 the write that overwrites another within its commit may be an update of the older value. Any other
// server has ordered the two, so that the first one counts as stored.
void Guarantees::check_stored(const ObservedOperation& operation) const {
  if (!operation.wrote() || !scenario_.writes_are_safe() || answered_by_key(operation)) return;
  if (makes_no_difference(operation)) return;
  if (operation.applied() == 0) fail("lost-write", operation, "it was acknowledged and never applied");
  const auto took_effect = [](const ObservedRequest& each) { return each.server->took_effect(); };
  if (scenario_.must_confirm() && !operation.is_vector() && std::ranges::none_of(operation.requests, took_effect))
    fail("replaced-write", operation, "it succeeds, although another write of its commit has replaced it");
}

// A server that loses writes does so only now and then, so a success without evidence is wrong even if it is true.
void Guarantees::check_confirmed(const ObservedOperation& operation) const {
  if (!operation.wrote() || !scenario_.must_confirm()) return;
  if (operation.is_vector()) {
    if (!scenario_.dialects.says_it_keeps_vectors)
      fail("unconfirmed", operation, "a vector write succeeds, although the server does not say that it keeps it");
    return;
  }
  const ObservedRequest* const read = operation.read_before(operation.end);
  if (read == nullptr || read->sent < operation.latest_write()->sent)
    fail("unconfirmed", operation, "it succeeds without a read-back");
}

// Whether the server deduplicated the write by its idempotency key and returned the version of the earlier write. A
// used key matches any later write (in profile `replicated`, any of the same shard).
bool Guarantees::answered_by_key(const ObservedOperation& operation) const {
  if (!operation.shares_key) return false;
  const bool replicated = scenario_.cluster.profile == testing::Profile::replicated;
  return std::ranges::any_of(by_key_.at(operation.idempotency_key), [&](const ObservedOperation* other) {
    // The server also remembers the key of a write that was overwritten within its commit.
    const bool is_known =
        std::ranges::any_of(other->requests, [](const auto& each) { return each.server->applied > 0; });
    if (other == &operation || !is_known || (replicated && other->shard != operation.shard)) return false;
    // An unanswered remove that was confirmed by a read-back has no version.
    return !other->succeeded() || other->version == operation.version || other->version == Version{};
  });
}

}  // namespace norikv::simulation
