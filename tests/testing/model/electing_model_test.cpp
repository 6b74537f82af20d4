// Where profile electing differs from profile replicated.
#include "support/catch.hpp"
#include "testing/model/model_world.hpp"

namespace norikv::electing_model_test {

using namespace model_tests;

namespace {

World electing() { return World{{.nodes = 3, .total_shards = 1, .profile = Profile::electing, .commit_delay = true}}; }

}  // namespace

TEST_CASE("electing: versions have no term, and followers refuse everything without a hint") {
  World world = electing();
  CHECK(world.put("key", "value").value() == Version{0, 1});
  CHECK(world.write(1, removal("key")).error() == not_leader());
  CHECK(world.read("key", 1, "eventual").error() == not_leader());
}

TEST_CASE("electing: a deposed leader refuses a write that is stored") {
  World world = electing();
  const WriteTicket ticket = world.begin("key", "value");
  REQUIRE(world.model().move_leader(0, 1, world.now()));
  CHECK_FALSE(world.poll(ticket));
  world.pass(50ms);
  CHECK(world.poll(ticket).value().error() == not_leader());
  CHECK(world.model().stored("key", world.now()) == "value");
  CHECK_FALSE(world.read("key", 1).value());
}

TEST_CASE("electing: a new leader serves and compares the old value until it commits a write") {
  World world = electing();
  const Version old = world.put("key", "old").value();
  REQUIRE(world.put("key", "new"));
  CHECK(world.value("key") == "new");
  REQUIRE(world.model().move_leader(0, 1, world.now()));
  CHECK(world.value("key", 1) == "old");
  SECTION("of another key") {
    REQUIRE(world.write(1, removal("other")));
    CHECK(world.value("key", 1) == "new");
    CHECK_FALSE(world.write(1, put_if("key", "newer", old)));
  }
  SECTION("with an outdated condition") { CHECK(world.write(1, put_if("key", "newer", old))); }
}

TEST_CASE("electing: only the node that answered knows an idempotency key") {
  World world = electing();
  const Write write = put_once("key", "value", "token");
  const Version first = world.write(write).value();
  CHECK(world.write(write).value() == first);
  REQUIRE(world.model().move_leader(0, 1, world.now()));
  CHECK(world.write(1, write).value() != first);
}

}  // namespace norikv::electing_model_test
