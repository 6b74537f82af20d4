#include "simulation/guarantees/history.hpp"

#include <algorithm>
#include <utility>

#include "simulation/violation.hpp"

namespace norikv::simulation {
namespace {

bool may_be_open(const ObservedOperation& operation) { return operation.error && operation.error->maybe_applied; }

bool asks_leader(const ObservedOperation& operation) {
  return operation.is_write() || operation.consistency == Consistency::lease ||
         operation.consistency == Consistency::linearizable;
}

const char* name_of(Access::Kind kind) {
  constexpr const char* texts[] = {"put", "remove", "get", "replace", "insert", "remove_if", "mismatch", "revive"};
  return texts[static_cast<std::size_t>(kind)];
}

// The value that the operation or its user read before the write; none for an unconditional write.
std::optional<Value> expected_of(const ObservedOperation& operation) {
  return operation.looks == Looks::update ? operation.rounds.back().seen : operation.expected;
}

Access read(Value value, std::uint64_t begin, std::uint64_t end) {
  return {Access::Kind::get, value, missing, begin, end};
}

}  // namespace

void Histories::add(const ObservedOperation& operation) {
  if (operation.is_snapshot()) return;  // it changes no key
  operations_.push_back(&operation);
  if (operation.ttl) expiring_.insert(operation.value);
  if (operation.repeatable && operation.value != missing && operation.applied() > 1) repeated_.insert(operation.value);
}

void Histories::tell(const ObservedOperation& operation) {
  if (operation.is_write()) {
    tell_reads(operation);
  } else {
    if (!operation.succeeded() || !asks_leader(operation)) return;
    Access access = read(operation.seen, operation.requests.front().sent, operation.end);
    for (const ObservedRequest& request : operation.requests) {
      if (request.succeeded() && request.value == operation.seen) access.end = std::min(access.end, request.answered);
    }
    return tell(operation, access, true);
  }
  std::optional<Access> access = write_of(operation);
  if (!access) return;
  const std::vector<Access> repeats = repeats_of(operation, *access);
  const bool happened = access->end != Access::never || operation.applied() > 0;
  tell(operation, *access, happened);
  if (happened && operation.applied() == 1)
    histories_[operation.register_name()].known.back().place = operation.place();
  for (const Access& repeat : repeats) tell(operation, repeat, true);
  // The server did check the condition, but not atomically with the write.
  if (operation.succeeded() && operation.looks != Looks::unchanged && may_expire_unnoticed(operation))
    tell(operation, read(*expected_of(operation), access->begin, access->end), true);
}

// NoriKV 0.1.0 may apply a retried write twice if it has forgotten the idempotency key or not stored it yet. Returns
// the additional applications. Also sets expiry times: a time to live starts exactly when the server applies the write.
std::vector<Access> Histories::repeats_of(const ObservedOperation& operation, Access& first) const {
  std::vector<Access> repeats;
  std::vector<const ObservedRequest*> applied;
  for (const ObservedRequest& request : operation.requests) {
    if (operation.writes_last(request) && request.server->applied > 0) applied.push_back(&request);
  }
  std::ranges::stable_sort(applied, {}, [](const ObservedRequest* request) { return request->server->place; });
  for (std::size_t i = 0; i < applied.size(); ++i) {
    const ServerRecord& write = *applied[i]->server;
    const Access::Kind kind = operation.value == missing ? Access::Kind::remove : Access::Kind::put;
    if (i > 0) repeats.push_back({kind, operation.value, missing, applied[i]->sent, write.place});
    if (!operation.ttl) continue;
    const TimePoint ends = write.at + *operation.ttl;
    const bool forgotten = std::ranges::any_of(
        kills_, [&](std::uint64_t kill) { return agenda_.place_of(write.at) < kill && kill < agenda_.place_of(ends); });
    const bool goes_on = i + 1 < applied.size() && applied[i + 1]->server->at < ends;
    if (!forgotten && !goes_on && !is_restored(operation, ends))
      (i > 0 ? repeats.back() : first).expires = agenda_.place_of(ends);
  }
  return repeats;
}

// Whether another operation's correction has stored the value again before that time. It then has no time to live.
bool Histories::is_restored(const ObservedOperation& operation, TimePoint before) const {
  return std::ranges::any_of(operations_, [&](const ObservedOperation* other) {
    const ObservedRequest* const write =
        other->restores && other->value == operation.value ? other->first_applied() : nullptr;
    return write != nullptr && write->server->at < before;
  });
}

// NoriKV 0.1.0 loses times to live when it stops, so expired values may reappear.
void Histories::tell_kills(History& history) const {
  for (const std::uint64_t kill : kills_) {
    const Access revived{Access::Kind::revive, missing, missing, kill, kill};
    history.told.push_back(revived);
    history.known.push_back(revived);
    history.operations.push_back("the server starts again");
  }
}

void Histories::tell(const ObservedOperation& operation, const Access& access, bool happened) {
  if (access.kind == Access::Kind::mismatch && repeated_.contains(access.expected)) return;
  History& history = histories_[operation.register_name()];
  history.told.push_back(access);
  if (happened) history.known.push_back(access);
  history.operations.push_back("client " + std::to_string(operation.client) + ": operation " +
                               std::to_string(operation.number));
}

// Adds the reads that belong to a write to the history, and each update round that ended with a version mismatch.
void Histories::tell_reads(const ObservedOperation& operation) {
  const auto saw = [&](const Access& access) { tell(operation, access, true); };
  const bool last_is_open = may_be_open(operation);
  for (const ObservedRequest& request : operation.requests) {
    if (!request.ended) continue;
    if (!request.is_write()) {
      if (request.succeeded()) saw(read(request.value, request.sent, request.answered));
      continue;
    }
    if (operation.looks != Looks::update || scenario_.cluster.profile == testing::Profile::norikv) continue;
    if (!request.meaning.mismatch || (last_is_open && operation.writes_last(request))) continue;
    const auto round = std::find_if(operation.rounds.begin(), operation.rounds.end(),
                                    [&](const Round& each) { return each.stored == request.value; });
    if (round == operation.rounds.end() || round->seen == missing) continue;
    saw({Access::Kind::mismatch, missing, round->seen, request.sent, request.answered});
  }
}

// The write that an operation made or may have made; none if its result says nothing about the register.
std::optional<Access> Histories::write_of(const ObservedOperation& operation) const {
  if (operation.succeeded() && !operation.wrote()) return std::nullopt;
  // `check_stored` accepts the success of a write that was not applied only if the server has recognised its
  // idempotency key, or if the key was missing anyway. The history has its reads, so other operations must explain
  // that.
  if (operation.succeeded() && operation.applied() == 0) return std::nullopt;
  if (operation.error && !may_be_open(operation)) {
    // If NoriKV 0.1.0 applies a retried write twice, the version changes but the value does not.
    const bool mismatch = operation.error->code == ErrorCode::precondition_failed && operation.error->mismatch &&
                          operation.expected && !operation.requests.empty() && operation.requests.back().is_write();
    if (!mismatch || scenario_.cluster.profile == testing::Profile::norikv) return std::nullopt;
    return Access{Access::Kind::mismatch, missing, *operation.expected, operation.requests.front().sent, operation.end};
  }
  Access access;
  access.kind = kind_of(operation);
  access.value = operation.value;
  access.expected = expected_of(operation).value_or(missing);
  access.begin = operation.begin;
  access.end = may_be_open(operation) ? Access::never : operation.end;
  bool sent = false;
  for (const ObservedRequest& request : operation.requests) {
    if (!operation.writes_last(request)) continue;
    // A write cannot take effect before its first request is sent.
    if (!std::exchange(sent, true)) access.begin = request.sent;
    if (operation.succeeded() && request.succeeded() && &request == operation.latest_write())
      access.end = std::min(access.end, request.answered);
  }
  // The checker takes a read of the value for a sign of a write with an unknown outcome. That fails for a restored
  // value, which was read before too, so the servers' record decides.
  if (operation.restores && operation.applied() == 0) return std::nullopt;
  if (operation.restores) access.end = operation.place();
  return access;
}

// A conditional write is atomic if the server compares at commit time, or if no other write of the key falls between
// comparison and commit. Otherwise it counts as unconditional, and `check_condition_held` decides whether it may
// succeed.
Access::Kind Histories::kind_of(const ObservedOperation& operation) const {
  using Kind = Access::Kind;
  const bool compared = !may_be_overtaken(operation) && !may_expire_unnoticed(operation);
  const bool stays_missing = !may_be_overtaken(operation) && !may_come_back(operation);
  switch (operation.looks) {
    case Looks::absent:
      return stays_missing ? Kind::insert : Kind::put;
    case Looks::unchanged:
      return compared ? Kind::remove_if : Kind::remove;
    case Looks::update:
      if (operation.rounds.back().seen == missing) return stays_missing ? Kind::insert : Kind::put;
      return compared ? Kind::replace : Kind::put;
    case Looks::never:
      break;
  }
  if (operation.method == wire::Method::remove || operation.method == wire::Method::vector_remove) return Kind::remove;
  return operation.expected && compared ? Kind::replace : Kind::put;
}

// Whether another write of the key took effect between this operation's last comparison and its write. Of a write that
// the server has applied more than once only the first application can be conditional (`repeats_of`).
bool Histories::may_be_overtaken(const ObservedOperation& operation) const {
  const ObservedRequest* const write = operation.first_applied();
  if (write == nullptr) return false;
  if (scenario_.cluster.profile == testing::Profile::replicated) return false;
  const std::optional<TimePoint> compared = operation.compared_before(*write);
  return compared && effects_.between(operation, *compared, write->server->at);
}

// NoriKV 0.1.0 compares on arrival and writes on commit. The lane excludes other writes in between, but the value can
// still expire: a read can find the key missing before the write is applied.
bool Histories::may_expire_unnoticed(const ObservedOperation& operation) const {
  const std::optional<Value> expected = expected_of(operation);
  return scenario_.cluster.profile == testing::Profile::norikv && expected && expiring_.count(*expected) > 0;
}

// Whether a server was killed between the read of a missing key and the write, which may restore an expired value.
bool Histories::may_come_back(const ObservedOperation& operation) const {
  const ObservedRequest* const write = operation.latest_write();
  const ObservedRequest* const look = write == nullptr ? nullptr : operation.read_before(write->sent);
  return look != nullptr && !expiring_.empty() &&
         std::ranges::any_of(kills_, [&](std::uint64_t kill) { return look->sent < kill && kill < operation.end; });
}

// Returns the first access whose completion makes the history non-linearizable: the place to start debugging.
std::size_t Histories::first_violation(const std::vector<Access>& history) {
  std::vector<std::size_t> order;
  for (std::size_t i = 0; i < history.size(); ++i) {
    if (history[i].end != Access::never) order.push_back(i);
  }
  std::ranges::sort(order, {}, [&](std::size_t i) { return history[i].end; });
  for (const std::size_t last : order) {
    const std::uint64_t now = history[last].end;
    std::vector<Access> past;
    for (Access access : history) {
      const bool open = access.end > now;
      const bool reads = access.kind == Access::Kind::get || access.kind == Access::Kind::mismatch;
      if (access.begin > now || (open && reads)) continue;
      if (open) access.end = Access::never;
      if (open || access.expires > now) access.expires = Access::never;
      past.push_back(access);
    }
    if (check_register(std::move(past)) == Linearizability::no) return last;
  }
  return 0;
}

void Histories::check(Trace& trace) {
  for (const ObservedOperation* operation : operations_) tell(*operation);
  for (auto& [key, history] : histories_) {
    if (!expiring_.empty()) tell_kills(history);
    Linearizability result = check_register(history.told);
    if (result == Linearizability::undecided && check_register(history.known) == Linearizability::yes)
      result = Linearizability::yes;
    if (result == Linearizability::undecided)
      throw Violation{Violation::Kind::guarantee, "undecided", "the history of key " + key + " is too large"};
    for (std::size_t i = 0; result == Linearizability::no && i < history.told.size(); ++i) {
      const Access& access = history.told[i];
      const auto place = [](std::uint64_t of) { return of == Access::never ? "never" : std::to_string(of); };
      trace("key {}: {}: {} {} over {}, from {} to {}, expires {}", key, history.operations[i], name_of(access.kind),
            access.value, access.expected, access.begin, place(access.end), place(access.expires));
    }
    if (result == Linearizability::no)
      throw Violation{Violation::Kind::guarantee, "linearizable",
                      "no order of the operations on key " + key + " explains what users saw up to " +
                          history.operations[first_violation(history.told)]};
  }
}

}  // namespace norikv::simulation
