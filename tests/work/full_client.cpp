#include "work/full_client.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <norikv/routing.hpp>

#include "norikv.pb.h"
#include "support/session_script.hpp"
#include "util/own_keys.hpp"
#include "work/counter.hpp"

namespace norikv::work_test {
namespace {

using namespace std::chrono_literals;
using core::Effect;

/// The limits keep the proportions of the defaults.
ClientOptions options_for(std::size_t size, bool fails_fast) {
  ClientOptions options{.nodes = {test::address_of(0)}};
  options.fail_fast = fails_fast;
  options.limits.operations = options.limits.queued_per_node = size;
  options.limits.in_flight_per_node = size / 4;
  options.tokens.source = [](TokenReason, const TokenReply&) {};  // `deliver` answers in its place.
  return options;
}

std::string key_of(std::size_t number) { return "key" + std::to_string(number); }

}  // namespace

FullClient::FullClient(std::size_t size, bool fails_fast) : size_(size), options_(options_for(size, fails_fast)) {
  session_.start(now_);
  for (std::size_t number = 0; session_.shard_knowledge().is_count_unknown(); ++number) {
    submit(Effect::read, key_of(number));
    run_for(100ms);
  }
  for (std::uint32_t shard = 0; shard < shards_; ++shard) open_.insert(shard);
  run_for(2s);
}

// --- loads ---

void FullClient::start_gets() {
  state_ = State::frozen;
  for (std::size_t number = 0; number < size_; ++number) submit(Effect::read, key_of(number));
}

void FullClient::start_puts() {
  state_ = State::frozen;
  for (std::size_t number = 0; number < size_; ++number) submit(Effect::write, key_of(number));
}

void FullClient::start_bulk_calls() {
  constexpr std::size_t entries = 2;
  state_ = State::frozen;
  for (std::size_t call = 0; call < size_; ++call) {
    flow::BulkOrder order;
    order.id = next_id_++;
    order.effect = call % 2 == 0 ? Effect::read : Effect::write;
    order.timeout = options_.timeout;
    for (std::size_t entry = 0; entry < entries; ++entry)
      order.entries.emplace_back(key_of(call * entries + entry), "");
    order.check = [this](const KeyValue& entry) -> Result<std::uint32_t> {
      return jump_hash(key_hash(entry.first), session_.total_shards());
    };
    order.encode = [this, effect = order.effect](const KeyValue& entry, std::uint64_t) {
      return request_for(effect, entry.first);
    };
    if (order.effect == Effect::read) order.found = found_.emplace_back(entries).data();
    order.callback = [this, id = order.id](const BulkResult&) { pending_.erase(id); };
    REQUIRE(admission_.try_admit_bulk(order.effect, order.admitted_bytes));
    pending_.insert(order.id);
    flow_.bulks().add(std::move(order), now_);
  }
}

void FullClient::start_watches() {
  for (std::size_t number = 0; number < size_; ++number)
    watches_.push_back(
        poller_.try_subscribe(key_of(number), key_hash(key_of(number)), 1s, watch::Start::at_random, now_).value());
  run_for(1s);
  state_ = State::frozen;
  run_for(1s);  // The next polls start.
}

// --- events ---

void FullClient::break_connection() {
  state_ = State::dead;
  end_connection();
  driver_.post([this] {
    session_.on_outage(test::address_of(0), {"refused", core::Incident::connection_refused}, now_);
  });
}

void FullClient::restart() {
  state_ = State::answers;
  open_ = {0};
  end_connection();
}

void FullClient::restart_with_more_shards() {
  shards_ *= 2;
  restart();
}

void FullClient::thaw() {
  state_ = State::answers;
  for (auto& [id, call] : std::exchange(held_, {})) receive(std::move(call));
}

/// A scope cancels its newest member first.
void FullClient::end_scope() {
  const std::vector<std::uint64_t> ids{pending_.rbegin(), pending_.rend()};
  for (const std::uint64_t id : ids) flow_.cancel(id, now_);
  for (; !watches_.empty(); watches_.pop_back()) poller_.unsubscribe(watches_.back());
}

void FullClient::close() { flow_.close(0s, now_); }

void FullClient::replace_node() {
  session_.set_nodes({test::address_of(1)}, now_);
  thaw();
}

void FullClient::refuse_token() {
  refused_token_ = "Bearer " + std::to_string(tokens_);
  thaw();
}

// --- the user's side ---

core::Request FullClient::request_for(Effect effect, const std::string& key) {
  const bool writes = effect == Effect::write;
  core::Request request;
  request.id = core::OpId{next_id_++};
  request.method = writes ? wire::Method::put : wire::Method::get;
  request.key = key_hash(key);
  request.shard = jump_hash(request.key, session_.total_shards());
  request.submitted = now_;
  request.deadline = now_ + options_.timeout;
  request.payload = std::make_shared<const std::string>(writes ? wire::encode(wire::PutRequest{key, "", 0, {}, {}})
                                                               : wire::encode_get(key));
  return request;
}

void FullClient::submit(Effect effect, const std::string& key) {
  core::Request request = request_for(effect, key);
  REQUIRE(flow_.submitter().admit(request));
  const auto id = std::to_underlying(request.id);
  const auto on_result = [this, id](const auto&) { pending_.erase(id); };
  pending_.insert(id);
  flow_.submitter().submit(std::move(request),
                           effect == Effect::read ? core::Callback{GetCallback{on_result}} : PutCallback{on_result},
                           now_);
}

core::OpId FullClient::poll(const std::string& key, GetCallback callback) {
  core::Request request = request_for(Effect::read, key);
  request.origin = core::Request::Origin::background;
  const core::OpId id = request.id;
  session_.submit(std::move(request), std::move(callback), now_);
  return id;
}

void FullClient::test(Duration, TimePoint) {
  poll(std::string{core::key_of_shard_0}, [this](Result<std::optional<Entry>> result) {
    poller_.on_test_result(result ? std::nullopt : std::optional{result.error()}, now_);
  });
}

bool FullClient::awaits_listing(std::uint64_t hash) const { return session_.shard_knowledge().awaits_listing(hash, 1); }

std::optional<Error> FullClient::failure_of(const watch::Poller::Key& key) const {
  return session_.present_failure(polls_.at(&key), now_);
}

void FullClient::deliver(core::Delivery& delivery) {
  if (const auto* const ask = std::get_if<core::AskToken>(&delivery))
    session_.on_token(ask->ask.id, Token{std::to_string(++tokens_)}, now_);
  driver_.deliver(delivery);
}

void FullClient::turn() {
  if (now_ >= next_view_) send_view();
  const std::uint64_t before = work_so_far();
  driver_.turn();
  if (!session_.is_closing()) start_polls();
  longest_turn_ = std::max(longest_turn_, work_so_far() - before);
}

void FullClient::start_polls() {
  while (watch::Poller::Key* const key = poller_.try_start(watch::poll_limit(options_.limits, 0), now_)) {
    const core::OpId id = poll(key->name(), [this, key](Result<std::optional<Entry>> result) {
      poller_.on_result(*key, std::move(result), now_);
    });
    polls_[key] = id;
    if (key->has_been_read()) session_.end_at_outage(id);
  }
  static_cast<void>(poller_.take_notices());
  driver_.execute_actions();
}

void FullClient::run_for(Duration time) {
  const TimePoint end = now_ + time;
  for (turn(); now_ < end; turn()) {
    std::optional<TimePoint> next = driver_.is_due() ? now_ : driver_.next_deadline();
    if (!session_.is_closing())
      next = util::earlier(next, poller_.next_deadline(watch::poll_limit(options_.limits, 0)));
    now_ = std::max(now_ + 100us, std::min({next.value_or(end), next_view_, end}));
  }
}

// --- the server's side ---

void FullClient::execute(core::Action& action) {
  if (auto* const call = std::get_if<core::Call>(&action)) {
    driver_.time_out_at(call->id, call->deadline);
    receive(std::move(*call));
  } else if (const auto* const cancel = std::get_if<core::CancelCall>(&action)) {
    if (held_.erase(cancel->id) > 0) reply(cancel->id, test::called_off());
  } else if (const auto* const watch = std::get_if<core::StartWatch>(&action)) {
    stream_ = watch->id;
    if (state_ == State::dead) end_connection();
  }
}

void FullClient::on_overdue(core::CallId id) {
  if (const std::optional<TimePoint> later = session_.postpone_timeout(id, now_))
    return driver_.time_out_at(id, *later);
  held_.erase(id);
  reply(id, test::timed_out());
}

void FullClient::receive(core::Call call) {
  if (state_ == State::dead) return reply(call.id, test::not_sent());
  if (state_ == State::frozen) return static_cast<void>(held_.emplace(call.id, std::move(call)));
  if (call.metadata.back().second == refused_token_) return reply(call.id, test::status(16));
  v1::PutRequest message;  // A get has its key in the same field.
  static_cast<void>(message.ParseFromString(*call.payload));
  open_.insert(jump_hash(key_hash(message.key()), shards_));
  const bool is_lock = message.key() == util::lock_key;
  if (call.method == wire::Method::put) {
    if (is_lock) lock_ = message.value();
    return reply(call.id, test::written(indices_[message.key()] = ++last_index_));
  }
  const auto index = indices_.find(message.key());
  reply(call.id, index == indices_.end() ? test::missing() : test::found(is_lock ? lock_ : "", index->second));
}

void FullClient::reply(core::CallId id, core::Reply reply) {
  reply.id = id;
  driver_.forget_deadline(id);
  driver_.post([this, reply = std::move(reply)]() mutable { session_.on_reply(std::move(reply), now_); });
}

void FullClient::end_connection() {
  if (const std::optional<core::WatchId> id = std::exchange(stream_, std::nullopt))
    driver_.post([this, id] { session_.on_stream_end({*id, 14, "connection reset"}, now_); });
  for (const auto& [id, call] : std::exchange(held_, {})) reply(id, test::lost());
}

void FullClient::send_view() {
  next_view_ = now_ + 1s;
  if (!stream_ || state_ != State::answers) return;
  driver_.post([this, id = *stream_] {
    session_.on_view(id, test::view_of(0, ++epoch_, {open_.begin(), open_.end()}), now_);
  });
}

}  // namespace norikv::work_test
