#include "simulation/servers.hpp"

#include <algorithm>
#include <utility>

#include <norikv/routing.hpp>

#include "wire/vectors.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

// Translates an SDK name of a consistency level to the server's name.
std::optional<std::string> from_sdk_level(const std::string& text) {
  if (text == "lease" || text == "linearizable") return "strong";
  if (text == "stale_ok") return "eventual";
  return std::nullopt;
}

struct Scripted {
  int status = 0;
  const char* text = "";
  const char* pushback = nullptr;
};

// Injected statuses, unrelated to the request. A write that gets one is not applied.
constexpr Scripted scripted[] = {
    {3, "No such thing"},
    {6, "Already there"},
    {7, "You may not"},
    {8, "Too busy"},
    {8, "Too busy", "120"},
    {8, "Too busy", "-1"},
    {8, "Too busy", "soon"},
    {9, "No leader of this"},
    {10, "Aborted"},
    {11, "Message too large"},
    {12, ""},
    {13, "Get failed: whatever"},
    {13, "Put failed: Io"},
    {13, "Failed to check current version: Timeout"},
    {14, "Shutting down"},
    {14, "Overloaded", "200"},
    {15, "Lost"},
    {16, "Who are you?"},
    {17, "What is this?"},
    {2, "Unknown"},
    {1, "Timeout expired"},
    {4, "Deadline"},
    {9, "Not leader"},
};

testing::ClusterConfig with_vectors(const Scenario& scenario) {
  testing::ClusterConfig config = scenario.cluster;
  config.vectors = testing::VectorService::working;
  if (scenario.dialects.sdk_levels) config.shapes.consistency_names = testing::ConsistencyNames::sdk;
  return config;
}

testing::ModelConfig with_ports(const Scenario& scenario) {
  testing::ModelConfig config{scenario.cluster, {}};
  for (std::size_t node = 0; node < scenario.cluster.nodes; ++node)
    config.ports.push_back(static_cast<std::uint16_t>(first_port + node));
  return config;
}

}  // namespace

Servers::Servers(const Scenario& scenario, Agenda& agenda, Trace& trace)
    : scenario_(scenario),
      agenda_(agenda),
      trace_(trace),
      dice_(scenario.seed, 2),
      token_dice_(scenario.seed, 7),
      authority_(agenda),
      nodes_(scenario.cluster.nodes),
      model_(testing::make_model(with_ports(scenario), agenda.now())),
      openings_(scenario.cluster, *model_),
      drops_from_(agenda.now() + scenario.faults.drops_after),
      vectors_(with_vectors(scenario), agenda.now()) {
  const std::string index = wire::encode(wire::CreateIndexRequest{vectors_name, {.dimensions = 1}});
  for (testing::NodeIndex node = 0; node < nodes_.size(); ++node)
    static_cast<void>(ask_vectors(vectors_, {node, node, agenda.now()}, wire::Method::vector_create_index, index));
}

// -- Requests --------------------------------------------------------------------------------------------------------

void Servers::arrive(std::size_t node, Shared server_call) {
  // A request takes its time in the queue even if its client gives it up meanwhile.
  TimePoint& busy_until = nodes_[node].busy_until;
  busy_until = std::max(busy_until, agenda_.now()) + service_time_;
  Duration pause = busy_until - agenda_.now();
  // Shorter than `lane_settle`: the client cannot keep writes in order with a slower server.
  if (misbehave(scenario_.faults.slow_answer))
    pause += dice_.up_to(scenario_.options.writes.spacing > Duration{0} ? 3ms : 120ms);
  if (pause == Duration{0}) return serve(node, server_call);
  agenda_.after(pause, [this, node, server_call, process = nodes_[node].process] {
    if (nodes_[node].running && nodes_[node].process == process) serve(node, server_call);
  });
}

void Servers::serve(std::size_t node, const Shared& server_call) {
  if (nodes_[node].frozen) return nodes_[node].held.push_back(server_call);
  // Abandoned before the server started it.
  if (server_call->client_gone) return;
  if (std::optional<std::string> refusal = refusal_of(server_call->token))
    return reply(server_call, 16, std::move(*refusal));
  if (refuse_by_script(server_call)) return;
  std::optional<ServerRequest> request = decode_request(server_call->method, server_call->bytes);
  if (!request) return reply(server_call, 13, "the request does not parse");
  if (server_call->record) server_call->record->served = agenda_.now();
  if (wire::is_vector(server_call->method)) return serve_vector(node, server_call);
  if (server_call->method == wire::Method::snapshot_shard) return serve_snapshot(node, server_call, request->shard);
  const auto opening = openings_.try_begin(static_cast<testing::NodeIndex>(node), request->write.key, agenda_.now());
  if (!opening) return serve_key(node, server_call, std::move(*request));
  trace_("node {} begins to open shard {}", node, opening->shard);
  if (server_call->record) {
    server_call->record->is_opening = true;
    server_call->record->opening_began = agenda_.now();
  }
  poll_opening(*opening, nodes_[node].process, server_call, *request);
}

void Servers::poll_opening(const testing::Opening& opening, std::uint64_t process, const Shared& server_call,
                           const ServerRequest& request) {
  const Node& node = nodes_[opening.node];
  const bool has_stopped = !node.running || node.process != process;
  if (has_stopped || server_call->client_gone) {
    trace_("node {} {} an opening of shard {}", opening.node, has_stopped ? "aborts" : "drops", opening.shard);
    if (server_call->record) {
      server_call->record->opening_ended = agenda_.now();
      server_call->record->is_opening_cancelled = !has_stopped;
    }
    return has_stopped ? openings_.abort(opening) : openings_.cancel(opening);
  }
  if (node.frozen || agenda_.now() < opening.ends)
    return agenda_.after(20ms, [=, this] { poll_opening(opening, process, server_call, request); });
  trace_("node {} has opened shard {}", opening.node, opening.shard);
  openings_.finish(opening, agenda_.now());
  if (server_call->record) {
    server_call->record->served = agenda_.now();
    server_call->record->is_opening = false;
    server_call->record->opening_ended = agenda_.now();
  }
  serve_key(opening.node, server_call, request);
}

void Servers::serve_key(std::size_t node, const Shared& server_call, ServerRequest request) {
  if (server_call->method == wire::Method::get) return serve_read(node, server_call, std::move(request));
  serve_write(node, server_call, std::move(request));
}

std::optional<std::string> Servers::refusal_of(const std::string& token) {
  if (!scenario_.options.tokens.source) return std::nullopt;
  if (misbehaves_ && token_dice_.chance(scenario_.tokens.refused)) authority_.revoke(token);
  if (authority_.is_good(token)) return std::nullopt;
  switch (token_dice_.below(4)) {
    case 0:
      return "";
    case 1:
      return "Not good: " + token;
    case 2:
      return "Not good: " + token.substr(0, 12);  // truncated in transit
    default:
      return std::string(token_dice_.between(170, 220), '.') + token;  // the client's error truncates it
  }
}

bool Servers::refuse_by_script(const Shared& server_call) {
  if (!misbehave(scenario_.faults.scripted)) return false;
  const Scripted& chosen = scripted[dice_.below(std::size(scripted))];
  core::Reply made;
  made.status = chosen.status;
  made.message = chosen.text;
  if (chosen.pushback != nullptr) made.metadata.emplace_back("grpc-retry-pushback-ms", chosen.pushback);
  reply(server_call, std::move(made));
  return true;
}

void Servers::serve_read(std::size_t node, const Shared& server_call, ServerRequest request) {
  if (scenario_.dialects.sdk_levels) {
    const std::optional<std::string> level = from_sdk_level(request.consistency);
    if (!level) return reply(server_call, 3, "Unknown consistency level: " + request.consistency);
    request.consistency = *level;
  }
  const auto entry =
      model_->read(static_cast<testing::NodeIndex>(node), request.write.key, request.consistency, agenda_.now());
  if (!entry) return refuse(server_call, node, entry.error());
  const std::optional<Entry> told = stale_or(request, *entry);
  if (!told && scenario_.dialects.missing_is_not_found) return reply(server_call, 5, "no such key");
  if (told) trace_("node {} finds {} with index {}", node, request.write.key, told->version.index);
  core::Reply made;
  made.body = encode_get_response(told);
  reply(server_call, std::move(made));
}

// A read that any replica may answer sometimes returns the previous value.
std::optional<Entry> Servers::stale_or(const ServerRequest& request, const std::optional<Entry>& entry) {
  Told& told = told_[request.write.key];
  const auto version = [](const std::optional<Entry>& of) { return of ? std::optional(of->version) : std::nullopt; };
  if (version(told.last) != version(entry)) told.before = std::exchange(told.last, entry);
  const bool any_replica = request.consistency == "eventual" || request.consistency == "bounded_staleness";
  return any_replica && misbehave(0.3) ? told.before : entry;
}

void Servers::serve_write(std::size_t node, const Shared& server_call, ServerRequest request) {
  request.write.fate = server_call->record;
  request.write.dropped =
      agenda_.now() >= drops_from_ &&
      scenario_.faults.dropping_shard == shard_of(request.write.key, scenario_.cluster.total_shards);
  auto started = model_->begin_write(static_cast<testing::NodeIndex>(node), std::move(request.write), agenda_.now());
  if (!started) return refuse(server_call, node, started.error());
  if (started->repeated) return finish_write(server_call, *started->repeated);
  poll_write(std::make_shared<UnderWay>(
      UnderWay{server_call, started->ticket, nodes_[node].process, misbehave(scenario_.faults.commit_timeout)}));
}

// A write takes effect when it arrives, and is answered when it is committed.
void Servers::serve_vector(std::size_t node, const Shared& server_call) {
  const TimePoint now = agenda_.now();
  const auto answer = ask_vectors(
      vectors_, {static_cast<testing::NodeIndex>(node), model_->leader(0, now), now, server_call->record.get()},
      server_call->method, server_call->bytes);
  if (!answer) return refuse(server_call, node, answer.error());
  const bool in_time = vectors_.answer_due() <= server_call->deadline;
  const TimePoint due = std::max(now, std::min(vectors_.answer_due(), server_call->deadline));
  core::Reply made;
  if (in_time) {
    made.body = *answer;
    if (writes(server_call->method) && scenario_.dialects.says_it_keeps_vectors)
      made.body->append(wire::keeps_writes_field);
  } else {
    made.status = 1;
    made.message = "Timeout expired";
  }
  agenda_.at(due, [this, node, process = nodes_[node].process, server_call, made] {
    answer_later(node, process, server_call, made);
  });
}

// Replies as soon as the node is not frozen.
void Servers::answer_later(std::size_t node, std::uint64_t process, const Shared& server_call,
                           const core::Reply& made) {
  if (!nodes_[node].running || nodes_[node].process != process) return;
  if (nodes_[node].frozen) return agenda_.after(20ms, [=, this] { answer_later(node, process, server_call, made); });
  reply(server_call, made);
}

void Servers::serve_snapshot(std::size_t node, const Shared& server_call, std::uint32_t shard) {
  const auto taken = model_->snapshot_shard(static_cast<testing::NodeIndex>(node), shard, agenda_.now());
  if (!taken) return refuse(server_call, node, taken.error());
  core::Reply made;
  made.body = encode_snapshot_response(*taken);
  reply(server_call, std::move(made));
}

// Polls a write until it is answered, abandoned by its client, or past its deadline.
void Servers::poll_write(const std::shared_ptr<UnderWay>& write) {
  const std::size_t node = write->ticket.node;
  const Shared& server_call = write->server_call;
  const TimePoint now = agenda_.now();
  if (nodes_[node].process != write->process || !nodes_[node].running || server_call->client_gone)
    return model_->abandon_write(write->ticket, now);
  TimePoint again = now + 20ms;
  if (!nodes_[node].frozen) {
    testing::WriteProgress progress = model_->poll_write(write->ticket, now);
    if (progress.answer) {
      if (!*progress.answer) return refuse(server_call, node, progress.answer->error());
      if (write->commit_times_out) return reply(server_call, 13, "Put failed: CommitTimeout { elapsed_ms: 5000 }");
      return finish_write(server_call, **progress.answer);
    }
    if (server_call->deadline <= now) {
      model_->abandon_write(write->ticket, now);
      return reply(server_call, 1, "Timeout expired");
    }
    again = std::min(progress.ask_again, std::max(server_call->deadline, now + 1us));
  }
  // Leader changes and abandoned requests are noticed within 20 ms.
  agenda_.at(std::min(again, now + 20ms), [this, write] { poll_write(write); });
}

void Servers::finish_write(const Shared& server_call, Version version) {
  trace_("a write is acknowledged with index {}", version.index);
  core::Reply made;
  made.body = server_call->method == wire::Method::put ? encode_put_response(version) : encode_remove_response(version);
  if (scenario_.dialects.says_it_keeps_writes) made.body->append(wire::keeps_writes_field);
  reply(server_call, std::move(made));
}

void Servers::refuse(const Shared& server_call, std::size_t node, const testing::Refusal& refusal) {
  core::Reply made;
  made.status = static_cast<int>(refusal.code);
  made.message = refusal.text;
  if (is_not_leader(refusal)) {
    if (scenario_.dialects.not_leader_is_precondition) {
      made.status = static_cast<int>(testing::StatusCode::failed_precondition);
      made.message = "Not leader";
    }
    std::string hint = hint_text(node, refusal);
    if (!hint.empty()) {
      made.metadata.emplace_back(scenario_.dialects.hint_key_is_vectors ? "x-norikv-leader" : refusal.hint_key,
                                 std::move(hint));
    }
  }
  reply(server_call, std::move(made));
}

std::string Servers::hint_text(std::size_t node, const testing::Refusal& refusal) {
  // A hint would claim that the write was not appended.
  if (scenario_.cluster.profile == testing::Profile::electing) return {};
  if (misbehave(scenario_.faults.hostile_hint)) {
    switch (dice_.below(6)) {
      case 0:
        return address_of_node(node);  // itself
      case 1:
        return "192.0.2.1:7447";
      case 2:
        return std::string(1024, 'x');
      case 3:
        return "node77-shard0";
      case 4:
        return {};
      default:
        return address_of_node(dice_.below(nodes_.size()));
    }
  }
  if (!scenario_.dialects.hints || refusal.leader_hint.empty()) return {};
  const bool is_id = refusal.leader_hint.find(':') == std::string::npos;  // always true for the Vector service
  if (is_id || !scenario_.dialects.hint_is_id) return refusal.leader_hint;
  for (std::size_t each = 0; each < nodes_.size(); ++each) {
    if (address_of_node(each) == refusal.leader_hint)
      return testing::replica_id(static_cast<testing::NodeIndex>(each), 0);
  }
  return {};
}

void Servers::reply(const Shared& server_call, core::Reply made) {
  if (server_call->client_gone) return;
  if (made.status == 0 && misbehave(scenario_.faults.garbage)) {
    switch (dice_.below(3)) {
      case 0:
        made.body.reset();
        break;
      case 1:
        made.body = "\xff\xff\xff";
        break;
      default:
        made.body = "\x0a\x05gar";
    }
  }
  server_call->answer(std::move(made));
}

// -- Nodes -----------------------------------------------------------------------------------------------------------

void Servers::stop(std::size_t node) {
  trace_("node {} stops", node);
  nodes_[node].running = false;
  nodes_[node].frozen = false;
  nodes_[node].held.clear();
  nodes_[node].busy_until = {};
  if (scenario_.cluster.profile == testing::Profile::norikv) kills_.push_back(agenda_.stamp());
  model_->stop(static_cast<testing::NodeIndex>(node), agenda_.now());
}

void Servers::restart(std::size_t node) {
  trace_("node {} starts again", node);
  nodes_[node].running = true;
  ++nodes_[node].process;
  model_->restart(static_cast<testing::NodeIndex>(node), agenda_.now());
  vectors_.restart(static_cast<testing::NodeIndex>(node));
}

void Servers::freeze(std::size_t node) {
  trace_("node {} freezes", node);
  nodes_[node].frozen = true;
  model_->freeze(static_cast<testing::NodeIndex>(node), agenda_.now());
}

void Servers::thaw(std::size_t node) {
  trace_("node {} thaws", node);
  nodes_[node].frozen = false;
  model_->thaw(static_cast<testing::NodeIndex>(node), agenda_.now());
  for (const Shared& server_call : std::exchange(nodes_[node].held, {})) serve(node, server_call);
}

bool Servers::move_leader(std::uint32_t shard, std::size_t node) {
  const bool moved = model_->move_leader(shard, static_cast<testing::NodeIndex>(node), agenda_.now());
  if (moved) trace_("shard {}: node {} leads now", shard, node);
  return moved;
}

// -- Views -----------------------------------------------------------------------------------------------------------

wire::View Servers::view(std::size_t node) {
  return through_wire(model_->view(static_cast<testing::NodeIndex>(node), agenda_.now()));
}

std::uint64_t Servers::view_epoch(std::size_t node) {
  return model_->view_epoch(static_cast<testing::NodeIndex>(node), agenda_.now());
}

TimePoint Servers::next_view(std::size_t node) {
  return model_->next_view(static_cast<testing::NodeIndex>(node), agenda_.now());
}

}  // namespace norikv::simulation
