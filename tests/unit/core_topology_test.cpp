#include "core/cluster/topology.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_topology_test {

using namespace norikv::core;

struct Part : test::CoreParts {
  TokenCache tokens{env.options.tokens};
  Topology topology{env, tokens};
};

TEST_CASE_METHOD(Part, "A new leader is news once") {
  topology.on_leader_answer(2, 1, start, start);
  CHECK(topology.take_news().value().shards == std::vector<std::uint32_t>{2});
  topology.on_leader_answer(2, 1, start, start);
  CHECK_FALSE(topology.take_news());
}

TEST_CASE_METHOD(Part, "Topology streams follow the set of nodes, and leave no timer behind") {
  topology.start(start);
  CHECK(topology.stream_to(1));
  topology.set_nodes({"a:1", "d:1"}, start);
  CHECK_FALSE(topology.stream_to(1));
  CHECK(topology.stream_to(3));
  CHECK(topology.take_news().value().removed == std::vector<std::size_t>{1, 2});
  topology.close();
  CHECK(env.timers.size() == 0);
}

}  // namespace norikv::core_topology_test
