#include "core/routing/router.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_router_test {

using namespace norikv::core;

struct Part : test::CoreParts {
  std::optional<std::size_t> target(core::Operation& op) { return router.next_target(op, start, std::nullopt).node; }
  CallId send(std::size_t node) { return calls.add({OpId{1}, node}, true); }

  Calls calls{env, 3};
  Openings openings{env, cluster.shard_knowledge()};
  OpeningLocks locks{env, cluster, operations, openings};
  Router router{env, cluster, calls, openings, locks};
};

TEST_CASE_METHOD(Part, "An operation that needs the leader has no node until the leader is known") {
  auto& op = add(wire::Method::put);
  CHECK_FALSE(target(op));
  set_leader(2);
  CHECK(target(op) == 2U);
}

TEST_CASE_METHOD(Part, "The router leads a search past a full node") {
  auto& op = add(wire::Method::get);
  op.route.start_search({});
  send(0);
  send(0);
  CHECK(target(op) == 1U);
}

TEST_CASE_METHOD(
    Part, "Without moved_patience a write with an idempotency key would wait for a former leader until it times out") {
  auto& op = add(wire::Method::put, true);
  set_leader(0);
  op.in_flight.add(send(0));
  CHECK_FALSE(router.second_request_after(op));
  set_leader(1);
  CHECK(router.second_request_after(op) == env.options.retry.moved_patience);
  auto& keyless = add(wire::Method::put);
  keyless.in_flight.add(send(0));
  CHECK_FALSE(router.second_request_after(keyless));
}

}  // namespace norikv::core_router_test
