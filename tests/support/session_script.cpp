#include "support/session_script.hpp"

#include <algorithm>

#include <norikv/routing.hpp>

#include "core/shards/given_shards.hpp"
#include "norikv.pb.h"
#include "util/own_keys.hpp"
#include "wire/vectors.hpp"

namespace norikv::test {
namespace {

constexpr std::size_t most_nodes = 26;  // their names are letters

/// A correction requires another version than the write beside it, and its copy is the same request again.
bool corrects(const OnWire& request, const OnWire& earlier) {
  if (request.method != a_put || earlier.method != a_put || request.about != earlier.about) return false;
  v1::PutRequest put;
  v1::PutRequest earlier_put;
  if (!put.ParseFromString(*request.payload) || !earlier_put.ParseFromString(*earlier.payload)) return false;
  return earlier.corrects || put.if_match().index() > earlier_put.if_match().index();
}

/// A hash that is in this shard whenever the server has it, and otherwise in shard 0, which is always open. A request
/// for it can open only that shard, whatever the client knows about the number of shards. Each seed gives another hash.
std::uint64_t hash_of_shard(std::uint32_t shard, std::uint64_t seed) {
  // Jump hash multiplies its state by a constant and adds 1 before each jump, and a small state makes the last jump.
  const auto previous = [](std::uint64_t state) { return (state - 1) * 16'133'697'096'952'638'549ULL; };
  for (std::uint64_t last = seed >> 24U;; ++last) {
    const std::uint64_t hash = shard == 0 ? previous(last) : previous(previous(last));
    if (jump_hash(hash, core::ShardSearch::max_shards) == shard) return hash;
  }
}

}  // namespace

Answer written(std::uint64_t index, std::uint64_t term) {
  v1::PutResponse reply;
  reply.mutable_version()->set_term(term);
  reply.mutable_version()->set_index(index);
  return ok(reply.SerializeAsString());
}

Answer removed(std::uint64_t index) {
  v1::DeleteResponse reply;
  reply.set_tombstoned(true);
  reply.mutable_version()->set_index(index);
  return ok(reply.SerializeAsString());
}

Answer found(std::string value, std::uint64_t index) {
  v1::GetResponse reply;
  reply.set_value(std::move(value));
  reply.mutable_version()->set_index(index);
  return ok(reply.SerializeAsString());
}

Answer inserted(std::uint64_t index) {
  v1::VectorInsertResponse reply;
  reply.set_inserted(true);
  reply.mutable_version()->set_index(index);
  return ok(reply.SerializeAsString());
}

Answer shard_info(std::uint32_t shard) {
  v1::ShardInfo reply;
  reply.set_id(shard);
  reply.add_replicas()->set_leader(true);
  return ok(reply.SerializeAsString());
}

wire::View view_of(std::size_t node, std::uint64_t epoch, const std::vector<std::uint32_t>& leads,
                   const std::vector<std::uint32_t>& follows) {
  const std::string id = "node" + std::to_string(node);
  wire::View view{epoch, {{id, "0.0.0.0:7447", "unknown"}}, {}};
  for (const std::uint32_t shard : leads) view.shards.push_back({shard, {{id, true}}});
  for (const std::uint32_t shard : follows) view.shards.push_back({shard, {{id, false}}});
  return view;
}

// -- Users -----------------------------------------------------------------------------------------------------------

Submitted Script::submit(wire::Method method, std::uint32_t shard, const Write& write) {
  core::Request request;
  request.method = method;
  request.shard = shard;
  request.has_idempotency_key = write.idempotent || write.users_idempotency;
  request.user_idempotency_key = write.users_idempotency;
  const std::string key = std::to_string(submitted_.size() + 1);
  const std::string token = request.has_idempotency_key ? "token " + key : "";
  const auto ttl = static_cast<std::uint64_t>(write.ttl / std::chrono::milliseconds{1});
  request.payload =
      std::make_shared<const std::string>(method == a_put ? wire::encode(wire::PutRequest{key, "value", ttl, token, {}})
                                                          : wire::encode(wire::RemoveRequest{key, token, {}}));
  request.may_apply_twice = write.repeatable;
  request.may_overwrite = write.repeatable && !write.is_bulk;
  if (write.is_bulk) {
    request.origin = core::Request::Origin::bulk;
    request.can_restart = true;
    request.clock_stopped = session_.stall_clock().stopped_for_shard(shard, now_);
  }
  request.expected = write.expected;
  if (!write.ordered_as.empty()) request.key = key_hash(write.ordered_as);
  if (write.look_first) {
    request.conditional.emplace();
    request.conditional->kind = *write.look_first;
    request.conditional->key = key;
  }
  return submit(std::move(request), write.timeout, key);
}

Submitted Script::get(std::uint32_t shard, Read read) {
  core::Request request;
  request.method = a_get;
  request.shard = shard;
  request.consistency = read.consistency;
  request.consistency_text = read.text;
  request.has_internal_timeout = read.has_internal_timeout;
  const std::string key = std::to_string(submitted_.size() + 1);
  request.payload = std::make_shared<const std::string>(wire::encode_get(key));
  return submit(std::move(request), read.timeout, key);
}

Submitted Script::insert_vector(Write write) {
  core::Request request;
  request.method = an_insert;
  request.has_idempotency_key = write.idempotent || write.users_idempotency;
  request.user_idempotency_key = write.users_idempotency;
  const std::string name = std::to_string(submitted_.size() + 1);
  const float vector[] = {1};
  request.payload = std::make_shared<const std::string>(
      wire::encode(wire::InsertRequest{name, "id", vector, request.has_idempotency_key ? "token " + name : ""}));
  return submit(std::move(request), write.timeout, name);
}

Submitted Script::read_vectors(wire::Method method, Read read) {
  core::Request request;
  request.method = method;
  request.consistency = read.consistency;
  request.consistency_text = read.text;
  const std::string name = std::to_string(submitted_.size() + 1);
  const float query[] = {1};
  request.payload =
      std::make_shared<const std::string>(method == a_search ? wire::encode(wire::SearchRequest{name, query, 1, false})
                                                             : wire::encode(wire::GetVectorRequest{name, "id"}));
  return submit(std::move(request), read.timeout, name);
}

Submitted Script::administer(wire::Method method, std::uint32_t shard, Duration timeout) {
  core::Request request;
  request.method = method;
  request.shard = shard;
  request.payload = std::make_shared<const std::string>(wire::encode(wire::ShardRequest{shard, {}}));
  return submit(std::move(request), timeout, std::to_string(submitted_.size() + 1));
}

Submitted Script::update(std::uint32_t shard, std::function<Change(const std::optional<Entry>&)> function, Write write,
                         std::string locked) {
  core::Request request;
  request.method = a_put;
  request.shard = shard;
  request.has_idempotency_key = write.idempotent;
  const std::string key = std::to_string(submitted_.size() + 1);
  request.payload = std::make_shared<const std::string>();
  request.conditional.emplace();
  request.conditional->kind = core::Conditional::Kind::update;
  request.conditional->key = key;
  if (!locked.empty()) request.key = key_hash(locked);  // writes are ordered by the hash alone
  request.conditional->update = std::move(function);
  request.conditional->max_rounds = write.max_rounds;
  return submit(std::move(request), write.timeout, key);
}

// The key (for vectors, the namespace) is the operation's id, so each request identifies its operation.
Submitted Script::submit(core::Request request, Duration timeout, std::string key) {
  Submitted submitted;
  Submitted::State& state = *submitted.state_;
  state.id = request.id = core::OpId{std::stoull(key)};
  state.method = request.method;
  state.shard = request.shard;
  state.proves_leader = request.proves_leader();
  state.deadline = request.deadline = now_ + timeout;
  request.submitted = now_;
  request.trace = trace;
  if (request.key == 0) request.key = key_hash(key);
  if (options_.pin_shards) request.key = hash_of_shard(request.shard, request.key);
  // The session takes the hash of a served key as evidence of the number of shards, so it must fit the shard.
  while (jump_hash(request.key, core::first_shard_count(options_.total_shards)) != request.shard) ++request.key;
  submitted_.push_back(submitted);
  core::Callback callback = callback_of(submitted);
  if (request.is_update()) {
    callback = UpdateCallback{[state = submitted.state_](Result<Updated> result) {
      REQUIRE(++state->told == 1);
      if (result)
        state->updated = *result;
      else
        state->error = std::move(result.error());
      if (state->then) state->then();
    }};
  }
  session_.submit(std::move(request), std::move(callback), now_);
  settle();
  return submitted;
}

core::Callback Script::callback_of(const Submitted& submitted) {
  const auto tell_once = [state = submitted.state_](auto& result, auto&& keep) {
    REQUIRE(++state->told == 1);
    if (result) {
      keep(*state, *result);
    } else {
      state->error = std::move(result.error());
    }
    if (state->then) state->then();
  };
  const auto keep_version = [](auto& state, auto& value) { state.version = value.version; };
  const auto keep_nothing = [](auto&, auto&) {};
  switch (submitted.state_->method) {
    case a_put:
      return PutCallback{[=](Result<Written> result) { tell_once(result, keep_version); }};
    case a_remove:
      return RemoveCallback{[=](Result<Removed> result) { tell_once(result, keep_version); }};
    case an_insert:
      return VectorInsertedCallback{[=](Result<VectorInserted> result) { tell_once(result, keep_version); }};
    case a_search:
      return VectorSearchCallback{[=](Result<VectorMatches> result) { tell_once(result, keep_nothing); }};
    case a_vector_get:
      return VectorGetCallback{
          [=](Result<std::optional<std::vector<float>>> result) { tell_once(result, keep_nothing); }};
    case a_snapshot:
    case a_transfer:
      return ShardInfoCallback{[=](Result<ShardInfo> result) { tell_once(result, keep_nothing); }};
    default:
      return GetCallback{[=](Result<std::optional<Entry>> result) {
        tell_once(result, [](auto& state, auto& entry) { state.entry = std::move(entry); });
      }};
  }
}

Called Script::drain() {
  Called called;
  session_.drain([times = called.times_] { ++*times; });
  settle();
  return called;
}

Readiness Script::wait_ready(Need need, Duration timeout) {
  Readiness readiness;
  const auto on_result = [result = readiness.result_](Result<void> told) {
    REQUIRE(!*result);
    *result = std::move(told);
  };
  session_.wait_ready(need, now_ + timeout, on_result, now_);
  settle();
  return readiness;
}

std::size_t Script::pending() const {
  std::size_t count = 0;
  for (const Submitted& operation : submitted_) count += operation.pending() ? 1 : 0;
  return count;
}

// -- Servers ---------------------------------------------------------------------------------------------------------

OnWire Script::expect(wire::Method method, std::optional<std::size_t> node) {
  for (auto& [id, request] : on_wire_) {
    if (request.seen) continue;
    request.seen = true;
    REQUIRE(static_cast<int>(request.method) == static_cast<int>(method));
    if (node) REQUIRE(request.node == *node);
    return request;
  }
  FAIL("no request on the wire");
  return {};
}

void Script::skip_rechecks() {
  for (auto& [id, request] : on_wire_) {
    if (request.method == a_get) request.seen = true;
  }
}

bool Script::quiet() const {
  for (const auto& [id, request] : on_wire_) {
    if (!request.seen) return false;
  }
  return true;
}

void Script::answer(const OnWire& request, Answer answer) {
  REQUIRE(on_wire_.erase(request.id) == 1);
  answer.id = request.id;
  session_.on_reply(std::move(answer), now_);
  settle();
}

std::vector<OnWire> Script::unanswered() const {
  std::vector<OnWire> requests;
  for (const auto& [id, request] : on_wire_) requests.push_back(request);
  return requests;
}

void Script::show(std::size_t node, const wire::View& view) {
  REQUIRE(streaming(node));
  session_.on_view(streams_.at(node), view, now_);
  settle();
}

void Script::end_stream(std::size_t node, int code, std::string text, core::Incident incident, core::Sent sent) {
  REQUIRE(streaming(node));
  const core::WatchId id = streams_.at(node);
  streams_.erase(node);
  session_.on_stream_end({id, code, std::move(text), incident, 0, sent}, now_);
  settle();
}

void Script::end_cancelled_streams() {
  for (const core::WatchId id : std::exchange(cancelled_streams_, {})) {
    session_.on_stream_end({id, 1, "CANCELLED"}, now_);
    settle();
  }
}

// -- Tokens ----------------------------------------------------------------------------------------------------------

void Script::give_token(std::string text, std::optional<Duration> lifetime) {
  REQUIRE_FALSE(asked.empty());
  Token token{std::move(text)};
  if (lifetime) token.expires = now_ + *lifetime;
  session_.on_token(asked.back().id, std::move(token), now_);
  settle();
}

void Script::refuse_token(std::string why) {
  REQUIRE_FALSE(asked.empty());
  session_.on_token(asked.back().id, tl::unexpected(std::move(why)), now_);
  settle();
}

// -- Time ------------------------------------------------------------------------------------------------------------

void Script::reach_deadline(const OnWire& request) {
  wait(request.deadline - now_);
  if (!session_.postpone_timeout(request.id, now_)) return answer(request, timed_out());
  session_.advance_to(now_);
  settle();
}

void Script::wait(Duration time) {
  const TimePoint end = now_ + time;
  for (int turn = 0;; ++turn) {
    REQUIRE(turn < 100'000);  // a timer that never stops
    const std::optional<TimePoint> next = session_.next_deadline();
    if (!next || *next > end) break;
    now_ = std::max(now_, *next);
    session_.advance_to(now_);
    settle();
  }
  now_ = end;
  session_.advance_to(now_);
  settle();
}

void Script::oversleep(Duration time) {
  now_ += time;
  session_.advance_to(now_);
  settle();
}

// -- What comes out of the session -----------------------------------------------------------------------------------

void Script::settle() {
  if (std::exchange(settling_, true)) return;  // re-entered from a callback: the outer loop continues
  for (;;) {
    for (core::Action& action : session_.take_actions()) execute(std::move(action));
    if (!own_replies_.empty()) {
      core::Reply reply = std::move(own_replies_.front());
      own_replies_.pop_front();
      session_.on_reply(std::move(reply), now_);
      continue;
    }
    if (session_.deliveries().empty()) break;
    core::Delivery delivery = std::move(session_.deliveries().front());
    session_.deliveries().pop_front();
    if (auto* completion = std::get_if<core::Completion>(&delivery)) {
      deliver(std::move(*completion));
    } else if (auto* ready = std::get_if<core::ReadyResult>(&delivery)) {
      ready->callback(std::move(ready->result));
    } else if (auto* deferred = std::get_if<core::Deferred>(&delivery)) {
      deferred->task();
    } else if (auto* event = std::get_if<TopologyEvent>(&delivery)) {
      record(std::move(*event));
    } else if (auto* connection = std::get_if<ConnectionEvent>(&delivery)) {
      connections.push_back(std::move(*connection));
    } else if (auto* warning = std::get_if<WarningEvent>(&delivery)) {
      warnings.push_back(std::move(*warning));
    } else if (auto* request = std::get_if<core::AskToken>(&delivery)) {
      if (session_.awaits(request->ask.id)) asked.push_back(request->ask);
    } else if (auto* decide = std::get_if<core::Decide>(&delivery)) {
      if (session_.undecided(decide->operation) == nullptr) continue;
      Change change = decide->update(decide->found);
      // "token" is the idempotency key of the update's write.
      session_.on_decided(std::move(*decide), std::move(change), "token", now_);
    } else if (auto* observation = std::get_if<core::Observation>(&delivery)) {
      observations.push_back(std::move(*observation));
    }
  }
  settling_ = false;
}

// The operation that a request belongs to; none for a probe whose key belongs to no operation.
core::OpId Script::about(const core::Call& call) const {
  if (wire::is_admin(call.method)) {
    v1::ShardInfo request;
    REQUIRE(request.ParseFromString(*call.payload));
    for (const Submitted& each : submitted_) {
      if (each.pending() && each.state_->method == call.method && each.state_->shard == request.id()) return each.id();
    }
    FAIL("nobody asked about this shard");
  }
  v1::GetRequest request;  // the key, and the namespace, is the same field in all requests
  REQUIRE(request.ParseFromString(wire::encode_get_of(*call.payload)));
  const std::string& key = request.key();
  if (!key.empty() && key.find_first_not_of("0123456789") == std::string::npos) return core::OpId{std::stoull(key)};
  REQUIRE((call.method == a_get || key == util::lock_key));
  REQUIRE(shard_of(key, core::first_shard_count(options_.total_shards)) == 0);
  return core::OpId{};
}

std::string Script::level_of(const core::Call& call) {
  const auto parsed = [&](auto message) {
    REQUIRE(message.ParseFromString(*call.payload + call.suffix));
    return message.consistency();
  };
  if (call.method == a_get) return parsed(v1::GetRequest());
  if (call.method == a_search) return parsed(v1::VectorSearchRequest());
  if (call.method == a_vector_get) return parsed(v1::VectorGetRequest());
  const std::size_t mark = call.suffix.ends_with(wire::if_absent_field) ? wire::if_absent_field.size() : 0;
  if (call.suffix.size() > mark)
    REQUIRE(call.suffix.size() - mark == wire::encode_idempotency_key(std::string(32, 'f'), call.method).size());
  return {};
}

void Script::execute(core::Action action) {
  if (auto* call = std::get_if<core::Call>(&action)) {
    if (std::optional<core::Reply> reply = own_keys ? own_keys->answer(*call) : std::nullopt)
      return own_replies_.push_back(std::move(*reply));
    OnWire entry;
    entry.id = call->id;
    entry.method = call->method;
    entry.level = level_of(*call);
    entry.about = about(*call);
    if (entry.about == core::OpId{}) {
      entry.probe = true;  // a probe for a vector operation: its key belongs to no operation
    } else {
      const Submitted::State& state = *submitted_.at(static_cast<std::uint64_t>(entry.about) - 1).state_;
      entry.shard = state.shard;
      // A get that needs the leader serves as its own probe; other operations send a separate one.
      const bool of_leaders = entry.level.empty() || entry.level == "lease";
      entry.probe = call->method == a_get && (state.method != a_get || (of_leaders && !state.proves_leader));
    }
    for (const auto& [key, value] : call->metadata) {
      if (key == "authorization") entry.token = value;
    }
    entry.started = now_;
    entry.deadline = call->deadline;
    entry.metadata = call->metadata;
    entry.suffix = call->suffix;
    entry.payload = call->payload;
    while (address_of(entry.node) != call->address) REQUIRE(++entry.node < most_nodes);
    entry.corrects = std::ranges::any_of(on_wire_, [&](const auto& other) { return corrects(entry, other.second); });
    check_start(*call, entry);
    REQUIRE(on_wire_.emplace(call->id, std::move(entry)).second);
  } else if (auto* watch = std::get_if<core::StartWatch>(&action)) {
    std::size_t node = 0;
    while (address_of(node) != watch->address) REQUIRE(++node < most_nodes);
    REQUIRE(streams_.emplace(node, watch->id).second);  // one stream per node
    stream_tokens_[node] = watch->metadata.empty() ? "" : watch->metadata.front().second;
  } else if (auto* cancelled_call = std::get_if<core::CancelCall>(&action)) {
    if (std::ranges::contains(own_replies_, cancelled_call->id, &core::Reply::id)) return;
    OnWire& request = on_wire_.at(cancelled_call->id);
    REQUIRE(!std::exchange(request.cancelled, true));
    request.seen = true;  // tests need not expect a cancelled request
  } else if (const auto* const reconnect = std::get_if<core::Reconnect>(&action)) {
    ++reconnects;
    if (reconnect->starts_over) ++new_starts;
  } else if (auto* cancelled_watch = std::get_if<core::CancelWatch>(&action)) {
    const auto stream = std::find_if(streams_.begin(), streams_.end(),
                                     [&](const auto& entry) { return entry.second == cancelled_watch->id; });
    REQUIRE(stream != streams_.end());
    cancelled_streams_.push_back(stream->second);
    streams_.erase(stream);
  }
}

/// No request may start after its deadline, for an operation that has ended, or during another write of its lane.
void Script::check_start(const core::Call& call, const OnWire& request) const {
  REQUIRE(call.deadline > now_);
  if (request.about == core::OpId{}) return;
  const Submitted::State& state = *submitted_.at(static_cast<std::uint64_t>(request.about) - 1).state_;
  if (!request.probe) REQUIRE(state.told == 0);
  if (request.opens()) {
    // One assertion for all requests, because each assertion is slow.
    std::size_t openings = 0;
    for (const auto& [id, other] : on_wire_) {
      if (other.node == request.node && other.shard == request.shard && other.opens()) ++openings;
    }
    REQUIRE(openings == 0);
    return;
  }
  if (!request.probe) REQUIRE(call.deadline <= state.deadline);
  if (core::effect_of(call.method) == core::Effect::read) {
    REQUIRE(call.deadline <= now_ + options_.retry.attempt_timeout);
  } else {
    REQUIRE(call.method == state.method);
    std::uint32_t writes = 0;
    bool exclusive = wire::is_admin(call.method);
    for (const auto& [id, other] : on_wire_) {
      if (core::effect_of(other.method) == core::Effect::read || other.shard != request.shard ||
          wire::is_vector(other.method) != wire::is_vector(call.method))
        continue;
      if (other.about != request.about || !request.corrects) ++writes;
      exclusive = exclusive || wire::is_admin(other.method);
    }
    const std::uint32_t limit = exclusive ? 1 : options_.writes.in_flight_per_shard;
    REQUIRE((limit == 0 || writes < limit));
  }
}

void Script::deliver(core::Completion completion) {
  REQUIRE_FALSE(std::holds_alternative<std::monostate>(completion.callback));
  core::invoke_callback(completion.callback, std::move(completion.outcome));
}

/// Each event begins where the last one ended, as a whole and for each shard.
void Script::record(TopologyEvent event) {
  REQUIRE(event.before);
  REQUIRE(event.after);
  REQUIRE(event.after->generation == event.before->generation + 1);
  if (!topology.empty()) REQUIRE(event.before->generation == topology.back().after->generation);
  for (const LeaderChange& change : event.leaders_changed) {
    std::string& leader = leaders_[change.shard];
    REQUIRE(change.before == leader);
    REQUIRE(change.after != change.before);
    leader = change.after;
    const NodeView* now_leads = event.after->leader_of(change.shard);
    REQUIRE((now_leads == nullptr ? std::string{} : now_leads->address) == leader);
  }
  topology.push_back(std::move(event));
}

void lead(Script& script, std::uint32_t shard, std::size_t node) {
  static_cast<void>(script.get(shard));
  for (;;) {
    const auto request = script.expect(a_get);
    if (request.node == node) return script.answer(request, missing());
    script.answer(request, not_leader());
  }
}

}  // namespace norikv::test
