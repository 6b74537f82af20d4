#include "core/cluster/topology.hpp"

#include <algorithm>
#include <utility>

#include "core/grpc_status.hpp"
#include "util/text.hpp"

namespace norikv::core {
namespace {

constexpr std::size_t max_reason = 1000;  // of many nodes the first ones tell enough

// What is said about a stream by a node that is there, or by somebody in front of it: it may well take requests.
bool refuses_stream(int status) {
  return status != grpc_status::unavailable && status != grpc_status::deadline_exceeded &&
         status != grpc_status::cancelled;
}

}  // namespace

Topology::Topology(Environment& environment, TokenCache& tokens)
    : env_(environment),
      tokens_(tokens),
      cluster_(environment.options.nodes, environment.options.total_shards, environment.options.address_translator),
      streams_(cluster_.slot_count()) {
  if (!env_.options.connection.watch_topology) return;
  for (std::optional<Stream>& stream : streams_) stream.emplace(env_.options.connection);
}

void Topology::start(TimePoint now) {
  started_ = true;
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    if (streams_[node]) follow(node, streams_[node]->op.start(now), {}, now);
  }
}

void Topology::close() {
  closed_ = true;
  for (std::optional<Stream>& stream : streams_) {
    if (!stream) continue;
    env_.timers.cancel(stream->timer);
    env_.timers.cancel(stream->view_timer);
    stream->awaits_token = false;
    if (stream->id) env_.out.actions.emplace_back(CancelWatch{*stream->id});
  }
}

void Topology::reopen_streams(TimePoint now) {
  if (!started_ || closed_) return;
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    std::optional<Stream>& stream = streams_[node];
    // One that waits after a failure is tried too: its cause may be gone.
    if (stream && !stream->awaits_token) follow(node, stream->op.start(now), {}, now);
  }
}

void Topology::set_nodes(const std::vector<std::string>& addresses, TimePoint now) {
  if (!closed_) apply(cluster_.set_nodes(addresses, now), now);
}

// --- streams ---

void Topology::on_view(WatchId id, wire::LeaderView view, TimePoint now) {
  const auto found = nodes_.find(id);
  if (found == nodes_.end() || closed_) return;
  const std::size_t node = found->second;
  // A stream to a node that was removed, and may be back with a new one.
  if (!streams_[node] || streams_[node]->id != id) return;
  env_.counters.views.add();
  take_news_of(node, cluster_.on_view(node, std::move(view), now), now);
  if (!streams_[node]) return;
  tokens_.on_accepted(streams_[node]->token);
  follow(node, streams_[node]->op.on_view(now), {}, now);
}

void Topology::take_news_of(std::size_t node, const ClusterState::Change& change, TimePoint now) {
  if (change.shard_out_of_range) {
    warn_of_shard_count(node, *change.shard_out_of_range,
                        "the server has more shards: operations go to the wrong shards");
  }
  if (change.shard_not_listed) {
    warn_of_shard_count(node, *change.shard_not_listed,
                        "the server seems to have fewer shards, "
                        "and writes that meet in one of them are not kept apart");
  }
  if (change.empty()) cluster_.publish(change);  // the same state, but fresh
  apply(change, now);
  if (!streams_[node]) return;
  // Never in this turn: time has to pass first.
  TimerId& timer = streams_[node]->view_timer;
  env_.timers.cancel(timer);
  if (cluster_.amid_view(node)) timer = env_.timers.schedule(now + Duration{1}, {TimerKind::view, node});
}

void Topology::warn_of_shard_count(std::size_t node, std::uint32_t shard, std::string_view what) {
  env_.counters.shard_count_mismatches.add();
  WarningEvent event;
  event.kind = WarningKind::shard_count_mismatch;
  event.node = cluster_.address(node);
  event.shard = shard;
  event.message = "ClientOptions::total_shards is " + std::to_string(env_.options.total_shards) +
                  ", which is not the number of " + event.node + ", seen at shard " + std::to_string(shard) + ": ";
  event.message += what;
  env_.out.deliveries.emplace_back(std::move(event));
}

void Topology::on_stream_end(const StreamEnd& end, TimePoint now) {
  const auto found = nodes_.find(end.id);
  if (found == nodes_.end()) return;
  const std::size_t node = found->second;
  nodes_.erase(found);
  // A node that was removed, and may be back with a new stream.
  if (!streams_[node] || streams_[node]->id != end.id) return;
  Stream& stream = *streams_[node];
  stream.id.reset();
  if (closed_) return;
  std::string message = end.message;
  tokens_.redact(message);
  const std::string detail = message.empty() ? "status " + std::to_string(end.status) : util::one_line(message);
  stream.trouble = detail;
  if (stream.op.state() == ConnectionState::connected || stream.op.state() == ConnectionState::silent)
    tell(node, ConnectionState::lost, detail);
  if (end.status == grpc_status::unauthenticated) {
    stream.refused_token = stream.token;
    tokens_.on_refused(stream.token, now, env_.random.unit());
  }
  const WatchOp::Step step = stream.op.on_end(now, env_.random.unit());
  const std::string& address = cluster_.address(node);
  if (refuses_stream(end.status)) {
    // No answer for the breaker: whether requests are answered is for a request to show.
    apply(cluster_.on_health(node, NodeHealth::up, address + " refuses its topology stream: " + detail), now);
  } else {
    const bool again = stream.op.failures() > 1;
    // A node may answer requests behind a proxy that lets no stream through.
    const bool answers = stream.answered > stream.ended;
    if (cluster_.health(node) != NodeHealth::down && !(again && answers)) {
      const NodeHealth health = again ? NodeHealth::down : NodeHealth::suspect;
      apply(cluster_.on_health(node, health, "topology stream of " + address + " ended: " + detail), now);
    }
  }
  stream.ended = now;
  follow(node, step, detail, now);
}

void Topology::on_stream_timer(std::size_t node, TimePoint now) {
  follow(node, streams_[node]->op.on_timer(now, env_.random.unit()), {}, now);
}

void Topology::follow(std::size_t node, const WatchOp::Step& step, const std::string& detail, TimePoint now) {
  Stream& stream = *streams_[node];
  env_.timers.cancel(stream.timer);
  if (step.wake_at) stream.timer = env_.timers.schedule(*step.wake_at, {TimerKind::watch, node});
  if (step.open) open(node, stream, now);
  if (!step.news) return;
  tell(node, *step.news, detail, step.retry_in);
  if (*step.news == ConnectionState::silent)
    apply(cluster_.on_health(node, NodeHealth::suspect, "silence of " + cluster_.address(node)), now);
}

void Topology::open(std::size_t node, Stream& stream, TimePoint now) {
  // What the old one still says, its end included, counts no more.
  if (stream.id) env_.out.actions.emplace_back(CancelWatch{*std::exchange(stream.id, std::nullopt)});
  StartWatch start{WatchId{next_stream_}, cluster_.address(node)};
  if (tokens_.enabled()) {
    const TokenCache::Usable* const token = tokens_.use(now, stream.refused_token);
    stream.awaits_token = token == nullptr;
    if (stream.awaits_token) return env_.timers.cancel(stream.timer);  // it is not the node that is silent
    stream.token = token->generation;
    start.metadata.emplace_back(tokens_.metadata_key(), token->value);
  }
  ++next_stream_;
  if (std::exchange(stream.opened_before, true)) env_.counters.stream_reconnects.add();
  cluster_.on_stream_opened(node, now);
  env_.timers.cancel(stream.view_timer);  // what the old one was telling is over
  nodes_.emplace(start.id, node);
  stream.id = start.id;
  env_.out.actions.emplace_back(std::move(start));
}

bool Topology::awaits_token() const {
  return std::ranges::any_of(streams_, [](const std::optional<Stream>& each) { return each && each->awaits_token; });
}

void Topology::on_token(TimePoint now) {
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    std::optional<Stream>& stream = streams_[node];
    if (stream && std::exchange(stream->awaits_token, false)) follow(node, stream->op.open_again(now), {}, now);
  }
}

void Topology::on_no_token(const std::string& why, TimePoint now) {
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    std::optional<Stream>& stream = streams_[node];
    if (stream && std::exchange(stream->awaits_token, false))
      follow(node, stream->op.on_end(now, env_.random.unit()), why, now);
  }
}

void Topology::mark_nodes(std::vector<bool>& marks) const {
  for (const auto& [id, node] : nodes_) marks[node] = true;
}

void Topology::tell(std::size_t node, ConnectionState state, const std::string& detail,
                    std::optional<Duration> retry_in) {
  env_.out.deliveries.emplace_back(ConnectionEvent{EventKind::change, cluster_.address(node), state, detail, retry_in});
}

std::vector<ConnectionEvent> Topology::connection_states() const {
  std::vector<ConnectionEvent> events;
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    if (!streams_[node]) continue;
    events.push_back({EventKind::replay, cluster_.address(node), streams_[node]->op.state(), {}, std::nullopt});
  }
  return events;
}

std::string Topology::troubles() const {
  std::string all;
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    const std::optional<Stream>& stream = streams_[node];
    if (!stream || stream->trouble.empty() || cluster_.health(node) == NodeHealth::up) continue;
    all += "; " + cluster_.address(node) + ": " + stream->trouble;
    if (all.size() > max_reason) return all + " ...";
  }
  return all;
}

// --- answers to requests ---

void Topology::on_answer(std::size_t node, TimePoint now) {
  if (streams_[node]) streams_[node]->answered = now;
  if (cluster_.health(node) == NodeHealth::up) return;  // nearly always: no text for nothing
  apply(cluster_.on_health(node, NodeHealth::up, "answer of " + cluster_.address(node)), now);
}

void Topology::forget_leader(std::uint32_t shard, std::size_t node, std::string_view why, TimePoint asked,
                             TimePoint now) {
  std::string cause{why};
  cause += " " + cluster_.address(node);
  apply(cluster_.on_refusal(shard, node, std::move(cause), asked, now), now);
}

// --- changes ---

void Topology::apply(const ClusterState::Change& change, TimePoint now) {
  if (change.empty()) return;
  if (!news_) news_.emplace();
  const auto append = [](auto& all, const auto& more) { all.insert(all.end(), more.begin(), more.end()); };
  for (const LeaderChange& leader : change.leaders) news_->shards.push_back(leader.shard);
  append(news_->shards, change.confirmed);
  append(news_->added, change.added);
  append(news_->removed, change.removed);
  news_->nodes_changed = news_->nodes_changed || !change.nodes.empty();

  const std::shared_ptr<const ClusterView> before = cluster_.snapshot();
  cluster_.publish(change);
  if (cluster_.snapshot()->generation == before->generation) return;  // nothing that users are told of
  TopologyEvent event;
  event.before = before;
  event.after = cluster_.snapshot();
  event.cause = change.cause;
  const auto addresses = [this](const std::vector<std::size_t>& nodes) {
    std::vector<std::string> found;
    found.reserve(nodes.size());
    for (const std::size_t node : nodes) found.push_back(cluster_.address(node));
    return found;
  };
  event.nodes_changed = addresses(change.nodes);
  event.nodes_added = addresses(change.added);
  event.nodes_removed = addresses(change.removed);
  event.leaders_changed = change.leaders;
  env_.counters.leader_changes.add(change.leaders.size());
  env_.out.deliveries.emplace_back(std::move(event));
  if (!change.added.empty() || !change.removed.empty()) env_.out.actions.emplace_back(Retain{cluster_.addresses()});
  streams_.resize(cluster_.slot_count());
  for (const std::size_t node : change.removed) remove_node(node);
  for (const std::size_t node : change.added) add_node(node, now);
}

void Topology::add_node(std::size_t node, TimePoint now) {
  if (closed_ || !env_.options.connection.watch_topology) return;
  streams_[node].emplace(env_.options.connection);
  if (started_) follow(node, streams_[node]->op.start(now), {}, now);
}

void Topology::remove_node(std::size_t node) {
  std::optional<Stream>& stream = streams_[node];
  if (!stream) return;
  env_.timers.cancel(stream->timer);
  env_.timers.cancel(stream->view_timer);
  if (stream->id) env_.out.actions.emplace_back(CancelWatch{*stream->id});
  tell(node, ConnectionState::lost, "the node was removed");
  stream.reset();
}

}  // namespace norikv::core
