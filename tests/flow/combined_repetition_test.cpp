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
    submit(core::Effect::write, {"0", text}, timeout, [this](const Error* error) {
      CHECK(error == nullptr);
      --pending;
    });
  }
  void run_all() {
    run_until([this] { return pending == 0; });
  }

  std::vector<std::string> sent;
  std::string value = "old";
  std::uint64_t index = 1;
  int pending = 0;
};

using Values = std::vector<std::string>;

}  // namespace

TEST_CASE("A replaced group gives way to the combined writes behind it, and the last group is repeated") {
  Contended world{2};
  for (int i = 0; i <= 100; ++i) world.put(std::to_string(i));
  world.run_all();
  CHECK(world.sent == Values{"0", "100", "100"});
}

TEST_CASE("A replaced group does not give way to a write that has stopped waiting") {
  Contended world{1};
  world.put("first");
  world.submit(core::Effect::write, {"0", "brief"}, 50ms, [](const Error* error) { CHECK(error != nullptr); });
  world.run_all();
  CHECK(world.sent == Values{"first", "first"});
}

TEST_CASE("A replaced group gives up before its member with the least time times out") {
  Contended world{100};
  world.put("first");
  world.put("urgent", 600ms);
  world.put("last");
  world.run_all();
  CHECK(world.sent == Values{"first", "last"});
}

TEST_CASE("A replaced entry of a bulk call is repeated, and succeeds also if it gives up") {
  const std::size_t replacements = GENERATE(1, 100);
  Contended world{replacements};
  CHECK(world.run(world.order({{"0", "entry"}})).succeeded == 1);
  CHECK(world.sent.size() == (replacements == 1 ? 2 : 9));
}

}  // namespace norikv::flow_combined_repetition_test
