#include "core/cluster/streams.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/cluster/outages.hpp"
#include "core/grpc_status.hpp"
#include "core/server_assumptions.hpp"
#include "util/text.hpp"

namespace norikv::core {
namespace {

// A pause of the loop shows only as a late timer, so the timers are short once a stream is silent.
constexpr Duration silence_step = std::chrono::milliseconds{200};
// The first view follows the first answer closely, unless a proxy passes requests and holds streams back.
constexpr Duration longest_wait_for_view = std::chrono::milliseconds{250};

}  // namespace

void Streams::add(std::size_t node, std::string address, TimePoint now) {
  if (node >= streams_.size()) streams_.resize(node + 1);
  streams_[node] = Stream{std::move(address), WatchOp{env_.options.connection}};
  if (started_) execute(node, streams_[node]->op.start(now));
}

void Streams::remove(std::size_t node) {
  if (!has(node)) return;
  cancel(node);
  env_.timers.cancel(streams_[node]->silence_timer);
  publish(node, ConnectionState::lost, "the node was removed");
  streams_[node].reset();
}

void Streams::start(TimePoint now) {
  started_ = true;
  reopen(now);
}

void Streams::reopen(TimePoint now) {
  if (!started_ || closed_) return;
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    if (has(node) && !streams_[node]->awaits_token) execute(node, streams_[node]->op.start(now));
  }
}

void Streams::close() {
  closed_ = true;
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    if (!has(node)) continue;
    cancel(node);
    env_.timers.cancel(streams_[node]->silence_timer);
  }
}

void Streams::execute(std::size_t node, const WatchOp::Step& step, const std::string& detail) {
  if (step.open) {
    cancel(node);
    due_.push_back(node);
  }
  TimerId& timer = streams_[node]->timer;
  env_.timers.cancel(timer);
  if (step.wake_at) {
    streams_[node]->due = *step.wake_at;
    timer = env_.timers.schedule(*step.wake_at, {TimerKind::watch, node});
  }
  if (step.new_state) publish(node, *step.new_state, detail, step.retry_in);
}

void Streams::cancel(std::size_t node) {
  Stream& stream = *streams_[node];
  env_.timers.cancel(stream.timer);
  stream.awaits_token = false;
  std::erase(due_, node);
  if (stream.id) env_.out.actions.emplace_back(CancelWatch{*std::exchange(stream.id, std::nullopt)});
}

// --- opening ---

Streams::Due Streams::take_due() {
  const std::size_t node = due_.front();
  due_.erase(due_.begin());
  return {node, streams_[node]->refused_token};
}

void Streams::open(std::size_t node, Metadata metadata, std::uint64_t token) {
  Stream& stream = *streams_[node];
  if (std::exchange(stream.opened_before, true)) env_.counters.cluster.stream_reconnects.add();
  stream.token = token;
  stream.id = WatchId{next_id_++};
  env_.out.actions.emplace_back(StartWatch{*stream.id, stream.address, std::move(metadata)});
}

void Streams::await_token(std::size_t node) {
  streams_[node]->awaits_token = true;
  env_.timers.cancel(streams_[node]->timer);  // this time does not count as silence of the node
}

bool Streams::awaits_token() const {
  return std::ranges::any_of(streams_, [](const std::optional<Stream>& each) { return each && each->awaits_token; });
}

void Streams::on_token(TimePoint now) {
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    if (has(node) && streams_[node]->awaits_token) execute(node, streams_[node]->op.open_again(now));
  }
}

std::vector<std::size_t> Streams::on_no_token(const std::string& why, TimePoint now) {
  std::vector<std::size_t> nodes;
  for (std::size_t node = 0; node < streams_.size(); ++node) {
    if (!has(node) || !std::exchange(streams_[node]->awaits_token, false)) continue;
    back_off(node, why, now);
    nodes.push_back(node);
  }
  return nodes;
}

// --- open streams ---

std::optional<std::size_t> Streams::node_of(WatchId id) const {
  const auto found = std::ranges::find_if(streams_, [id](const auto& each) { return each && each->id == id; });
  return found == streams_.end() ? std::nullopt : std::optional{static_cast<std::size_t>(found - streams_.begin())};
}

void Streams::on_view(std::size_t node, TimePoint now) {
  if (!has(node)) return;
  streams_[node]->incident = Incident::none;
  streams_[node]->error.clear();
  streams_[node]->last_view = now;
  streams_[node]->first_view_due.reset();
  execute(node, streams_[node]->op.on_view(now));
}

void Streams::on_answer(std::size_t node, NodeHealth health, TimePoint now) {
  if (!has(node)) return;
  Stream& stream = *streams_[node];
  stream.answered = now;
  if (is(node, ConnectionState::silent)) return count_silence_from(node, now, now);
  if (health == NodeHealth::down) end_backoff(node, now);
  const bool is_opening = is(node, ConnectionState::connecting) || health == NodeHealth::down;
  if (health != NodeHealth::up && is_opening && !stream.last_view) stream.first_view_due = now + longest_wait_for_view;
}

bool Streams::is_overdue(std::size_t node, TimePoint now) const {
  if (!is(node, ConnectionState::connected) && !is(node, ConnectionState::silent)) return false;
  const Stream& stream = *streams_[node];
  return now - std::max(stream.last_view.value_or(TimePoint{}), stream.answered) > server::view_interval * 7 / 5;
}

std::optional<Streams::Report> Streams::on_timer(std::size_t node, NodeHealth health, TimePoint now) {
  Stream& stream = *streams_[node];
  const bool has_paused = now - stream.due > Outages::shortest_pause;
  const WatchOp::Step step = stream.op.on_timer(now, env_.random.unit());
  execute(node, step);
  if (health == NodeHealth::down) return std::nullopt;
  const Duration silence = env_.options.connection.silence;
  // The first replacement gets nine tenths of `silence` to answer. The default pause before it then delays nothing.
  if (step.open && !step.new_state && stream.op.silences() == 1)
    count_silence_from(node, std::max(stream.silent_since, now - silence - silence / 10), now);
  if (step.new_state != ConnectionState::silent) return std::nullopt;
  count_silence_from(node, has_paused ? now : std::max(stream.answered, now - silence), now);
  return Report{NodeHealth::suspect, "silence of " + stream.address};
}

void Streams::count_silence_from(std::size_t node, TimePoint since, TimePoint now) {
  if (closed_) return;
  Stream& stream = *streams_[node];
  stream.silent_since = since;
  if (env_.timers.pending(stream.silence_timer)) return;
  stream.silence_due = std::min(now + silence_step, since + 2 * env_.options.connection.silence);
  stream.silence_timer = env_.timers.schedule(stream.silence_due, {TimerKind::silence, node});
}

std::optional<Streams::Report> Streams::on_silence_timer(std::size_t node, TimePoint now) {
  if (!is(node, ConnectionState::silent)) return std::nullopt;
  const Stream& stream = *streams_[node];
  const Duration late = now - stream.silence_due;
  const Duration paused = late > Outages::shortest_pause ? late : Duration{0};
  const Duration not_counted = paused + (stream.awaits_token ? silence_step : Duration{0});
  const TimePoint since = std::min(stream.silent_since + not_counted, now);
  if (now - since < 2 * env_.options.connection.silence) {
    count_silence_from(node, since, now);
    return std::nullopt;
  }
  if (stream.op.silences() == 0) return std::nullopt;  // `on_timer` counts again when it replaces the stream
  return Report{NodeHealth::down, "long silence of " + stream.address};
}

std::optional<Streams::Report> Streams::on_end(std::size_t node, const StreamEnd& end, NodeHealth health,
                                               TimePoint now) {
  Stream& stream = *streams_[node];
  stream.id.reset();
  stream.first_view_due.reset();
  stream.incident = end.incident;
  stream.error = end.message.empty() ? "status " + std::to_string(end.status) : util::one_line(end.message);
  if (stream.op.state() == ConnectionState::connected || stream.op.state() == ConnectionState::silent)
    publish(node, ConnectionState::lost, stream.error);
  if (end.status == grpc_status::unauthenticated) stream.refused_token = stream.token;
  const bool has_answered = stream.answered > std::exchange(stream.ended, now);

  // Any other status comes from the node or its proxy, which may well accept requests.
  const bool unreachable = end.status == grpc_status::unavailable || end.status == grpc_status::deadline_exceeded ||
                           end.status == grpc_status::cancelled;
  if (!unreachable) return Report{NodeHealth::up, stream.address + " refuses its topology stream: " + stream.error};
  // A node may answer requests behind a proxy that lets no stream through.
  const bool again = stream.op.failures() > 0;
  if (health == NodeHealth::down || (again && has_answered)) return std::nullopt;
  return Report{again ? NodeHealth::down : NodeHealth::suspect,
                "topology stream of " + stream.address + " ended: " + stream.error};
}

void Streams::back_off(std::size_t node, const std::string& why, TimePoint now) {
  execute(node, streams_[node]->op.on_end(now, env_.random.unit()), why);
}

Outage Streams::present_failure(std::size_t node) const {
  if (!has(node)) return {};
  if (is(node, ConnectionState::silent)) return {"its topology stream is silent"};
  return {streams_[node]->error, streams_[node]->incident};
}

// --- events ---

void Streams::publish(std::size_t node, ConnectionState state, const std::string& detail,
                      std::optional<Duration> retry_in) {
  env_.out.deliveries.emplace_back(
      ConnectionEvent{EventKind::change, streams_[node]->address, state, detail, retry_in});
}

std::vector<ConnectionEvent> Streams::states() const {
  std::vector<ConnectionEvent> events;
  for (const std::optional<Stream>& stream : streams_) {
    if (stream) events.push_back({EventKind::replay, stream->address, stream->op.state(), {}, std::nullopt});
  }
  return events;
}

}  // namespace norikv::core
