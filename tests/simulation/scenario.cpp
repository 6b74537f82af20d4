#include "simulation/scenario.hpp"

#include <array>
#include <cmath>
#include <memory>

#include <norikv/observer.hpp>

#include "support/write_modes.hpp"
#include "testing/model/cluster_model.hpp"
#include "url/parse.hpp"
#include "util/text.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;
using testing::Profile;

// The class of faults is chosen first, so that most runs have some components without faults.
enum class FaultClass : std::uint8_t { quiet, bad_network, dying_nodes, hostile_server, everything };

void draw_cluster(Scenario& scenario, Dice& dice) {
  testing::ClusterConfig& cluster = scenario.cluster;
  cluster.profile = dice.chance(0.4) ? Profile::norikv : Profile::replicated;
  cluster.total_shards = static_cast<std::uint32_t>(dice.between(1, 5));
  cluster.commit_delay = dice.chance(0.6);
  cluster.election = std::chrono::milliseconds{dice.between(20, 500)};
  cluster.view_interval = dice.chance(0.7) ? 1s : std::chrono::milliseconds{dice.between(100, 3000)};
  if (cluster.profile == Profile::replicated) {
    cluster.nodes = static_cast<std::uint32_t>(dice.between(1, 5));
    if (cluster.nodes > 1 && Dice{scenario.seed, 13}.chance(0.4)) cluster.profile = Profile::electing;
    return;
  }
  // A NoriKV 0.1.0 cluster of several nodes never elects a leader.
  scenario.leaders_possible = !dice.chance(0.04);
  cluster.nodes = scenario.leaders_possible ? 1 : 3;
  cluster.overlap_window = std::chrono::milliseconds{dice.between(0, 5)};
}

void draw_network(Scenario& scenario, Dice& dice) {
  scenario.latency = dice.up_to(2ms);
  scenario.jitter = dice.chance(0.5) ? dice.up_to(3ms) : dice.up_to(60ms);
}

// A server that loses writes needs clients that read them back, or a single client whose writes do not overlap.
Confirm some_confirm(const Scenario& scenario) {
  Dice dice{scenario.seed, 12};
  const std::uint64_t kind = dice.below(10);
  if (scenario.cluster.profile == Profile::norikv)
    return kind < 6 ? Confirm::always : kind < 8 ? Confirm::automatic : Confirm::never;
  return kind < 6 ? Confirm::automatic : kind < 8 ? Confirm::always : Confirm::never;
}

void draw_writes(Scenario& scenario, Dice& dice) {
  WriteOptions& writes = scenario.options.writes;
  writes = test::ordered_writes;
  writes.confirm = some_confirm(scenario);
  const std::uint64_t kind = dice.below(10);
  if (kind == 0) {
    writes.in_flight_per_shard = 0;
  } else if (kind == 1) {
    writes.in_flight_per_shard = static_cast<std::uint32_t>(dice.between(2, 4));
    if (writes.confirm == Confirm::never || dice.chance(0.5)) writes.spacing = 25ms;
    // Spacing does not help if jitter moves two writes into the server's overlap window.
    scenario.jitter = std::min<Duration>(scenario.jitter, 10ms);
  } else if (kind == 2 && writes.confirm != Confirm::never) {
    writes = test::pipelined_writes;
    writes.confirm = some_confirm(scenario);
  }
  writes.queued_per_shard = dice.chance(0.3) ? static_cast<std::uint32_t>(dice.between(1, 6)) : 64;
  if (scenario.loses_writes() && writes.in_flight_per_shard != 1) {
    // The server does not compare and write atomically, and may apply a retry twice: unsafe with concurrent writes.
    scenario.conditions = false;
    scenario.idempotency = false;
  }
}

void draw_faults(Scenario& scenario, Dice& dice) {
  const FaultClass fault_class = static_cast<FaultClass>(dice.below(5));
  Faults& faults = scenario.faults;
  const bool any = fault_class == FaultClass::everything;
  const auto some = [&](double most) {
    return dice.chance(0.6) ? most * static_cast<double>(dice.below(100)) / 100 : 0.0;
  };
  const auto apart = [&](Duration least) { return dice.chance(0.7) ? least + dice.up_to(4s) : Duration{0}; };
  if (any || fault_class == FaultClass::bad_network) {
    faults.not_sent = some(0.15);
    faults.refused_unprocessed = some(0.1);
    faults.broken_before = some(0.1);
    faults.broken_after = some(0.1);
    faults.vanished_before = some(0.05);
    faults.vanished_after = some(0.05);
    faults.reset = apart(500ms);
    faults.partition = apart(500ms);
    faults.stream_end = apart(300ms);
  }
  if (any || fault_class == FaultClass::dying_nodes) {
    faults.outage = 300ms + dice.up_to(2s);
    faults.move = apart(100ms);
    faults.stream_end = apart(1s);
  }
  if (any || fault_class == FaultClass::hostile_server) {
    faults.garbage = some(0.06);
    faults.scripted = some(0.15);
    faults.slow_answer = some(0.3);
    faults.hostile_hint = some(1);
    faults.commit_timeout = some(0.1);
    faults.move = apart(100ms);
    faults.stale_view = apart(200ms);
  }
  if (scenario.loses_writes() && scenario.options.writes.in_flight_per_shard > 1) {
    // These faults release delayed writes all at once, which defeats spacing.
    faults.outage = faults.partition = Duration{0};
  }
  if (scenario.cluster.nodes > 1 && dice.chance(0.25)) faults.node_change = 100ms + dice.up_to(1s);
  if (dice.chance(0.3)) faults.stall = 500ms + dice.up_to(3s);
}

void draw_dialects(Scenario& scenario, Dice& dice) {
  Dialects& dialects = scenario.dialects;
  dialects.sdk_levels = dice.chance(0.15);
  dialects.missing_is_not_found = dice.chance(0.15);
  if (scenario.cluster.profile != Profile::replicated) return;
  dialects.hints = dice.chance(0.8);
  dialects.hint_is_id = dice.chance(0.3);
  dialects.hint_key_is_vectors = dice.chance(0.3);
  dialects.not_leader_is_precondition = dice.chance(0.15);
}

void draw_client(Scenario& scenario, Dice& dice) {
  ClientOptions& options = scenario.options;
  for (std::size_t node = 0; node < scenario.cluster.nodes; ++node) options.nodes.push_back(address_of_node(node));
  options.total_shards = scenario.cluster.total_shards;
  options.pin_shards = true;  // `Policy` predicts each request, and does not know those that check a hint
  if (scenario.cluster.nodes > 1 && dice.chance(0.3)) {
    scenario.translated = static_cast<std::uint32_t>(dice.below(1u << scenario.cluster.nodes));
    options.address_translator = [translated = scenario.translated](std::string_view id,
                                                                    std::string_view) -> std::optional<std::string> {
      for (std::size_t node = 0; node < 8; ++node) {
        if (id == testing::node_id(static_cast<testing::NodeIndex>(node)) && (translated >> node) % 2 == 1)
          return address_of_node(node);
      }
      return std::nullopt;
    };
  }
  options.connection.watch_topology = dice.chance(0.8);
  if (dice.chance(0.3)) options.retry.attempt_timeout = std::chrono::milliseconds{dice.between(100, 2000)};
  if (dice.chance(0.3)) options.retry.hedge_after = std::chrono::milliseconds{dice.between(5, 100)};
  if (dice.chance(0.2)) options.limits.in_flight_per_node = dice.between(1, 8);
  if (dice.chance(0.2)) options.retry.budget = {static_cast<std::uint32_t>(dice.between(1, 10)), 4};
  if (dice.chance(0.2)) options.limits.operations = dice.between(4, 40);
  if (dice.chance(0.2)) options.limits.callbacks_per_turn = dice.between(1, 4);
  if (dice.chance(0.3)) options.retry.max_hint_hops = static_cast<std::uint32_t>(dice.between(0, 1));
  scenario.clients = dice.chance(0.4) && !scenario.loses_writes() && scenario.leaders_possible ? 2 : 1;
}

void draw_users(Scenario& scenario, Dice& dice) {
  scenario.keys = dice.between(2, 6);
  scenario.think = 5ms + dice.up_to(80ms);
  scenario.chaos = 1s + dice.up_to(4s);
  scenario.typical_timeout = dice.chance(0.7) ? 5s : 200ms + dice.up_to(2s);
  scenario.closes_in_chaos = dice.chance(0.25);
  scenario.looks = dice.chance(0.3) ? 0 : dice.chance(0.2) ? 0.9 : 0.4;
}

void draw_tokens(Scenario& scenario, Dice dice) {
  if (!dice.chance(1.0 / 3)) return;
  const auto some = [&](double most) {
    return dice.chance(0.5) ? most * static_cast<double>(dice.below(100)) / 100 : 0.0;
  };
  TokenOptions& options = scenario.options.tokens;
  options.source = [](TokenReason, const TokenReply&) {};  // never called: `Host` simulates the source
  options.refresh_before = dice.up_to(1s);
  options.answer_timeout = 200ms + dice.up_to(2s);
  TokenBehaviour& tokens = scenario.tokens;
  tokens.latency = dice.chance(0.2) ? Duration{0} : dice.up_to(dice.chance(0.2) ? 3s : 100ms);
  if (dice.chance(0.7)) tokens.lifetime = 500ms + dice.up_to(5s);
  tokens.fails = some(0.4);
  tokens.useless = some(0.2);
  tokens.silent = some(0.2);
  tokens.refused = some(0.1);
  if (dice.chance(0.5)) tokens.revocation = 300ms + dice.up_to(3s);
}

void draw_proxy(Faults& faults, Dice dice) {
  if (!dice.chance(0.25)) return;
  faults.proxy_before = static_cast<double>(dice.below(100)) / 1000;
  faults.proxy_after = static_cast<double>(dice.below(100)) / 1000;
}

// What a long log does to NoriKV 0.1.0.
void draw_storage(Scenario& scenario, Dice dice) {
  if (scenario.cluster.profile == Profile::replicated) return;
  if (dice.chance(0.4)) scenario.cluster.opening = dice.up_to(dice.chance(0.5) ? 300ms : 3s);
  if (scenario.options.writes.confirm == Confirm::never || !dice.chance(0.08)) return;
  scenario.faults.dropping_shard = static_cast<std::uint32_t>(dice.below(scenario.cluster.total_shards));
  scenario.faults.drops_after = dice.up_to(scenario.chaos);
}

// Each optional feature has its own random number generator, so it does not change runs that do not use it.
void draw_features(Scenario& scenario) {
  draw_proxy(scenario.faults, Dice{scenario.seed, 14});
  draw_storage(scenario, Dice{scenario.seed, 15});
  if (Dice{scenario.seed, 16}.chance(0.25)) scenario.options.observer = std::make_shared<Observer>();
  Dice ttls{scenario.seed, 5};
  if (ttls.chance(1.0 / 3)) scenario.with_ttl = ttls.chance(0.5) ? 0.9 : 0.4;
  draw_tokens(scenario, Dice{scenario.seed, 6});
  Dice reused{scenario.seed, 8};
  if (scenario.idempotency && reused.chance(1.0 / 3)) scenario.reused = reused.chance(0.3) ? 0.9 : 0.4;
  Dice properties{scenario.seed, 30};
  if (properties.chance(0.25)) scenario.repeatable = properties.chance(0.5) ? 1 : 0.4;
  if (!scenario.loses_writes() && properties.chance(0.15)) scenario.by_key = 0.5;
  Dice crowded{scenario.seed, 9};
  if (crowded.chance(0.2)) scenario.options.limits.queued_per_node = crowded.between(0, 8);
  Dice vectors{scenario.seed, 11};
  if (vectors.chance(0.25)) scenario.vectors = vectors.chance(0.3) ? 0.6 : 0.2;
  scenario.dialects.says_it_keeps_vectors = vectors.chance(0.7);
  Dice snapshots{scenario.seed, 10};
  // Without leaders, snapshots cover shards that only some nodes have.
  if (snapshots.chance(scenario.leaders_possible ? 0.25 : 1)) scenario.snapshots = snapshots.chance(0.3) ? 0.3 : 0.05;
  if (scenario.cluster.profile == Profile::replicated || scenario.clients == 1) return;
  // Confirmation assumes that a write which depends on another one is applied at least one commit tick later.
  scenario.cluster.commit_delay = true;
  // It also assumes a steady network, because it cannot detect a delay of less than one tick. A distant server and a
  // slow loop make read-backs late, which the client can tell.
  scenario.faults.partition = Duration{0};
  Dice late{scenario.seed, 23};
  if (late.chance(0.3))
    scenario.latency = late.up_to(std::min<Duration>(60ms, scenario.options.retry.attempt_timeout / 4));
  if (late.chance(0.3)) scenario.faults.stall = 200ms + late.up_to(1s);
  scenario.faults.freezes = false;
  scenario.jitter = std::min<Duration>(scenario.jitter, 10ms);
  scenario.snapshots = 0;  // they undo what other clients have just written
  // A write that meets another between its check and its commit is rare, unless both clients keep to one key.
  if (Dice{scenario.seed, 31}.chance(0.5)) {
    scenario.keys = 1;
    scenario.looks = 0.9;
  }
}

// The right number, or one that is too large or too small.
std::uint32_t some_hint(const Scenario& scenario, Dice dice) {
  const std::uint32_t right = scenario.cluster.total_shards;
  return dice.chance(0.4) ? right : static_cast<std::uint32_t>(dice.between(1, 2 * right + 2));
}

void draw_for_url(Scenario& scenario, Dice dice) {
  if (dice.chance(0.6)) scenario.bulks = dice.chance(0.3) ? 0.3 : 0.08;
  if (dice.chance(0.4)) scenario.service_time = dice.up_to(dice.chance(0.5) ? 2ms : 20ms);
  // Without topology streams a wrong hint would stay.
  if (dice.chance(0.1) && !scenario.options.total_shards) scenario.options.connection.watch_topology = false;
  // Read-backs need a commit interval and prompt answers if two clients write one key.
  const bool is_replicated = scenario.cluster.profile == Profile::replicated;
  scenario.dialects.says_it_keeps_writes = is_replicated && (scenario.clients > 1 || dice.chance(0.5));
  const bool needs_prompt_answers = !is_replicated && scenario.clients > 1;
  if (dice.chance(0.5) && !needs_prompt_answers) scenario.faults.new_route = 300ms + dice.up_to(3s);
}

}  // namespace

Duration Dice::pause(Duration mean) {
  return Duration{1 + static_cast<std::int64_t>(-std::log(random_.unit()) * static_cast<double>(mean.count()))};
}

const std::string& address_of_node(std::size_t node) {
  static const std::array addresses = [] {
    std::array<std::string, 8> all;
    for (std::size_t each = 0; each < all.size(); ++each) all[each] = "127.0.0.1:" + std::to_string(first_port + each);
    return all;
  }();
  return addresses.at(node);
}

std::optional<std::size_t> node_of_address(std::string_view address) {
  for (std::size_t node = 0; node < 8; ++node) {
    if (address_of_node(node) == address) return node;
  }
  return std::nullopt;
}

std::int32_t believed_leader(const ClusterView& view, std::uint32_t shard) {
  const NodeView* const leader = view.leader_of(shard);
  if (leader == nullptr) return -1;
  return static_cast<std::int32_t>(node_of_address(leader->address).value());
}

const NodeView* find_node(const ClusterView& view, std::size_t node) {
  const std::string& address = address_of_node(node);
  for (const NodeView& each : view.nodes) {
    if (each.address == address) return &each;
  }
  return nullptr;
}

bool Scenario::loses_writes() const {
  return cluster.profile == Profile::norikv && options.writes.confirm == Confirm::never;
}

bool Scenario::must_confirm() const { return cluster.profile == Profile::norikv && !loses_writes(); }

bool Scenario::writes_are_safe() const {
  return !loses_writes() || options.writes.in_flight_per_shard == 1 ||
         (options.writes.in_flight_per_shard > 1 && options.writes.spacing > Duration{0});
}

std::string Scenario::describe() const {
  return std::string{testing::to_string(cluster.profile)} + ", " + std::to_string(cluster.nodes) + " nodes, " +
         std::to_string(cluster.total_shards) + " shards, " + std::to_string(clients) + " clients, " +
         (from_url             ? "from a URL, "
          : options.pin_shards ? "pinned, "
                               : "") +
         (options.total_shards ? "given " + std::to_string(*options.total_shards) + " shards, " : "") +
         std::to_string(options.writes.in_flight_per_shard) + " writes in flight, confirm " +
         std::string{to_string(options.writes.confirm)} + ", latency " + util::to_text(latency) + " + " +
         util::to_text(jitter) + (options.connection.watch_topology ? "" : ", without topology streams") +
         (options.writes.combine ? ", combined" : "") + (options.writes.repeatable ? ", repeatable" : "") +
         (options.fail_fast ? ", fail_fast" : "") + (with_ttl > 0 ? ", with TTLs" : "") +
         (options.tokens.source ? ", with tokens" : "") + (reused > 0 ? ", with reused keys" : "") +
         (snapshots > 0 ? ", with snapshots" : "") + (bulks > 0 ? ", with bulk calls" : "") +
         (service_time > Duration{0} ? ", " + util::to_text(service_time) + " per request" : "") +
         (vectors > 0 ? ", with vectors" : "") + (options.observer ? ", with an observer" : "") +
         (faults.proxy_before + faults.proxy_after > 0 ? ", with a proxy" : "") +
         (cluster.opening > Duration{0} ? ", openings of " + util::to_text(cluster.opening) : "") +
         (faults.dropping_shard ? ", with a shard that drops writes" : "");
}

void use_url(Scenario& scenario, Dice& dice) {
  std::string text;
  for (std::size_t node = 0; node < scenario.cluster.nodes; ++node)
    text += (text.empty() ? "norikv://" : ",") + address_of_node(node);
  if (dice.chance(0.2)) text += "?writes=pipelined";
  std::shared_ptr<Observer> observer = scenario.options.observer;
  scenario.options = url::parse(text).value().options;
  scenario.options.observer = std::move(observer);
  scenario.options.writes.repeatable = Dice{scenario.seed, 19}.chance(0.2);
  scenario.translated = 0;
  scenario.from_url = true;
}

void draw_origin_of_options(Scenario& scenario) {
  ClientOptions& options = scenario.options;
  Dice dice{scenario.seed, 17};
  if (dice.chance(0.25)) {
    use_url(scenario, dice);
    if (Dice{scenario.seed, 21}.chance(0.4)) options.total_shards = some_hint(scenario, Dice{scenario.seed, 22});
  } else if (options.total_shards == scenario.cluster.total_shards && dice.chance(0.2)) {
    options.pin_shards = true;
  }
  options.fail_fast = Dice{scenario.seed, 20}.chance(0.2);
}

Scenario draw_scenario(std::uint64_t seed) {
  Scenario scenario;
  scenario.seed = seed;
  Dice dice{seed, 1};
  draw_cluster(scenario, dice);
  draw_network(scenario, dice);
  draw_writes(scenario, dice);
  draw_faults(scenario, dice);
  draw_dialects(scenario, dice);
  draw_client(scenario, dice);
  draw_users(scenario, dice);
  draw_features(scenario);
  draw_origin_of_options(scenario);
  if (scenario.from_url) draw_for_url(scenario, Dice{seed, 18});
  return scenario;
}

}  // namespace norikv::simulation
