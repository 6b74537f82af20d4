#include "flow/world.hpp"

// The correction of an overwrite by updates that pass through the combiner.
namespace norikv::flow_combined_correction_test {

using namespace norikv::flow_test;
using Values = std::vector<std::string>;

namespace {

ClientOptions combining() {
  ClientOptions options = one_node();
  options.writes = {};
  return options;
}

/// A server that commits another client's entry just after the check of the first put. A put takes effect 150 ms later,
/// together with those that have followed it.
struct Overtaken : World {
  Overtaken() : World(combining()) {
    serve = [this](const Seen& seen) {
      if (seen.method == wire::Method::get) return Service{1ms, now < commit ? before : after};
      if (now >= commit) {
        before = sent.empty() ? test::found("other", 2) : after;
        commit = now + 150ms;
      }
      if (sent.empty() || sent.back() != seen.value) sent.push_back(seen.value);  // A correction comes twice.
      after = test::found(seen.value, sent.size() + 2);
      return Service{commit - now, test::written(sent.size() + 2)};
    };
  }
  void append(const std::string& letter, std::uint32_t max_rounds = 8) {
    const auto change = [letter](const std::optional<Entry>& entry) { return Change::store(entry->value + letter); };
    submit({core::Conditional::Kind::update, "0", change, max_rounds},
           [this](const Error& error) { causes.push_back(error.cause); });
  }

  Values sent;
  std::vector<ErrorCause> causes;  // of the updates that have failed
  core::Reply before, after = test::found("old", 1);
  TimePoint commit{};
};

}  // namespace

TEST_CASE("A single update is corrected although writes are combined, and no later one joins its correction") {
  Overtaken world;
  world.append("A");
  world.run_until([&] { return !world.sent.empty(); });
  world.append("B");
  world.run_for(2s);
  CHECK(world.sent == Values{"oldA", "otherA", "otherAB"});
}

TEST_CASE("Several updates that were combined are corrected together") {
  Overtaken world;
  world.append("A");
  world.append("B");
  world.run_for(2s);
  CHECK(world.sent == Values{"oldAB", "otherAB"});
}

TEST_CASE("A combined update without a round left is taken out of the correction of the others") {
  Overtaken world;
  world.append("A");
  world.append("B", 1);
  world.run_for(2s);
  CHECK(world.sent == Values{"oldAB", "otherA"});
  CHECK(world.causes == std::vector{ErrorCause::concurrent_write});
}

TEST_CASE("A combined update without a round left is not corrected") {
  Overtaken world;
  world.append("A", 1);
  world.run_for(2s);
  CHECK(world.sent == Values{"oldA"});
}

}  // namespace norikv::flow_combined_correction_test
