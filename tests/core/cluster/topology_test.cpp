#include "core/cluster/topology.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_topology_test {

using namespace norikv::core;

struct Part : test::CoreParts {
  Topology topology{env};
};

TEST_CASE_METHOD(Part, "A new leader is reported once") {
  topology.on_leader_answer(2, 1, start, start);
  CHECK(topology.take_changes().value().shards == std::vector<std::uint32_t>{2});
  topology.on_leader_answer(2, 1, start, start);
  CHECK_FALSE(topology.take_changes());
}

TEST_CASE_METHOD(Part, "A new set of nodes is one event, and reports the added and removed nodes") {
  topology.set_nodes({"a:1", "d:1"}, start);
  const ClusterChanges changes = topology.take_changes().value();
  CHECK(changes.removed == std::vector<std::size_t>{1, 2});
  CHECK(changes.added == std::vector<std::size_t>{3});
  CHECK(env.out.deliveries.size() == 1);
}

}  // namespace norikv::core_topology_test
