#include "simulation/users.hpp"

#include <utility>

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

// Keeps histories small enough for the linearizability checker.
constexpr std::size_t max_asked = 120;

}  // namespace

Users::Users(const Scenario& scenario, Host& host, Agenda& agenda, Values& values)
    : scenario_(scenario),
      host_(host),
      agenda_(agenda),
      values_(values),
      dice_(scenario.seed, 200 + host.index()),
      ttl_dice_(scenario.seed, 300 + host.index()),
      key_dice_(scenario.seed, 500 + host.index()),
      snapshot_dice_(scenario.seed, 600 + host.index()),
      vector_dice_(scenario.seed, 700 + host.index()),
      property_dice_(scenario.seed, 1800 + host.index()) {
  for (std::size_t key = 0; key < scenario.keys; ++key) keys_.push_back("k" + std::to_string(key));
}

void Users::start() {
  agenda_.after(dice_.pause(scenario_.think), [this] { act(); });
}

void Users::act() {
  if (stopped_ || host_.closing() || asked_ >= max_asked) return;
  agenda_.after(dice_.pause(scenario_.think), [this] { act(); });
  if (dice_.chance(scenario_.bulks)) return bulk_call();
  const std::uint64_t kind = dice_.below(20);
  if (kind == 0) return burst();
  if (kind == 1) return cancel_some();
  if (kind == 2) return something_else();
  ask(some_key());
}

void Users::burst() {
  const std::uint64_t count = dice_.between(2, 12);
  const bool one_key = dice_.chance(0.3);
  const std::string& key = some_key();
  for (std::uint64_t i = 0; i < count; ++i) ask(one_key ? key : some_key());
}

// Its keys are those that the single operations and the other client use too.
void Users::bulk_call() {
  constexpr wire::Method methods[] = {wire::Method::put, wire::Method::put, wire::Method::remove, wire::Method::get};
  Host::Ask each;
  each.method = methods[dice_.below(std::size(methods))];
  each.timeout = some_timeout();
  each.by_key = writes(each.method);
  each.repeatable = writes(each.method) && dice_.chance(0.6);
  if (each.method == wire::Method::put) each.ttl = some_ttl();
  std::vector<std::string> keys;
  for (const std::string& key : keys_) {
    if (dice_.chance(0.8)) keys.push_back(key);
  }
  asked_ += keys.size();
  host_.submit_bulk(each, keys, [this] { return values_.next(); });
}

void Users::ask(const std::string& key) {
  ++asked_;
  // A client refuses the snapshot of a shard beyond a hint that it has not corrected yet.
  const bool takes_snapshot = snapshot_dice_.chance(scenario_.snapshots) && host_.knows_shard_of(key);
  Host::Ask request = takes_snapshot                           ? some_snapshot(key)
                      : vector_dice_.chance(scenario_.vectors) ? some_vector(key)
                                                               : some_request(key);
  choose_properties(request);
  request.then = [this](const OperationRecord& ended) { follow_up(ended); };
  const bool users_key = request.users_key;
  const std::uint64_t number = host_.submit(std::move(request));
  if (users_key && !host_.policy().operation(number).refused) keyed_.push_back(number);
}

// The callback of each operation. It sometimes submits, cancels, drains or subscribes.
void Users::follow_up(const OperationRecord& ended) {
  remember(ended);
  if (stopped_ || asked_ >= max_asked) return;
  const std::uint64_t kind = dice_.below(30);
  if (kind < 5) ask(ended.key);
  if (kind == 6) cancel_some();
  if (kind == 7) host_.drain();
  if (kind == 8) host_.subscribe();
}

void Users::remember(const OperationRecord& read) {
  if (read.method != wire::Method::get || !read.succeeded()) return;
  if (read.seen == missing) {
    seen_.erase(read.key);
  } else {
    seen_[read.key] = {read.seen, read.version};
  }
}

Host::Ask Users::some_request(const std::string& key) {
  Host::Ask request;
  request.key = key;
  request.timeout = some_timeout();
  const std::uint64_t kind = dice_.below(10);
  if (kind < 5) {
    request.method = wire::Method::get;
    if (dice_.chance(0.3)) request.consistency = static_cast<Consistency>(dice_.below(4));
    return request;
  }
  request.idempotent = scenario_.idempotency && dice_.chance(0.4);
  request.method = kind < 9 ? wire::Method::put : wire::Method::remove;
  if (dice_.chance(scenario_.looks)) {
    look_first(request);
    choose_key(request);
    return request;
  }
  choose_key(request);
  if (request.method == wire::Method::remove) return request;
  request.value = values_.next();
  request.ttl = some_ttl();
  const auto seen = seen_.find(key);
  if (scenario_.conditions && seen != seen_.end() && dice_.chance(0.4)) {
    request.version = seen->second.version;
    request.expected = seen->second.value;
  }
  return request;
}

// A snapshot of the key's shard.
Host::Ask Users::some_snapshot(const std::string& key) {
  Host::Ask request;
  request.method = wire::Method::snapshot_shard;
  request.key = key;
  request.timeout = some_timeout();
  return request;
}

Host::Ask Users::some_vector(const std::string& id) {
  Host::Ask request;
  request.key = id;
  request.timeout = some_timeout();
  const std::uint64_t kind = vector_dice_.below(10);
  if (kind < 5) {
    request.method = wire::Method::vector_get;
    if (vector_dice_.chance(0.3)) request.consistency = static_cast<Consistency>(vector_dice_.below(4));
    return request;
  }
  request.idempotent = scenario_.idempotency && vector_dice_.chance(0.4);
  request.method = kind < 9 ? wire::Method::vector_insert : wire::Method::vector_remove;
  if (kind < 9) request.value = values_.next();
  return request;
}

void Users::look_first(Host::Ask& write) {
  const auto seen = seen_.find(write.key);
  if (write.method == wire::Method::remove) {
    if (seen == seen_.end()) return;
    write.looks = Looks::unchanged;
    write.version = seen->second.version;
    write.expected = seen->second.value;
  } else if (dice_.chance(0.25)) {
    write.looks = Looks::absent;
    write.value = values_.next();
    write.ttl = some_ttl();
  } else {
    write.looks = Looks::update;
    write.max_rounds = dice_.chance(0.3) ? static_cast<std::uint32_t>(dice_.between(1, 2)) : 8;
    write.decide = [this](const OperationRecord& update) { return decide(update); };
  }
}

// An update's function may use the client, too.
std::optional<Host::Stored> Users::decide(const OperationRecord& update) {
  const std::uint64_t kind = dice_.below(40);
  if (kind == 0) host_.cancel(update.number);
  if (kind == 1 && !stopped_) ask(update.key);
  if (kind < 6) return std::nullopt;
  return Host::Stored{values_.next(), some_ttl()};
}

// An update cannot have a user's idempotency key, because each round stores a different value.
void Users::choose_key(Host::Ask& write) {
  if (!write.idempotent || write.looks == Looks::update || !key_dice_.chance(scenario_.reused)) return;
  write.users_key = true;
  if (!keyed_.empty() && key_dice_.chance(0.5)) write.key_of = keyed_[key_dice_.below(keyed_.size())];
}

void Users::choose_properties(Host::Ask& request) {
  if (request.method != wire::Method::put && request.method != wire::Method::remove) return;
  const bool plain = request.looks == Looks::never && !request.version && !request.users_key;
  request.repeatable = plain && (scenario_.options.writes.repeatable || property_dice_.chance(scenario_.repeatable));
  request.by_key = request.looks != Looks::update && property_dice_.chance(scenario_.by_key);
}

std::optional<Duration> Users::some_ttl() {
  if (!ttl_dice_.chance(scenario_.with_ttl)) return std::nullopt;
  return ttl_dice_.up_to(ttl_dice_.chance(0.2) ? 3ms : ttl_dice_.chance(0.5) ? 300ms : 3s);
}

Duration Users::some_timeout() {
  if (dice_.chance(0.02)) return Duration{1};
  if (dice_.chance(0.15)) return dice_.up_to(300ms);
  return scenario_.typical_timeout;
}

void Users::cancel_some() {
  const std::vector<std::uint64_t> pending = host_.pending_operations();
  if (!pending.empty()) host_.cancel(pending[dice_.below(pending.size())]);
}

void Users::something_else() {
  switch (dice_.below(3)) {
    case 0:
      return host_.drain();
    case 1:
      return host_.wait_ready(dice_.chance(0.5) ? Need::any_node : Need::all_nodes, dice_.up_to(2s));
    default:
      return host_.subscribe();
  }
}

void Users::try_everything(Duration timeout) {
  const auto try_this = [&](Host::Ask trial) {
    trial.timeout = timeout;
    trials_.push_back(host_.submit(std::move(trial)));
  };
  for (const std::string& key : keys_) {
    Host::Ask write;
    write.method = wire::Method::put;
    write.key = key;
    write.value = values_.next();
    try_this(std::move(write));
    if (scenario_.looks > 0) {
      Host::Ask update;
      update.method = wire::Method::put;
      update.key = key;
      update.looks = Looks::update;
      update.max_rounds = 8;
      update.decide = [this](const OperationRecord&) { return Host::Stored{values_.next(), {}}; };
      try_this(std::move(update));
    }
    Host::Ask read;
    read.method = wire::Method::get;
    read.key = key;
    try_this(std::move(read));
    if (scenario_.snapshots > 0 && host_.knows_shard_of(key)) try_this(some_snapshot(key));
    if (scenario_.vectors > 0) try_this(some_vector(key));
  }
}

void Users::check_recovered() const {
  // A shard that drops writes does so to the end. If the number of shards stays unknown, a snapshot must wait for the
  // writes of all shards, and all later writes for the snapshot.
  const bool count_stays_unknown = scenario_.from_url && !scenario_.options.connection.watch_topology;
  bool follows_dropped_write = false;
  bool waits_with_snapshot = false;
  for (const std::uint64_t number : trials_) {
    const OperationRecord& trial = host_.policy().operation(number);
    if (count_stays_unknown && follows_dropped_write && trial.is_snapshot()) waits_with_snapshot = true;
    if (trial.refused || (trial.error && trial.error->code == ErrorCode::overloaded)) continue;
    if (trial.is_write() && trial.lane() == scenario_.faults.dropping_shard) {
      follows_dropped_write = true;
      continue;
    }
    // A client sees that shard 0 drops its creation of the lock only because the answer has waited for a commit, as it
    // always does on the real server. An immediate answer looks like that for an idempotency key that is used up.
    const bool hides_dropped_lock = scenario_.faults.dropping_shard == 0U && !scenario_.cluster.commit_delay;
    const bool was_never_sent = trial.error && trial.error->code == ErrorCode::deadline_exceeded &&
                                host_.guarantees().sender_of(trial).requests.empty();
    if (hides_dropped_lock && was_never_sent) continue;
    const bool has_only_waited = was_never_sent && trial.error->phase == Phase::queued;
    if (trial.is_write() && waits_with_snapshot && has_only_waited) continue;
    // If the acknowledgement or the read-back took too long, an unknown outcome is correct.
    const ObservedRequest* const write = host_.guarantees().sender_of(trial).latest_write();
    if (trial.error && trial.error->maybe_applied && write != nullptr && write->succeeded()) continue;
    // So it is if another client has written the key at the same moment, and the correction has failed.
    if (trial.error && trial.error->cause == ErrorCause::concurrent_write && write != nullptr && write->corrects)
      continue;
    // So it is if a former leader refuses, and no view has told the client of the change. Views say nothing about the
    // shards that it only assumes.
    const bool is_assumed = trial.error && trial.error->maybe_applied &&
                            trial.error->shard.value_or(UINT32_MAX) >= scenario_.cluster.total_shards;
    const bool had_no_view = !scenario_.options.connection.watch_topology || is_assumed;
    if (write != nullptr && write->meaning.may_follow_append && had_no_view) continue;
    if (trial.error)
      host_.policy().fail("recovery", trial, "it failed after all faults had ended: " + trial.error->describe());
  }
}

}  // namespace norikv::simulation
