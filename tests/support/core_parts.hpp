#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "core/cluster/cluster_state.hpp"
#include "core/environment.hpp"
#include "core/operations/operations.hpp"
#include "support/write_modes.hpp"

namespace norikv::test {

/// A fixture for testing a part of the core without a session: three nodes, and operations on shard 0.
struct CoreParts {
  static constexpr TimePoint start{std::chrono::hours{1}};

  static ClientOptions options() {
    ClientOptions options;
    options.nodes = {"a:1", "b:1", "c:1"};
    options.total_shards = 4;
    options.pin_shards = true;
    options.writes = ordered_writes;
    options.writes.confirm = Confirm::automatic;
    options.limits.in_flight_per_node = 2;
    return options;
  }

  /// A get of "key", or a put of "new" there.
  core::Operation& add(wire::Method method, bool keyed = false) {
    core::Request request;
    request.id = core::OpId{++last_id};
    request.method = method;
    request.payload = std::make_shared<const std::string>(
        method == wire::Method::get ? wire::encode_get("key") : wire::encode(wire::PutRequest{"key", "new"}));
    request.has_idempotency_key = keyed;
    request.deadline = start + std::chrono::seconds{5};
    return operations.add(std::move(request), {});
  }

  void set_leader(std::size_t node) { static_cast<void>(cluster.on_leader_answer(0, node, start, start)); }

  core::Environment env{options(), 1};
  core::ClusterState cluster{env.options.nodes, core::given_shards(env.options)};
  core::Operations operations{*env.options.total_shards, env.out, &env.memory};
  std::uint64_t last_id = 0;
};

}  // namespace norikv::test
