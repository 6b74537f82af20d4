#include "simulation/host.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

std::string list_of(const core::Metadata& metadata) {
  std::string text;
  for (const auto& [key, value] : metadata) text += " " + key + "=" + value;
  return text;
}

std::string brought_by(const AttemptRecord& answered) {
  if (!answered.succeeded() || !answered.version) return "";
  return (answered.is_write() ? "" : simulation::text_of(answered.value) + " ") + "version " +
         std::to_string(answered.version->term) + ":" + std::to_string(answered.version->index);
}

}  // namespace

Host::Host(const Scenario& scenario, std::size_t index, Agenda& agenda, Trace& trace, Servers& servers,
           const Mutation* mutation)
    : scenario_(scenario),
      index_(index),
      agenda_(agenda),
      trace_(trace),
      guarantees_(scenario, agenda, index),
      policy_(scenario, agenda, index),
      mutant_(mutation != nullptr && mutation->from_url == scenario.from_url ? mutation : nullptr, scenario, policy_,
              session_),
      session_(mutant_.options(), scenario.seed * 31 + index),
      admission_(mutant_.options().limits, session_.leader_table(), scenario.options.nodes.size()),
      network_(scenario, index, agenda, trace, servers, *this),
      servers_(servers),
      source_dice_(scenario.seed, 400 + index) {}

void Host::start() {
  loop_.post([this] { session_.start(agenda_.now()); });
}

// -- The loop --------------------------------------------------------------------------------------------------------

void Host::on_reply(core::Reply reply) {
  driver_.forget_deadline(reply.id);
  loop_.post([this, reply = std::move(reply)]() mutable {
    guarantees_.answered(reply);
    const OperationRecord* const operation = judges_policy_ ? policy_.replied(reply) : nullptr;
    trace_("client {}: call {} is answered: status {} {}{}{}{}", index_, number(reply.id), reply.status, reply.message,
           list_of(reply.metadata), reply.sent == core::Sent::unknown ? "" : " (not carried out)",
           operation == nullptr ? "" : brought_by(operation->last_answered()));
    mutant_.receive(reply, operation);
    session_.on_reply(std::move(reply), agenda_.now());
  });
}

void Host::on_view(core::WatchId id, wire::View view) {
  loop_.post([this, id, view = std::move(view)] {
    if (streams_with_view_.insert(id).second) guarantees_.connection_changed();
    wire::LeaderView told = view;
    mutant_.change(told);
    if (session_.closed() || !judges_policy_) return session_.on_view(id, std::move(told), agenda_.now());
    const std::shared_ptr<const ClusterView> before = session_.cluster();
    session_.on_view(id, std::move(told), agenda_.now());
    if (replaced_.count(id) != 0) {
      if (session_.cluster() != before) policy_.fail("incarnation", "a cancelled stream changed the cluster view");
      return;
    }
    if (find_node(*before, streams_.at(id)) == nullptr) return;  // it was removed meanwhile
    policy_.stream_speaks(id);
    if (outages_.contains(streams_.at(id))) return policy_.view_ignored(streams_.at(id));
    policy_.view_shown(streams_.at(id), !std::exchange(spoken_[id], true), view, *before, *session_.cluster());
  });
}

void Host::on_stream_end(core::StreamEnd end) {
  loop_.post([this, end = std::move(end)] {
    guarantees_.connection_changed();
    // The status of a cancelled stream is ignored.
    if (judges_policy_ && end.status == 16 && replaced_.count(end.id) == 0) policy_.stream_refused(end.id);
    if (!spoken_[end.id] && replaced_.count(end.id) == 0) policy_.stream_ends_without_view(end);
    if (streams_with_view_.contains(end.id) && replaced_.count(end.id) == 0) policy_.stream_lost(streams_.at(end.id));
    session_.on_stream_end(end, agenda_.now());
  });
}

void Host::on_outage(std::size_t node, std::optional<core::Outage> outage) {
  loop_.post([this, node, outage = std::move(outage)] {
    if (find_node(*session_.cluster(), node) == nullptr) return;  // a transport says nothing about a removed node
    awaiting_attempt_.erase(node);
    if (outage) {
      outages_.insert(node);
      session_.on_outage(address_of_node(node), *outage, agenda_.now());
    } else {
      outages_.erase(node);
      session_.on_outage_end(address_of_node(node), agenda_.now());
    }
  });
}

void Host::on_reconnect(std::size_t node, bool starts_over) {
  const bool has_paused = paused_outages_.contains(node);
  if (starts_over || !awaiting_attempt_.contains(node)) paused_outages_.erase(node);
  if (starts_over && !has_paused)
    guarantees_.fail("fail-fast", "the client doubts an outage without a pause of its loop");
  if (starts_over) awaiting_attempt_.insert(node);
  network_.reconnect(node, starts_over);
}

void Host::check_outages(bool has_paused) {
  const ClusterView& view = *session_.cluster();
  std::erase_if(outages_, [&](std::size_t node) { return find_node(view, node) == nullptr; });
  if (has_paused) paused_outages_ = outages_;
  const auto has_outage = [this](std::size_t node) { return outages_.contains(node); };
  const bool awaits_attempt = std::ranges::any_of(awaiting_attempt_, has_outage);
  guarantees_.set_all_nodes_down(outages_.size() == view.nodes.size(),
                                 awaits_attempt || std::ranges::any_of(paused_outages_, has_outage));
  guarantees_.set_awaits_attempt(awaits_attempt);
  for (const std::size_t node : outages_) {
    if (find_node(view, node)->health != NodeHealth::down)
      guarantees_.fail("health", address_of_node(node) + " has an outage, and is not shown as down");
  }
}

// An input from the loop's thread runs immediately, unless it would overtake queued inputs.
void Host::enter(Step input) {
  if (driver_.in_turn()) return apply(input);
  if (loop_.is_paused() || driver_.has_inputs()) return loop_.post(std::move(input));
  apply(input);
  driver_.execute_actions();
  if (flow_ && flow_->needs_stall_clock()) session_.start_stall_clock(agenda_.now());
  loop_.schedule();
}

// Actions are checked after each input, while the cluster view that caused them is known, and executed later.
void Host::apply(const Step& input) {
  const std::shared_ptr<const ClusterView> before = session_.cluster();
  const std::size_t delivered = session_.deliveries().size();
  const bool has_paused = loop_.time_since_turn() > core::Outages::shortest_pause &&
                          session_.next_deadline().value_or(TimePoint::max()) < agenda_.now();
  if (has_paused) guarantees_.loop_resumed(agenda_.now() - loop_.time_since_turn());
  input();
  for (std::size_t i = delivered; i < session_.deliveries().size(); ++i) {
    if (const auto* request = std::get_if<core::AskToken>(&session_.deliveries()[i]))
      policy_.source_needed(request->ask);
  }
  check_actions(*before);
  check_outages(has_paused);
  if (judges_policy_) policy_.believes(*before, *session_.cluster());
  if (trace_.on()) trace_beliefs(*before, *session_.cluster());
}

void Host::check_actions(const ClusterView& before) {
  const std::span<core::Action> taken = session_.take_actions();
  Mutation::Actions actions{std::make_move_iterator(taken.begin()), std::make_move_iterator(taken.end())};
  mutant_.change(actions);
  for (core::Action& action : actions) {
    check(action, before);
    checked_.push_back(std::move(action));
  }
}

void Host::check(core::Action& action, const ClusterView& before) {
  if (auto* call = std::get_if<core::Call>(&action)) {
    mutant_.send(*call);
    const std::size_t node = node_of(call->address);
    const ObservedOperation* const owner = guarantees_.sent(*call, node);
    OperationRecord* const operation = owner == nullptr ? nullptr : &policy_.operation(owner->number);
    if (judges_policy_) policy_.started(*call, operation, node, before, *session_.cluster(), session_.cluster_state());
  }
  if (!judges_policy_) return;
  if (const auto* watch = std::get_if<core::StartWatch>(&action)) {
    policy_.watches(node_of(watch->address), *session_.cluster());
    policy_.stream_opens(*watch);
  }
  if (const auto* retain = std::get_if<core::Retain>(&action)) policy_.retains(retain->addresses, *session_.cluster());
  if (const auto* given_up = std::get_if<core::CancelCall>(&action)) policy_.given_up(given_up->id);
  if (const auto* replaced = std::get_if<core::CancelWatch>(&action)) replaced_.insert(replaced->id);
}

void Host::trace_beliefs(const ClusterView& before, const ClusterView& after) {
  for (std::uint32_t shard = 0; shard < std::min(before.shards.size(), after.shards.size()); ++shard) {
    const ShardView& is = after.shards[shard];
    if (is.leader == before.shards[shard].leader && is.source == before.shards[shard].source) continue;
    trace_("client {}: believes that node {} leads shard {} ({})", index_, believed_leader(after, shard), shard,
           to_string(is.source));
  }
}

void Host::block_loop(Duration time) {
  trace_("client {}: its loop is blocked", index_);
  guarantees_.loop_blocked(time);
  loop_.pause(time);
}

void Host::before_timers() { policy_.timers_run(session_.cluster_state()); }

void Host::on_idle() {
  guarantees_.loop_idle();
  policy_.loop_idle(session_.cluster_state());
}

std::size_t Host::node_of(const std::string& address) const {
  const std::optional<std::size_t> node = node_of_address(address);
  if (!node || *node >= scenario_.cluster.nodes) policy_.fail("address", "a request goes to " + address);
  return *node;
}

std::span<core::Action> Host::take_actions() {
  if (caught_) throw std::move(*caught_);
  if (flow_) check_actions(*session_.cluster());  // the flow starts work between the inputs too
  return taken_ = std::exchange(checked_, {});
}

void Host::execute(core::Action& action) {
  if (auto* call = std::get_if<core::Call>(&action)) {
    const std::size_t node = node_of(call->address);
    if (trace_.on()) {
      const std::optional<std::uint64_t> operation = traced_in(call->metadata);
      trace_("client {}: call {} to node {}: {} {}", index_, number(call->id), node, wire::path(call->method),
             operation ? "for operation " + std::to_string(*operation) : "as a probe");
    }
    mutant_.transmit(*call);
    if (flow_) {
      driver_.time_out_at(call->id, call->deadline);
      call->deadline = call->server_deadline();
    }
    network_.start(std::move(*call), node, guarantees_.server_record_of(call->id));
  } else if (auto* watch = std::get_if<core::StartWatch>(&action)) {
    const std::size_t node = node_of(watch->address);
    streams_[watch->id] = node;
    network_.watch(watch->id, node, token_in(watch->metadata));
  } else if (auto* retain = std::get_if<core::Retain>(&action)) {
    admission_.set_nodes(retain->addresses.size());
    network_.retain(retain->addresses);
  } else if (auto* reconnect = std::get_if<core::Reconnect>(&action)) {
    on_reconnect(node_of(reconnect->address), reconnect->starts_over);
  } else if (auto* given_up = std::get_if<core::CancelCall>(&action)) {
    network_.cancel(given_up->id);
  } else if (auto* ended = std::get_if<core::CancelWatch>(&action)) {
    network_.cancel(ended->id);
  }
}

void Host::deliver(core::Delivery& delivery) {
  if (flow_) check_actions(*session_.cluster());
  mutant_.deliver(delivery);
  if (auto* decide = std::get_if<core::Decide>(&delivery)) {
    run_update(*decide);
  } else if (auto* event = std::get_if<TopologyEvent>(&delivery)) {
    guarantees_.topology(*event);
    policy_.topology(*event);
  } else if (auto* warning = std::get_if<WarningEvent>(&delivery)) {
    guarantees_.warning(*warning);
    if (judges_policy_) policy_.warning(*warning);
  } else if (const auto* observation = std::get_if<core::Observation>(&delivery)) {
    observe(*observation);
  } else if (const auto* request = std::get_if<core::AskToken>(&delivery)) {
    ask_source(*request);
  } else {
    const auto* const completion = std::get_if<core::Completion>(&delivery);
    if (completion != nullptr && flow_) report_group(*completion);
    if (completion != nullptr && !flow_ && completion->ticket) admission_.release(*completion->ticket);
    driver_.deliver(delivery);
  }
  if (caught_) throw std::move(*caught_);
}

void Host::observe(core::Observation observation) {
  // A group has the id of its first member. If that member starts over, the id is used again after the group's end.
  std::uint64_t& id = std::visit([](auto& event) -> std::uint64_t& { return event.operation; }, observation);
  if (scenario_.options.writes.combine && id != 0) {
    std::uint64_t& ends = observed_ends_[id];
    id += ends << 32;
    if (std::holds_alternative<OperationEnd>(observation)) ++ends;
  }
  try {
    std::visit(story_, observation);
  } catch (const std::logic_error& problem) {
    guarantees_.fail("observations", problem.what());
  }
}

void Host::run_update(core::Decide& decide) {
  if (session_.undecided(decide.operation) == nullptr) return;
  if (flow_) return run_update_in_flow(decide);
  Result<Change> change = decide.update(decide.found);
  if (caught_) return;                                                // `deliver` rethrows it
  core::Ticket* const ticket = session_.undecided(decide.operation);  // the function may have cancelled it
  if (ticket != nullptr && change->value()) admission_.grow(*ticket, change->value()->size());
  const std::string key = decide.wants_idempotency_key ? new_idempotency_key() : "";
  apply([&] { session_.on_decided(std::move(decide), std::move(change), key, agenda_.now()); });
}

std::string Host::new_idempotency_key() {
  return "client " + std::to_string(index_) + " key " + std::to_string(++keys_drawn_);
}

void Host::ask_source(const core::AskToken& request) {
  const core::AskId id = request.ask.id;
  if (!session_.awaits(id)) return;
  trace_("client {}: its token source is asked: {}", index_, to_string(request.ask.reason));
  const TokenBehaviour& tokens = scenario_.tokens;
  if (source_misbehaves_ && source_dice_.chance(tokens.silent)) return;
  const Duration latency =
      source_dice_.up_to(source_misbehaves_ ? tokens.latency : std::min<Duration>(tokens.latency, 50ms));
  agenda_.after(latency, [this, id] {
    loop_.post([this, id, answer = some_token()] {
      trace_("client {}: its token source {}", index_, answer ? "gives " + answer->text : "fails: " + answer.error());
      policy_.source_answers(id, answer);
      SourceAnswer told{id, answer};
      mutant_.change(told);
      session_.on_token(told.id, std::move(told.token), agenda_.now());
    });
  });
}

tl::expected<Token, std::string> Host::some_token() {
  const TokenBehaviour& tokens = scenario_.tokens;
  if (source_misbehaves_ && source_dice_.chance(tokens.fails)) return tl::unexpected<std::string>("no token today");
  Token token = servers_.authority().issue(tokens.lifetime);
  if (!source_misbehaves_ || !source_dice_.chance(tokens.useless)) return token;
  const std::uint64_t kind = source_dice_.below(3);
  if (kind == 0) token.text.clear();
  if (kind == 1) token.text.insert(1, "\n");
  if (kind == 2) token.expires = agenda_.now();
  return token;
}

// -- The end ---------------------------------------------------------------------------------------------------------

void Host::check_released() {
  for (const Called& called : called_) {
    if (called.times == 0) guarantees_.fail("callback-missing", called.what + " was never called back");
  }
  if (network_.open() > 0) guarantees_.fail("left-open", "calls or streams are left after the close");
  const core::Session::Held held = session_.held();
  const auto nothing = [this](std::size_t left, const char* what) {
    if (left > 0) policy_.fail("left-behind", std::to_string(left) + " " + what + " are left after the close");
  };
  if (!session_.closed()) policy_.fail("left-behind", "the close does not complete");
  if (flow_ && (flow_->busy() || !flow_->submitter().combiner().empty()))
    policy_.fail("left-behind", "the flow holds something after the close");
  nothing(held.operations, "operations");
  nothing(held.calls, "calls");
  nothing(held.searches, "searches");
  nothing(held.timers, "timers");
  nothing(held.queued, "operations in queues of nodes");
  nothing(admission_.operations(), "admitted operations");
  nothing(admission_.bytes(), "admitted bytes");
  check_observations();
  if (judges_policy_) policy_.at_end();
}

void Host::check_observations() const {
  if (scenario_.options.observer && (story_.open() > 0 || story_.ended() < guarantees_.senders().size()))
    guarantees_.fail("observations", "the observer has not seen the end of every operation");
  for (const auto& node : session_.node_counters()) {
    if (node->in_flight.value() != 0 || node->abandoned.value() != 0 || node->queued.value() != 0)
      guarantees_.fail("observations", "the counters of a node show requests after the close");
    if (node->failures.value() > node->attempts.value())
      guarantees_.fail("observations", "a node has more failures than attempts");
  }
}

}  // namespace norikv::simulation
