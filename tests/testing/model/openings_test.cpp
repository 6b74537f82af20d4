#include "testing/model/openings.hpp"

#include "support/catch.hpp"
#include "testing/model/model_world.hpp"

namespace norikv::openings_test {

using namespace model_tests;

TEST_CASE("A shard is opened by each request that finds it closed") {
  const ClusterConfig config{.profile = GENERATE(Profile::norikv, Profile::electing), .opening = 3s};
  World world{config};
  Openings openings{config, world.model()};
  const auto begin = [&](std::uint32_t shard) { return openings.try_begin(0, world.key_of(shard), world.now()); };
  const auto listed = [&] { return world.model().view(0, world.now()).shards.size(); };
  CHECK_FALSE(begin(0));
  const Opening first = begin(1).value();
  world.pass(2s);
  CHECK(listed() == 1);

  SECTION("an aborted opening starts over") {
    openings.abort(first);
    CHECK(begin(1).value().ends == world.now() + 3s);
    CHECK(openings.overlapping() == 0);
  }
  SECTION("openings overlap only within a shard") {
    CHECK(begin(2));
    CHECK(begin(1));
    CHECK(openings.begun() == 3);
    CHECK(openings.overlapping() == 1);
  }
  SECTION("it stays open until the node restarts") {
    world.pass(1s);
    openings.finish(first, world.now());
    CHECK_FALSE(begin(1));
    CHECK(listed() == 2);
    world.model().stop(0, world.now());
    world.model().restart(0, world.now());
    CHECK(begin(1));
  }
}

}  // namespace norikv::openings_test
