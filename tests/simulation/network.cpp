#include "simulation/network.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "util/text.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;
using core::Sent;

constexpr int cancelled = 1;
constexpr int deadline_exceeded = 4;
constexpr int permission_denied = 7;
constexpr int unavailable = 14;
constexpr int unauthenticated = 16;

// How long the transports take to notice a node that answers neither the check of its connection nor a new one.
constexpr Duration unanswered_check = 2250ms;

// What a proxy answers, with the status that gRPC derives from it. HTTP status 0 is REFUSED_STREAM.
struct ProxyAnswer {
  int http_status = 0;
  int status = 0;
};
constexpr ProxyAnswer proxy_failures[] = {{0, 14},   {0, 14},  {400, 13}, {403, 7},
                                          {404, 12}, {500, 2}, {502, 14}, {504, 14}};
// Only for requests that it does not forward.
constexpr ProxyAnswer proxy_rejections[] = {{401, 16}, {413, 2}, {429, 14}};

core::Reply one_of(std::span<const ProxyAnswer> answers, Dice& dice) {
  const ProxyAnswer& answer = answers[dice.below(answers.size())];
  core::Reply reply;
  reply.status = answer.status;
  reply.http_status = answer.http_status;
  reply.message = answer.http_status == 0 ? "REFUSED_STREAM" : "HTTP " + std::to_string(answer.http_status);
  return reply;
}

}  // namespace

Network::Network(const Scenario& scenario, std::size_t client, Agenda& agenda, Trace& trace, Servers& servers,
                 NetworkSink& sink)
    : scenario_(scenario),
      client_(client),
      agenda_(agenda),
      trace_(trace),
      servers_(servers),
      sink_(sink),
      dice_(scenario.seed, 100 + client),
      links_(scenario.cluster.nodes) {}

// -- Calls -----------------------------------------------------------------------------------------------------------

void Network::start(core::Call call, std::size_t node, std::shared_ptr<ServerRecord> record) {
  const core::CallId id = call.id;
  const Faults& faults = scenario_.faults;
  Flight& flight = flights_[id];
  flight.method = call.method;
  flight.node = node;
  if (keeps_log_)
    flight.logged = &log_.emplace_back(Logged{traced_in(call.metadata), node, servers_.running(node), agenda_.now()});
  flight.server_call = std::make_shared<ServerCall>();
  ServerCall& server_call = *flight.server_call;
  server_call.method = call.method;
  server_call.bytes = *call.payload + call.suffix;
  server_call.token = token_in(call.metadata);
  server_call.deadline = call.deadline;
  server_call.record = std::move(record);
  // The deadline may expire first on either the client or the server.
  if (dice_.chance(0.3)) server_call.deadline -= dice_.up_to(2ms);
  server_call.answer = [this, id](core::Reply reply) { answered(id, std::move(reply)); };
  agenda_.at(call.deadline, [this, id] { time_out(id); });

  Link& link = links_[node];
  check_connection(node);
  if (!servers_.running(node)) {
    core::Reply refusal;
    refusal.status = unavailable;
    refusal.message = "connection refused";
    refusal.sent = Sent::not_sent;
    refusal.incident = core::Incident::connection_refused;
    return end_later(id, latency(), std::move(refusal));
  }
  if (link.cut && !link.connected)
    return end_later(id, scenario_.options.connection.connect_timeout, unavailable, "no connection", Sent::not_sent);
  if (misbehave(faults.not_sent)) return end_later(id, latency(), unavailable, "no connection", Sent::not_sent);
  link.connected = true;
  if (!scenario_.may_write && writes(call.method))
    return end_later(id, latency() + latency(), permission_denied, "only reads are allowed");
  if (misbehave(faults.refused_unprocessed))
    return end_later(id, latency(), unavailable, "GOAWAY", Sent::refused_unprocessed);
  if (misbehave(faults.broken_before)) return end_later(id, latency(), unavailable, "connection reset");
  if (misbehave(faults.vanished_before)) {
    flight.reply_vanishes = true;
    return;
  }
  if (misbehave(faults.proxy_before)) {
    core::Reply reply = dice_.chance(0.5) ? one_of(proxy_failures, dice_) : one_of(proxy_rejections, dice_);
    return end_later(id, latency(), std::move(reply));
  }
  if (misbehave(faults.proxy_after)) flight.replacement = one_of(proxy_failures, dice_);
  flight.reply_vanishes = misbehave(faults.vanished_after);
  if (misbehave(faults.broken_after)) {
    if (dice_.chance(0.5)) {
      flight.reply_breaks = true;
    } else {
      end_later(id, latency() + dice_.up_to(200ms), unavailable, "connection reset");
    }
  }
  agenda_.after(transfer(link.out, server_call.bytes.size()) + latency(),
                [this, id, node] { deliver(node, [this, id] { arrive(id); }); });
}

void Network::time_out(core::CallId id) { end(id, deadline_exceeded, "Deadline Exceeded"); }

// Traffic on a cut link waits until the link is healed.
void Network::deliver(std::size_t node, Step step) {
  if (links_[node].cut) return links_[node].waiting.push_back(std::move(step));
  if (links_[node].outage && is_reachable(node)) report_outage(node);
  step();
}

void Network::arrive(core::CallId id) {
  const auto flight = flights_.find(id);
  // Cancelled in transit: the reset follows on the same connection, so the server never starts the request.
  if (flight == flights_.end() || flight->second.server_call->client_gone) return;
  if (!servers_.running(flight->second.node)) return end(id, unavailable, "connection reset");
  trace_("client {}: call {} arrives at node {}", client_, number(id), flight->second.node);
  servers_.arrive(flight->second.node, flight->second.server_call);
}

void Network::answered(core::CallId id, core::Reply reply) {
  const auto found = flights_.find(id);
  if (found == flights_.end()) return;
  const Flight& flight = found->second;
  if (flight.reply_vanishes) return;
  if (flight.reply_breaks) return end_later(id, latency(), unavailable, "connection reset");
  if (flight.replacement) reply = *flight.replacement;
  reply.id = id;
  const Duration delay = transfer(links_[flight.node].in, reply.body ? reply.body->size() : 0) + latency();
  agenda_.after(delay, [this, id, node = flight.node, reply = std::move(reply)]() mutable {
    deliver(node, [this, id, reply = std::move(reply)]() mutable { end(id, std::move(reply)); });
  });
}

void Network::end(core::CallId id, core::Reply reply) {
  const auto found = flights_.find(id);
  if (found == flights_.end()) return;
  const std::shared_ptr<ServerCall> server_call = std::move(found->second.server_call);
  if (found->second.logged != nullptr) found->second.logged->ended = agenda_.now();
  flights_.erase(found);
  tell_server(server_call);
  reply.id = id;
  sink_.on_reply(std::move(reply));
}

void Network::end(core::CallId id, int status, std::string text, Sent sent) {
  core::Reply reply;
  reply.status = status;
  reply.message = std::move(text);
  reply.sent = sent;
  end(id, std::move(reply));
}

void Network::end_later(core::CallId id, Duration delay, core::Reply reply) {
  agenda_.after(delay, [this, id, reply = std::move(reply)]() mutable { end(id, std::move(reply)); });
}

void Network::end_later(core::CallId id, Duration delay, int status, std::string text, Sent sent) {
  agenda_.after(delay,
                [this, id, status, text = std::move(text), sent]() mutable { end(id, status, std::move(text), sent); });
}

// The server learns of the end of a call after the network latency.
void Network::tell_server(const std::shared_ptr<ServerCall>& server_call) {
  agenda_.after(latency(), [server_call] { server_call->client_gone = true; });
}

void Network::cancel(core::CallId id) {
  const auto found = flights_.find(id);
  if (found == flights_.end()) return;  // its reply is on its way to the client
  trace_("client {}: call {} is abandoned", client_, number(id));
  tell_server(found->second.server_call);
  // A reply that arrives before the cancellation completes is still delivered.
  end_later(id, dice_.chance(0.8) ? Duration{0} : dice_.up_to(5ms), cancelled, "CANCELLED");
}

bool Network::has_vanished_calls() const {
  return std::ranges::any_of(flights_, [](const auto& each) { return each.second.reply_vanishes; });
}

std::size_t Network::calls_to(std::size_t node) const {
  std::size_t count = 0;
  for (const auto& [id, flight] : flights_) count += flight.node == node ? 1 : 0;
  return count;
}

// -- Streams ---------------------------------------------------------------------------------------------------------

void Network::watch(core::WatchId id, std::size_t node, const std::string& token) {
  streams_[id].node = node;
  trace_("client {}: stream {} to node {} is opened", client_, number(id), node);
  check_connection(node);
  const auto refuse = [this, id] { end_stream(id, unavailable, "connection refused"); };
  if (!servers_.running(node)) return agenda_.after(latency(), refuse);
  if (links_[node].cut && !links_[node].connected)
    return agenda_.after(scenario_.options.connection.connect_timeout, refuse);
  if (misbehave(scenario_.faults.not_sent)) return agenda_.after(latency(), refuse);
  links_[node].connected = true;
  agenda_.after(latency(), [this, id, node, token] {
    const bool there = servers_.running(node) && !servers_.frozen(node);
    if (std::optional<std::string> refusal = there ? servers_.refusal_of(token) : std::nullopt)
      return end_stream(id, unauthenticated, std::move(*refusal));
    look(id);
  });
}

// Sends the server's view if it has changed, and schedules the next poll.
void Network::look(core::WatchId id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  Stream& stream = found->second;
  const std::size_t node = stream.node;
  if (!servers_.running(node)) return end_stream(id, unavailable, "connection reset");
  ++stream.check;
  TimePoint again = agenda_.now() + 100ms;
  if (!servers_.frozen(node)) {
    if (const std::uint64_t epoch = servers_.view_epoch(node); !stream.told || epoch != stream.epoch) {
      stream.told = true;
      stream.epoch = epoch;
      send_view(id, servers_.view(node));
    }
    again = servers_.next_view(node);
  }
  agenda_.at(again, [this, id, check = stream.check] {
    const auto still = streams_.find(id);
    if (still != streams_.end() && still->second.check == check) look(id);
  });
}

void Network::publish_views() {
  std::vector<core::WatchId> ids;
  for (const auto& [id, stream] : streams_) {
    if (stream.told) ids.push_back(id);
  }
  for (const core::WatchId id : ids) look(id);
}

void Network::send_view(core::WatchId id, wire::View view) {
  Stream& stream = streams_.at(id);
  stream.last = view;
  // A stream delivers in order.
  stream.last_arrival = std::max(agenda_.now() + latency(), stream.last_arrival);
  agenda_.at(stream.last_arrival, [this, id, node = stream.node, view = std::move(view)]() mutable {
    deliver(node, [this, id, view = std::move(view)]() mutable {
      if (streams_.count(id) != 0) sink_.on_view(id, std::move(view));
    });
  });
}

void Network::show_stale_view(std::size_t node) {
  for (auto& [id, stream] : streams_) {
    if (stream.node != node || !stream.told || stream.last.epoch == 0) continue;
    wire::View old = stream.last;
    old.epoch = dice_.below(old.epoch);
    for (wire::Shard& shard : old.shards) {
      for (wire::Replica& replica : shard.replicas) replica.leader = !replica.leader;
    }
    const wire::View last = stream.last;
    send_view(id, std::move(old));
    stream.last = last;
  }
}

void Network::end_stream(core::WatchId id, int status, std::string text) {
  if (streams_.erase(id) == 0) return;
  trace_("client {}: stream {} ends, status {} {}", client_, number(id), status, text);
  sink_.on_stream_end({id, status, std::move(text)});
}

void Network::end_stream(std::size_t node, int status) {
  std::vector<core::WatchId> ids;
  for (const auto& [id, stream] : streams_) {
    if (stream.node == node) ids.push_back(id);
  }
  for (const core::WatchId id : ids) end_stream(id, status, status == 0 ? "" : "the stream is over");
}

void Network::cancel(core::WatchId id) {
  agenda_.after(dice_.up_to(1ms), [this, id] { end_stream(id, cancelled, "CANCELLED"); });
}

// -- Outages ----------------------------------------------------------------------------------------------------------

bool Network::is_reachable(std::size_t node) const {
  return servers_.running(node) && !servers_.frozen(node) && !links_[node].cut;
}

// As a transport does, the network notices an outage and its end only when the client uses the node.
void Network::check_connection(std::size_t node) {
  Link& link = links_[node];
  if (is_reachable(node) && !link.outage) return;
  if (is_reachable(node) || !servers_.running(node))
    return agenda_.after(latency_, [this, node] { report_outage(node); });
  if (std::exchange(link.is_checked, true)) return;
  agenda_.after(link.connected ? unanswered_check : scenario_.options.connection.connect_timeout, [this, node] {
    links_[node].is_checked = false;
    report_outage(node);
  });
}

void Network::report_outage(std::size_t node) {
  std::optional<core::Outage> outage;
  if (!is_reachable(node)) outage = core::unanswered_check(address_of_node(node));
  if (!servers_.running(node)) outage = core::Outage{"connection refused", core::Incident::connection_refused};
  if (std::exchange(links_[node].outage, outage) == outage) return;
  trace_("client {}: outage of node {}: {}", client_, node, outage ? outage->message : "it ends");
  sink_.on_outage(node, std::move(outage));
}

void Network::reconnect(std::size_t node, bool starts_over) {
  // A blocked loop can learn of an outage that `retain` has forgotten since.
  if (starts_over || !links_[node].outage) links_[node].outage.emplace();
  check_connection(node);
}

void Network::retain(const std::vector<std::string>& addresses) {
  for (std::size_t node = 0; node < links_.size(); ++node) {
    if (std::ranges::count(addresses, address_of_node(node)) == 0) links_[node].outage.reset();
  }
}

// -- Links -----------------------------------------------------------------------------------------------------------

Duration Network::transfer(Direction& direction, std::size_t bytes) {
  if (scenario_.bytes_per_second == 0) return 0s;
  bytes += core::framing_bytes / 2;
  direction.bytes += bytes;
  direction.free = std::max(direction.free, agenda_.now()) + Duration{1s} * static_cast<Duration::rep>(bytes) /
                                                                 static_cast<Duration::rep>(scenario_.bytes_per_second);
  return direction.free - agenda_.now();
}

std::uint64_t Network::carried(const Direction& direction) const {
  const Duration backlog = std::max(direction.free, agenda_.now()) - agenda_.now();
  return direction.bytes -
         static_cast<std::uint64_t>(backlog * static_cast<Duration::rep>(scenario_.bytes_per_second) / 1s);
}

core::LinkTraffic Network::traffic(std::size_t node) const {
  const Link& link = links_[node];
  return {carried(link.in), carried(link.out), link.out.free > agenda_.now()};
}

void Network::set_delay(Duration latency, Duration jitter) {
  trace_("client {}: the latency is {} + {}", client_, util::to_text(latency), util::to_text(jitter));
  latency_ = latency;
  jitter_ = jitter;
}

void Network::cut(std::size_t node) {
  trace_("client {}: nothing gets through to node {}", client_, node);
  links_[node].cut = true;
}

void Network::heal(std::size_t node) {
  if (!std::exchange(links_[node].cut, false)) return;
  trace_("client {}: node {} is reached again", client_, node);
  for (Step& step : std::exchange(links_[node].waiting, {})) deliver(node, std::move(step));
}

void Network::reset(std::size_t node) {
  trace_("client {}: connections to node {} break", client_, node);
  links_[node].connected = false;
  links_[node].waiting.clear();
  links_[node].out = links_[node].in = {};
  std::vector<core::CallId> ids;
  for (const auto& [id, flight] : flights_) {
    if (flight.node == node) ids.push_back(id);
  }
  for (const core::CallId id : ids) end_later(id, dice_.up_to(1ms), unavailable, "connection reset");
  end_stream(node, unavailable);
}

}  // namespace norikv::simulation
