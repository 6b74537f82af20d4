#include "core/routing/rounds.hpp"

#include <set>

#include "support/catch.hpp"

namespace norikv::core_rounds_test {

using namespace norikv::core;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint start{1h};

struct Cluster {
  ClusterState state{{"a:1", "b:1", "c:1"}, {.number = 16, .is_pinned = true}};
  std::vector<Breaker> breakers{3, Breaker{BreakerOptions{}}};
  Rounds rounds{state, breakers};
  void set_down(std::size_t node) { static_cast<void>(state.on_health(node, NodeHealth::down, "test", {})); }
};

}  // namespace

TEST_CASE("A shard without a known leader has none to route to") {
  Cluster cluster;
  CHECK_FALSE(cluster.state.known_leader(0));
  static_cast<void>(cluster.state.on_leader_answer(0, 2, start, start));
  CHECK(cluster.state.known_leader(0) == 2u);
  CHECK_FALSE(cluster.state.known_leader(1));
}

TEST_CASE("A round asks each node once, beginning at another node for each shard") {
  for (std::uint32_t shard = 0; shard < 16; ++shard) {
    Cluster cluster;
    Rotation rotation;
    CHECK(cluster.rounds.round_over(rotation, start));
    std::vector<std::size_t> order;
    do {
      order.push_back(cluster.rounds.next(shard, rotation, start));
    } while (!cluster.rounds.round_over(rotation, start));
    CHECK(order == std::vector<std::size_t>{shard % 3, (shard + 1) % 3, (shard + 2) % 3});
    CHECK(cluster.rounds.next(shard, rotation, start) == shard % 3);
  }
}

TEST_CASE("A node that is down is left out of a round") {
  Cluster cluster;
  cluster.set_down(1);
  Rotation rotation;
  CHECK(cluster.rounds.next(0, rotation, start) == 0);
  CHECK(cluster.rounds.next(0, rotation, start) == 2);
  CHECK(cluster.rounds.round_over(rotation, start));
}

TEST_CASE("When all nodes are down all are asked") {
  Cluster cluster;
  for (std::size_t node = 0; node < 3; ++node) cluster.set_down(node);
  Rotation rotation;
  std::set<std::size_t> asked;
  for (int i = 0; i < 3; ++i) asked.insert(cluster.rounds.next(5, rotation, start));
  CHECK(asked.size() == 3);
  CHECK(cluster.rounds.round_over(rotation, start));
}

TEST_CASE("A node that goes down in mid-round ends the round without it") {
  Cluster cluster;
  Rotation rotation;
  CHECK(cluster.rounds.next(0, rotation, start) == 0);
  CHECK(cluster.rounds.next(0, rotation, start) == 1);
  cluster.set_down(2);
  CHECK(cluster.rounds.round_over(rotation, start));
}

TEST_CASE("A node that comes back in mid-round is asked in it") {
  Cluster cluster;
  cluster.set_down(2);
  Rotation rotation;
  CHECK(cluster.rounds.next(0, rotation, start) == 0);
  CHECK(cluster.rounds.next(0, rotation, start) == 1);
  static_cast<void>(cluster.state.on_health(2, NodeHealth::up, "test", {}));
  CHECK_FALSE(cluster.rounds.round_over(rotation, start));
  CHECK(cluster.rounds.next(0, rotation, start) == 2);
}

}  // namespace norikv::core_rounds_test
