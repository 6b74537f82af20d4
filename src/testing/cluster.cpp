#include <norikv/testing/cluster.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <mutex>
#include <utility>

#include "platform/thread.hpp"
#include "testing/faults/fault_book.hpp"
#include "testing/faults/fault_state.hpp"
#include "testing/port.hpp"
#include "testing/server/access.hpp"
#include "testing/server/engine.hpp"
#include "testing/server/node_server.hpp"
#include "testing/server/timer_thread.hpp"
#include "util/make_error.hpp"

namespace norikv::testing {
namespace {

constexpr std::uint32_t most_nodes = 64;
constexpr std::uint32_t most_shards = 1u << 20;

tl::unexpected<Error> invalid(std::string_view message) {
  return tl::unexpected(util::make_error(ErrorCode::invalid_argument, message));
}

tl::unexpected<Error> taken(std::uint32_t port) {
  const std::string message =
      "port " + std::to_string(port) + " of 127.0.0.1 can't be listened on; is another server using it?";
  Error error = util::make_error(ErrorCode::unavailable, message);
  error.node = local_address(port);
  return tl::unexpected(std::move(error));
}

Result<void> check_number(const char* field, std::uint32_t value, std::uint32_t most) {
  if (value >= 1 && value <= most) return {};
  return invalid(std::string("ClusterConfig::") + field + " is " + std::to_string(value) + "; it must be 1 to " +
                 std::to_string(most));
}

Result<void> check_duration(const char* field, Duration value, Duration least) {
  if (value >= least && value <= max_duration) return {};
  return invalid(std::string("ClusterConfig::") + field + " is " + std::to_string(value.count()) + " ns; it must be " +
                 (least > Duration{0} ? "positive" : "zero or more") + " and at most ten years");
}

Result<void> check(const ClusterConfig& config) {
  return check_number("nodes", config.nodes, most_nodes)
      .and_then([&] { return check_number("total_shards", config.total_shards, most_shards); })
      .and_then([&] { return check_duration("election", config.election, Duration{0}); })
      .and_then([&] { return check_duration("opening", config.opening, Duration{0}); })
      .and_then([&] { return check_duration("overlap_window", config.overlap_window, Duration{0}); })
      .and_then([&] { return check_duration("view_interval", config.view_interval, Duration{1}); })
      .and_then([&] { return config.tls ? check(*config.tls) : Result<void>{}; })
      .and_then([&]() -> Result<void> {
        if (config.port == 0 || config.port + config.nodes - 1 <= 65535) return {};
        return invalid("ClusterConfig::port is " + std::to_string(config.port) + "; with " +
                       std::to_string(config.nodes) + " nodes the last port would be over 65535");
      });
}

/// Ends the process unless `number` is below `count`. A test would ignore a result, and pass without its fault.
void require_existing(const char* method, const char* kind, std::uint32_t number, std::uint32_t count) {
  if (number < count) return;
  std::fprintf(stderr, "norikv::testing::Cluster::%s: there is no %s %u; the %ss are numbered 0 to %u\n", method, kind,
               number, kind, count - 1);
  std::abort();
}

}  // namespace

struct Cluster::Impl {
  Impl(ClusterConfig asked, std::deque<ReservedPort> reserved, const ModelConfig& model)
      : config(asked),
        access(config.tls, config.tokens),
        ports(std::move(reserved)),
        engine(model, std::chrono::steady_clock::now(), timer) {
    const NodeParts parts{config.shapes, engine, faults, timer, access};
    for (NodeIndex node = 0; node < config.nodes; ++node) servers.emplace_back(parts, node, ports[node].number());
  }
  ~Impl() {
    // Stop the timer first: its tasks use the other members.
    timer.stop();
    for (NodeIndex node = 0; node < config.nodes; ++node) stop(node);
  }

  void stop(NodeIndex node) {
    const std::lock_guard lock(lifecycle);
    engine.stop(node);
    servers[node].kill();
  }
  void require_node(const char* method, NodeIndex node) const { require_existing(method, "node", node, config.nodes); }
  void require_shard(const char* method, std::uint32_t shard) const {
    require_existing(method, "shard", shard, config.total_shards);
  }

  template <class Undo>
  static Fault fault(const std::shared_ptr<Impl>& self, Undo undo, FaultBook::Hits hits = {});
  static Fault inject(const std::shared_ptr<Impl>& self, const char* method, Requests requests, FaultEffect effect);
  static Fault falsify_views(const std::shared_ptr<Impl>& self, NodeIndex node, ViewFault fault);

  ClusterConfig config;
  Access access;
  std::deque<ReservedPort> ports;
  TimerThread timer;
  FaultBook faults;
  Engine engine;
  std::mutex lifecycle;  ///< One stop, restart or isolation at a time.
  std::deque<NodeServer> servers;
};

Result<Cluster> Cluster::start(ClusterConfig config) {
  if (auto checked = check(config); !checked) return tl::unexpected(std::move(checked.error()));
  ModelConfig model{config, {}};
  std::deque<ReservedPort> ports;
  for (NodeIndex node = 0; node < config.nodes; ++node) {
    const auto wanted = static_cast<std::uint16_t>(config.port == 0 ? 0 : config.port + node);
    std::optional<ReservedPort> port = ReservedPort::take(wanted);
    if (!port) return taken(wanted);
    model.ports.push_back(port->number());
    ports.push_back(std::move(*port));
  }
  // The threads of the cluster inherit this mask, and so do those of gRPC if it starts now.
  const platform::SignalsBlocked blocked{platform::SignalsBlocked::Which::for_the_program};
  auto impl = std::make_shared<Impl>(config, std::move(ports), model);
  for (NodeIndex node = 0; node < config.nodes; ++node) {
    if (!impl->servers[node].start()) return taken(model.ports[node]);
  }
  return Cluster(std::move(impl));
}

Cluster::Cluster(std::shared_ptr<Impl> impl) noexcept : impl_(std::move(impl)) {}
Cluster::Cluster(Cluster&&) noexcept = default;
Cluster& Cluster::operator=(Cluster&&) noexcept = default;
Cluster::~Cluster() = default;

std::vector<std::string> Cluster::addresses() const {
  std::vector<std::string> addresses;
  for (const ReservedPort& port : impl_->ports) addresses.push_back(local_address(port.number()));
  return addresses;
}

const ClusterConfig& Cluster::config() const noexcept { return impl_->config; }

ClientOptions Cluster::client_options() const {
  ClientOptions options;
  options.nodes = addresses();
  options.total_shards = impl_->config.total_shards;
  return options;
}

std::string Cluster::url() const { return plain_url() + "?shards=" + std::to_string(config().total_shards); }

std::string Cluster::plain_url() const {
  std::string nodes;
  for (const std::string& address : addresses()) nodes.append(nodes.empty() ? "" : ",").append(address);
  return "norikv://" + nodes;
}

void Cluster::seed(std::string_view key, std::string_view value) { impl_->engine.seed(key, value); }

std::optional<std::string> Cluster::stored(std::string_view key) const { return impl_->engine.stored(key); }

std::optional<std::uint32_t> Cluster::leader(std::uint32_t shard) const { return impl_->engine.leader(shard); }

bool Cluster::move_leader(std::uint32_t shard, std::uint32_t node) {
  impl_->require_shard("move_leader", shard);
  impl_->require_node("move_leader", node);
  return impl_->engine.move_leader(shard, node);
}

void Cluster::stop(std::uint32_t node) {
  impl_->require_node("stop", node);
  impl_->stop(node);
}

bool Cluster::restart(std::uint32_t node) {
  if (node >= impl_->config.nodes) return false;
  const std::lock_guard lock(impl_->lifecycle);
  if (impl_->servers[node].running()) return true;
  // Restart the engine first, so that the node answers as soon as the port is open.
  impl_->engine.restart(node);
  if (impl_->servers[node].start()) return true;
  impl_->engine.stop(node);
  return false;
}

Result<void> Cluster::set_tls(ServerTls tls) {
  return check(tls).map([&] { impl_->access.secure(tls); });
}

void Cluster::require_tokens(std::optional<RequiredTokens> tokens) { impl_->access.require(std::move(tokens)); }

void Cluster::freeze(std::uint32_t node) {
  impl_->require_node("freeze", node);
  impl_->engine.freeze(node);
}

void Cluster::thaw(std::uint32_t node) {
  impl_->require_node("thaw", node);
  impl_->engine.thaw(node);
}

void Cluster::set_member(std::string_view id, MemberState state, std::optional<std::uint32_t> reporter) {
  if (reporter) impl_->require_node("set_member", *reporter);
  impl_->engine.set_member(std::string{id}, state, reporter);
}

/// Creates a fault that calls `undo` when it is healed, if the cluster still exists.
template <class Undo>
Fault Cluster::Impl::fault(const std::shared_ptr<Impl>& self, Undo undo, FaultBook::Hits hits) {
  return Fault(std::make_unique<Fault::State>(Fault::State{std::move(hits), [weak = std::weak_ptr(self), undo] {
                                                             if (const auto alive = weak.lock()) undo(*alive);
                                                           }}));
}

Fault Cluster::Impl::inject(const std::shared_ptr<Impl>& self, const char* method, Requests requests,
                            FaultEffect effect) {
  if (requests.node) self->require_node(method, *requests.node);
  auto hits = std::make_shared<std::atomic<std::uint64_t>>(0);
  const FaultId id = self->faults.add(std::move(requests), std::move(effect), hits);
  return fault(
      self, [id](Impl& impl) { impl.faults.remove(id); }, std::move(hits));
}

Fault Cluster::delay(ClampedDuration time, Requests requests) {
  return Impl::inject(impl_, "delay", std::move(requests), DelayRequest{time});
}

Fault Cluster::read_slowly(ClampedDuration pause, Requests requests) {
  return Impl::inject(impl_, "read_slowly", std::move(requests), ReadLate{pause});
}

Fault Cluster::drop_connection(Moment moment, Requests requests) {
  return Impl::inject(impl_, "drop_connection", std::move(requests), DropConnection{moment});
}

Fault Cluster::compress_replies(Requests requests) {
  return Impl::inject(impl_, "compress_replies", std::move(requests), CompressReply{});
}

Fault Cluster::reply_with(ScriptedReply reply, Requests requests) {
  return Impl::inject(impl_, "reply_with", std::move(requests), std::move(reply));
}

Fault Cluster::drop_writes(std::uint32_t shard) {
  impl_->require_shard("drop_writes", shard);
  impl_->engine.drop_writes(shard);
  return Impl::fault(impl_, [shard](Impl& impl) { impl.engine.keep_writes(shard); });
}

Fault Cluster::Impl::falsify_views(const std::shared_ptr<Impl>& self, NodeIndex node, ViewFault fault) {
  self->engine.falsify_views(node, [&](ViewFaults& active) { active.push_back(fault); });
  return Impl::fault(self, [node, fault](Impl& impl) {
    impl.engine.falsify_views(node, [&](ViewFaults& active) {
      if (const auto found = std::find(active.begin(), active.end(), fault); found != active.end()) active.erase(found);
    });
  });
}

Fault Cluster::set_epoch_back(std::uint32_t node, std::uint64_t by) {
  impl_->require_node("set_epoch_back", node);
  return Impl::falsify_views(impl_, node, {by, {}, {}});
}

Fault Cluster::claim_id(std::uint32_t node, std::uint32_t other) {
  impl_->require_node("claim_id", node);
  return Impl::falsify_views(impl_, node, {0, node_id(node), node_id(other)});
}

Fault Cluster::isolate(std::uint32_t node, Isolation how) {
  impl_->require_node("isolate", node);
  const std::lock_guard lock(impl_->lifecycle);
  impl_->servers[node].isolate(how);
  return Impl::fault(impl_, [node, how](Impl& impl) {
    const std::lock_guard healing(impl.lifecycle);
    impl.servers[node].reconnect(how);
  });
}

void Cluster::go_away(std::uint32_t node) {
  impl_->require_node("go_away", node);
  impl_->servers[node].go_away();
}

void Cluster::end_streams(std::uint32_t node) {
  impl_->require_node("end_streams", node);
  impl_->engine.end_streams(node);
}

Cluster::Counters Cluster::counters() const { return impl_->engine.counters(); }

std::uint32_t Cluster::max_overlapping_writes(std::uint32_t shard) const {
  return impl_->engine.max_overlapping_writes(shard);
}

std::uint32_t Cluster::max_overlapping_vector_writes() const { return impl_->engine.max_overlapping_vector_writes(); }

}  // namespace norikv::testing
