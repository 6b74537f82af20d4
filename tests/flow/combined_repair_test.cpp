#include "flow/world.hpp"

// The repair of an overwrite by updates that pass through the combiner.
namespace norikv::flow_combined_repair_test {

using namespace norikv::flow_test;
using Values = std::vector<std::string>;

namespace {

ClientOptions combining() {
  ClientOptions options = one_node();
  options.writes = {};
  return options;
}

/// A server at which the first put overwrites another client's entry. Each put takes effect with its answer.
struct Overtaken : World {
  Overtaken() : World(combining()) {
    serve = [this](const Seen& seen) {
      if (seen.method == wire::Method::get) return Service{1ms, now < commit ? before : after};
      before = sent.empty() ? test::found("other", 2) : after;
      sent.push_back(seen.value);
      after = test::found(seen.value, sent.size() + 2);
      commit = now + 150ms;
      return Service{150ms, test::written(sent.size() + 2)};
    };
  }
  void append(const std::string& letter, std::uint32_t max_rounds = 8) {
    const auto change = [letter](const std::optional<Entry>& entry) { return Change::store(entry->value + letter); };
    submit({core::Conditional::Kind::update, "0", change, max_rounds});
  }

  Values sent;
  core::Reply before, after = test::found("old", 1);
  TimePoint commit{};
};

}  // namespace

TEST_CASE("A single update is repaired although writes are combined, and no later one joins its repair") {
  Overtaken world;
  world.append("A");
  world.run_until([&] { return !world.sent.empty(); });
  world.append("B");
  world.run_for(2s);
  CHECK(world.sent == Values{"oldA", "otherA", "otherAB"});
}

TEST_CASE("Several updates that were combined are not repaired") {
  Overtaken world;
  world.append("A");
  world.append("B");
  world.run_for(2s);
  CHECK(world.sent == Values{"oldAB"});
}

TEST_CASE("A combined update without a round left is not repaired") {
  Overtaken world;
  world.append("A", 1);
  world.run_for(2s);
  CHECK(world.sent == Values{"oldA"});
}

}  // namespace norikv::flow_combined_repair_test
