#include <algorithm>

#include "support/session_script.hpp"

namespace norikv::core_session_repeat_test {

using namespace norikv::test;
using namespace std::chrono_literals;

// A server's memory of idempotency keys is its own: a write whose outcome is unknown is repeated where it went first,
// even if another node leads the shard meanwhile, and whatever comes in between.
namespace {

/// Node 0 led shard 4 and did not answer a write with a key; now node 1 leads it.
struct World {
  explicit World(ClientOptions options = watched_nodes(2)) : script(options) {
    if (options.tokens.source) script.give_token("first");
    script.claims(0, {4, 5});
    script.claims(1, {});
    write = script.put(4, {.idempotent = true});
    script.answer(script.expect(a_put, 0), lost());
    script.claims(1, {4});
  }
  /// Until the write is sent again: to which node.
  std::size_t sent_again() {
    for (int i = 0; i < 2000; ++i) {
      const auto requests = script.unanswered();
      const auto again = std::ranges::find_if(requests, [&](const OnWire& each) { return each.is_about(write); });
      if (again != requests.end()) return again->node;
      script.wait(1ms);
    }
    FAIL("it was not sent again");
    return 0;
  }
  Script script;
  Submitted write;
};

}  // namespace

TEST_CASE("A repeated write goes to the node that may know its idempotency key") { CHECK(World{}.sent_again() == 0); }

TEST_CASE("... also after that node has refused its token") {
  World world{with_tokens(watched_nodes(2))};
  REQUIRE(world.sent_again() == 0);
  world.script.answer(world.script.expect(a_put), status(16, "expired"));
  world.script.wait(200ms);
  world.script.give_token("second");
  CHECK(world.sent_again() == 0);
}

TEST_CASE("... also if the spacing of writes puts it off") {
  ClientOptions options = watched_nodes(2);
  options.writes.in_flight_per_shard = 4;
  options.writes.spacing = 25ms;
  World world{options};
  world.script.wait(495ms);
  const auto other = world.script.put(4);  // just before the settled lane lets the first one go
  world.script.wait(1ms);
  REQUIRE(world.script.expect(a_put, 1).is_about(other));
  CHECK(world.sent_again() == 0);
}

TEST_CASE("... also if it has to wait for its turn there") {
  ClientOptions options = watched_nodes(2);
  options.limits.in_flight_per_node = 1;
  World world{options};
  static_cast<void>(world.script.get(5));
  const auto other = world.script.expect(a_get, 0);
  world.script.wait(600ms);
  REQUIRE(world.script.quiet());
  world.script.answer(other, missing());
  CHECK(world.sent_again() == 0);
}

TEST_CASE("... but they do not all stand in line at a node that is down while another one leads") {
  Script script{watched_nodes(2)};
  std::vector<std::uint32_t> all;
  for (std::uint32_t shard = 0; shard < 16; ++shard) all.push_back(shard);
  script.claims(0, all);
  script.claims(1, {});
  std::vector<Submitted> writes;
  for (const std::uint32_t shard : all) writes.push_back(script.put(shard, {.idempotent = true}));
  for (const OnWire& write : script.unanswered()) script.answer(write, lost());
  script.end_stream(0);
  script.claims(1, all);
  const auto pending = [&] {
    return std::ranges::any_of(writes, [](const Submitted& each) { return each.pending(); });
  };
  for (int i = 0; i < 3000 && pending(); ++i) {
    for (const OnWire& request : script.unanswered()) {
      // Node 0 takes no connection, and that takes a second each time.
      if (request.node == 1) script.answer(request, written(1));
      if (request.node == 0 && script.now() >= request.started + 1s) script.answer(request, not_sent());
    }
    script.wait(1ms);
  }
  for (const Submitted& write : writes) CHECK(write.succeeded());
}

TEST_CASE("... but not if that node is gone") {
  World world;
  world.script.session().set_nodes({address_of(1)}, world.script.now());
  CHECK(world.sent_again() == 1);
}

}  // namespace norikv::core_session_repeat_test
