#include "core/cluster/readiness.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_readiness_test {

using namespace norikv::core;

struct Part : test::CoreParts {
  Readiness readiness{env};
};

TEST_CASE_METHOD(Part, "Each waiter is told once, when as many nodes have answered as it needs") {
  const std::uint64_t any = readiness.wait(Need::any_node, start, {});
  readiness.wait(Need::all_nodes, start, {});
  readiness.on_nodes({}, 3, start);
  CHECK(env.out.deliveries.empty());
  readiness.on_nodes({start, start}, 3, start);
  readiness.cancel(any);
  REQUIRE(env.out.deliveries.size() == 1);
  CHECK(std::get<ReadyResult>(env.out.deliveries.front()).result.has_value());
  readiness.on_nodes({start, start, start}, 3, start);
  CHECK(env.out.deliveries.size() == 2);
  CHECK(env.timers.size() == 0);
}

}  // namespace norikv::core_readiness_test
