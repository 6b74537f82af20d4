#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "flow/flow.hpp"
#include "norikv.pb.h"
#include "support/driver.hpp"
#include "support/session_script.hpp"
#include "util/earlier.hpp"
#include "util/make_error.hpp"

// Flow control and a session in virtual time, with one node behind one link. A key is a number, and belongs to the
// shard `number % total_shards`.
namespace norikv::flow_test {

using namespace std::chrono_literals;

struct Seen {
  wire::Method method{};
  std::string key, value;
  std::uint32_t shard = 0;
};
/// How the server treats a request, once the link has carried it.
struct Service {
  std::optional<Duration> takes = 1ms;  ///< None: it is never answered.
  std::optional<core::Reply> reply{};   ///< Replaces the success.
  bool applies = true;                  ///< Of a write.
};
using Outcome = std::shared_ptr<std::optional<BulkResult>>;

inline ClientOptions one_node(std::uint32_t shards = 4) {
  ClientOptions options = test::nodes(1);
  options.total_shards = shards;
  options.writes.in_flight_per_shard = WriteOptions{}.in_flight_per_shard;
  return options;
}

class World : private test::Driver::Host {
 public:
  explicit World(ClientOptions given = one_node()) : options(std::move(given)) { session.start(now); }
  virtual ~World() = default;

  const ClientOptions options;
  TimePoint now{1h};
  core::Session session{options, 1};
  flow::Admission admission{options.limits, session.leader_table(), 1};
  flow::Flow flow{options, session, admission, [this] { return now; }, [this](const auto&) { return traffic(); }};

  std::function<Service(const Seen&)> serve = [](const Seen&) { return Service{}; };
  std::function<std::size_t(const std::string& key)> value_size = [](const std::string&) { return 10; };
  double bytes_per_second = 1e12;
  bool orders_by_key = true;
  Duration tick{0};  ///< The least time between two turns.
  std::map<std::string, std::string> stored;
  test::OwnKeyServer own_keys;
  std::size_t requests = 0, max_in_flight = 0;
  Duration slowest_request{}, longest_turn{};

  [[nodiscard]] Duration elapsed() const { return now - TimePoint{1h}; }

  /// A bulk call whose source yields the keys 0 to `count` - 1, each with `value_size` bytes.
  flow::BulkOrder order(core::Effect effect, std::uint64_t count) {
    flow::BulkOrder order;
    order.id = next_id_++;
    order.effect = effect;
    order.timeout = options.timeout;
    order.next = [this, effect, count, next = std::uint64_t{0}]() mutable -> Result<std::optional<KeyValue>> {
      if (next == count) return std::nullopt;
      const std::string key = std::to_string(next++);
      return KeyValue{key, std::string(effect == core::Effect::write ? value_size(key) : 0, 'v')};
    };
    order.check = [this](const KeyValue& entry) -> Result<std::uint32_t> {
      if (entry.second == "invalid") return tl::make_unexpected(util::make_error(ErrorCode::invalid_argument, {}));
      return shard_of(entry.first);
    };
    order.encode = [this, effect](const KeyValue& entry, std::uint64_t) { return request(effect, entry, true); };
    if (effect == core::Effect::read) order.found = found_.emplace_back(count).data();
    return order;
  }
  flow::BulkOrder order(std::vector<KeyValue> entries) {
    flow::BulkOrder listed = order(core::Effect::write, 0);
    listed.next = {};
    listed.entries = std::move(entries);
    return listed;
  }
  Outcome start(flow::BulkOrder order) {
    auto outcome = std::make_shared<std::optional<BulkResult>>();
    order.callback = [outcome](BulkResult result) { *outcome = std::move(result); };
    static_cast<void>(admission.try_admit_bulk(order.effect, order.admitted_bytes));
    flow.bulks().add(std::move(order), now);
    return outcome;
  }
  BulkResult finish(const Outcome& outcome) {
    run_until([&] { return outcome->has_value(); });
    return **outcome;
  }
  BulkResult run(flow::BulkOrder order) { return finish(start(std::move(order))); }

  /// A single operation. `done` gets its error, or null.
  void submit(core::Effect effect, const KeyValue& entry, Duration timeout, std::function<void(const Error*)> done) {
    const auto tell = [done = std::move(done)](const auto& result) { done(result ? nullptr : &result.error()); };
    submit(request(effect, entry, false), timeout,
           effect == core::Effect::read ? core::Callback{GetCallback{tell}} : PutCallback{tell});
  }

  /// A write that depends on what its first read finds.
  void submit(core::Conditional conditional, const std::function<void(const Error&)>& on_error = {}) {
    core::Request single = request(core::Effect::write, {conditional.key, "value"}, false);
    single.conditional = std::move(conditional);
    const auto tell = [on_error](const auto& result) {
      if (!result && on_error) on_error(result.error());
    };
    core::Callback callback = single.is_update() ? core::Callback{UpdateCallback{tell}} : PutCallback{tell};
    submit(std::move(single), options.timeout, std::move(callback));
  }

  /// The node sends a view every second, which lists shard 0.
  void send_views() { next_view_ = now; }

  void run_until(const std::function<bool()>& done) {
    for (turn(); !done(); turn()) {
      std::optional<TimePoint> next = util::earlier(driver_.next_deadline(), next_view_);
      if (!events_.empty()) next = util::earlier(next, events_.begin()->first);
      if (driver_.is_due()) next = now + 10us;
      if (!next || elapsed() > 2h) FAIL("the client waits for ever");
      now = std::max(now + tick, *next);
    }
  }
  void run_for(Duration time) {
    const TimePoint end = now + time;
    events_.emplace(end, [] {});
    run_until([&] { return now >= end; });
  }

 private:
  [[nodiscard]] std::uint32_t shard_of(const std::string& key) const {
    return static_cast<std::uint32_t>(std::stoull(key) % options.total_shards.value_or(session.total_shards()));
  }
  core::Request request(core::Effect effect, const KeyValue& entry, bool repeatable) {
    const bool writes = effect == core::Effect::write;
    core::Request request;
    request.id = core::OpId{next_id_++};
    request.method = writes ? wire::Method::put : wire::Method::get;
    request.shard = shard_of(entry.first);
    request.key = std::stoull(entry.first);
    request.ordered_by_key = orders_by_key;
    request.may_apply_twice = writes && repeatable;
    request.ticket.bytes = entry.first.size() + entry.second.size();
    request.payload = std::make_shared<const std::string>(
        writes ? wire::encode(wire::PutRequest{entry.first, entry.second, 0, {}, {}}) : wire::encode_get(entry.first));
    return request;
  }
  void submit(core::Request single, Duration timeout, core::Callback callback) {
    single.submitted = now;
    single.deadline = now + timeout;
    if (!flow.submitter().admit(single)) FAIL("the client is full");
    flow.submitter().submit(std::move(single), std::move(callback), now);
  }

  void turn() {
    const TimePoint began = now;
    while (!events_.empty() && events_.begin()->first <= now) events_.extract(events_.begin()).mapped()();
    if (stream_ && next_view_ && *next_view_ <= now) {
      driver_.post([this] { session.on_view(*stream_, test::view_of(0, ++epoch_, {0}), now); });
      next_view_ = now + 1s;
    }
    driver_.turn();
    longest_turn = std::max(longest_turn, now - began);
  }

  // test::Driver::Host
  std::span<core::Action> take_actions() override { return session.take_actions(); }
  void execute(core::Action& action) override {
    if (auto* const call = std::get_if<core::Call>(&action)) send(*call);
    if (auto* const cancel = std::get_if<core::CancelCall>(&action)) end(cancel->id, test::called_off());
    if (auto* const watch = std::get_if<core::StartWatch>(&action)) stream_ = watch->id;
  }
  void deliver(core::Delivery& delivery) override { driver_.deliver(delivery); }
  void on_overdue(core::CallId id) override {
    const std::optional<TimePoint> later = session.postpone_timeout(id, now);
    if (later)
      driver_.time_out_at(id, *later);
    else
      end(id, test::timed_out());
  }

  void send(const core::Call& call) {
    if (std::optional<core::Reply> own = own_keys.answer(call))
      return driver_.post([this, reply = std::move(*own)]() mutable { session.on_reply(std::move(reply), now); });
    v1::PutRequest message;  // a get has its key in the same field
    (void)message.ParseFromString(*call.payload);
    const Seen seen{call.method, message.key(), message.value(), shard_of(message.key())};
    const bool writes = call.method == wire::Method::put;
    const std::size_t bytes = writes ? seen.value.size() : value_size(seen.key);
    carried_ += static_cast<double>(bytes);
    const std::chrono::duration<double> transfer{static_cast<double>(bytes) / bytes_per_second};
    link_free_ = std::max(link_free_, now) + std::chrono::duration_cast<Duration>(transfer);
    ++requests;
    in_flight_.emplace(call.id, now);
    max_in_flight = std::max(max_in_flight, in_flight_.size());
    driver_.time_out_at(call.id, call.deadline);

    const Service service = serve(seen);
    if (writes && service.applies) stored[seen.key] = seen.value;
    if (!service.takes) return;
    events_.emplace(link_free_ + *service.takes, [this, id = call.id, reply = service.reply, writes, bytes] {
      end(id, reply ? *reply : writes ? test::written(1, 1) : test::found(std::string(bytes, 'v')));
    });
  }
  void end(core::CallId id, core::Reply reply) {
    const auto call = in_flight_.extract(id);
    if (call.empty()) return;
    slowest_request = std::max(slowest_request, now - call.mapped());
    reply.id = id;
    driver_.forget_deadline(id);
    driver_.post([this, reply = std::move(reply)]() mutable { session.on_reply(std::move(reply), now); });
  }
  [[nodiscard]] core::LinkTraffic traffic() const {
    const std::chrono::duration<double> backlog = std::max(link_free_, now) - now;
    return {.received = static_cast<std::uint64_t>(std::max(carried_ - backlog.count() * bytes_per_second, 0.0))};
  }

  test::Driver driver_{*this, options, session, &flow, [this] { return now; }};
  std::multimap<TimePoint, std::function<void()>> events_;
  std::map<core::CallId, TimePoint> in_flight_;
  std::vector<std::vector<Result<std::optional<Entry>>>> found_;
  std::optional<core::WatchId> stream_;
  std::optional<TimePoint> next_view_;
  TimePoint link_free_{};
  double carried_ = 0;
  std::uint64_t next_id_ = 1, epoch_ = 0;
};

/// Stores values under rising indices, as NoriKV 0.1.0 does.
struct Store {
  explicit Store(World& world) {
    world.serve = [this](const Seen& seen) {
      if (seen.method == wire::Method::put) {
        ++index;
        if (!loses(seen.key)) entries[seen.key] = test::found(seen.value, index);
        return Service{round_trip() + 100ms, test::written(index)};
      }
      return Service{round_trip(), entries.contains(seen.key) ? entries[seen.key] : test::missing()};
    };
  }

  std::function<Duration()> round_trip = [] { return Duration{2ms}; };
  std::function<bool(const std::string&)> loses = [](const std::string&) { return false; };
  std::map<std::string, core::Reply> entries;
  std::uint64_t index = 0;
};

/// A server whose shards each complete `rate` requests a second, after a commit of 150 ms.
inline auto at_rate(World& world, int rate) {
  return [&world, rate, free = std::map<std::uint32_t, TimePoint>{}](const Seen& seen) mutable {
    TimePoint& done = free[seen.shard] = std::max(free[seen.shard], world.now) + Duration{1s} / rate;
    return Service{done - world.now + 150ms};
  };
}

}  // namespace norikv::flow_test
