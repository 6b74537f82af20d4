#include "flow/world.hpp"
#include "support/write_modes.hpp"

// Combined writes and bulk entries that another client replaces within their commit.
namespace norikv::flow_combined_repetition_test {

using namespace norikv::flow_test;

namespace {

ClientOptions combining() {
  ClientOptions options = one_node();
  options.writes = test::pipelined_writes;
  options.writes.combine = true;
  return options;
}

/// A server at which another client replaces the first `replacements` writes.
struct Contended : World {
  explicit Contended(std::size_t replacements) : World(combining()) {
    serve = [this, replacements](const Seen& seen) {
      if (seen.method == wire::Method::get) return Service{1ms, test::found(value, index)};
      sent.push_back(seen.value);
      index += 2;
      value = sent.size() <= replacements ? "other " + std::to_string(index) : seen.value;
      return Service{150ms, test::written(index - 1)};
    };
  }
  void put(const std::string& text, Duration timeout = 5s) {
    ++pending;
    submit(core::Effect::write, {"0", text}, timeout, [this, text](const Error* error) {
      CHECK((error == nullptr || error->maybe_applied));
      if (error != nullptr) failed.push_back(text);
      --pending;
    });
  }
  void run_all() {
    run_until([this] { return pending == 0; });
  }

  std::vector<std::string> sent;
  std::vector<std::string> failed;
  std::string value = "old";
  std::uint64_t index = 1;
  int pending = 0;
};

using Values = std::vector<std::string>;

}  // namespace

TEST_CASE("A replaced group is repeated however many writes wait behind it, if they will be combined") {
  Contended world{1};
  for (int i = 0; i <= 100; ++i) world.put(std::to_string(i));
  world.run_all();
  CHECK(world.sent == Values{"0", "0", "100"});
  CHECK(world.failed.empty());
}

TEST_CASE("A bulk call does not take a shard for dead whose entries other clients keep replacing") {
  ClientOptions options = combining();
  options.limits.operations = 2;
  World world{options};
  std::uint64_t index = 1;
  world.serve = [&](const Seen& seen) {
    if (seen.method != wire::Method::get) return Service{150ms, test::written(++index)};
    ++index;
    return Service{100ms, test::found("other " + std::to_string(index), index)};
  };
  const BulkResult result = world.run(world.order(core::Effect::write, 100));
  CHECK_FALSE(result.stopped);
  REQUIRE(result.failed.size() == 100);
  for (const auto& entry : result.failed) CHECK(entry.error.cause == ErrorCause::concurrent_write);
}

TEST_CASE("A replaced group gives way to a write with little time, wherever that waits") {
  Contended world{1};
  world.put("first");
  world.put("second");
  world.put("urgent", 600ms);
  world.run_all();
  CHECK(world.sent == Values{"first", "urgent"});
  CHECK(world.failed == Values{"first"});
}

TEST_CASE("A replaced group does not give way to a write that has stopped waiting") {
  Contended world{1};
  world.put("first");
  world.submit(core::Effect::write, {"0", "brief"}, 50ms, [](const Error* error) { CHECK(error != nullptr); });
  world.run_all();
  CHECK(world.sent == Values{"first", "first"});
}

TEST_CASE("Combined writes that give up share the error") {
  Contended world{100};
  for (const char* const text : {"first", "second", "last"}) world.put(text, 60s);
  world.run_all();
  CHECK(world.sent.size() == 18);
  CHECK(world.failed == Values{"first", "second", "last"});
}

TEST_CASE("A replaced entry of a bulk call is repeated, and is listed as failed if it gives up") {
  const std::size_t replacements = GENERATE(1, 100);
  Contended world{replacements};
  const BulkResult result = world.run(world.order({{"0", "entry"}}));
  CHECK(world.sent.size() == (replacements == 1 ? 2 : 9));
  REQUIRE(result.failed.size() == (replacements == 1 ? 0 : 1));
  if (!result) CHECK(result.failed.front().error.maybe_applied);
}

}  // namespace norikv::flow_combined_repetition_test
