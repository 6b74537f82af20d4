#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <norikv/testing/proxy.hpp>

#include "client/guest.hpp"
#include "support/lateness.hpp"

// Topology streams behind large replies. The tests use real time, because the streams have to fall silent.
namespace norikv::slow_link_test {

using namespace norikv::test;

namespace {

constexpr Duration silence = 1500ms;

/// A client behind a proxy, which counts its connections.
struct BehindProxy {
  BehindProxy() {
    cluster.seed("large", std::string(1'000'000, 'x'));
    REQUIRE(ended(guest.get("small")) == "ok");
    REQUIRE(guest.loop().run_until([this] { return guest->stats().views > 0; }));
  }

  [[nodiscard]] ClientOptions options() const {
    ClientOptions result = cluster.client_options();
    result.nodes = {proxy.address()};
    result.timeout = 60s;
    result.connection.silence = silence;
    return result;
  }

  /// Returns when the large replies have held up the usual connection for longer than a node may be silent.
  [[nodiscard]] testing::Fault begin_transfer(Duration timeout = 60s) {
    testing::Fault slow_link = proxy.throttle(20'000);
    for (const GetOutcome& read : reads) guest->get("large", {.timeout = timeout}, read.callback());
    REQUIRE(guest.loop().run_until([this] { return count(NodeHealth::suspect) > 0; }));
    // This also outlasts the tries of a `StreamMover`.
    guest.loop().run_for(4 * silence);
    return slow_link;
  }

  [[nodiscard]] std::ptrdiff_t count(NodeHealth health) const { return std::ranges::count(healths, health); }

  Cluster cluster = start({.election = 5ms, .view_interval = 200ms});
  testing::Proxy proxy = testing::Proxy::start(cluster.addresses().front()).value();
  const std::vector<GetOutcome> reads{8};
  std::vector<NodeHealth> healths;
  Guest guest{options()};
  const Subscription subscription = guest->topology()
                                        .map([](const TopologyEvent& event) { return event.after->nodes[0].health; })
                                        .distinct_until_changed()
                                        .subscribe([this](NodeHealth health) { healths.push_back(health); });
};

}  // namespace

TEST_CASE_METHOD(BehindProxy, "Large replies on a slow link make no node down, and leave no extra connection",
                 "[slow]") {
  const bool has_steady_load = GENERATE(false, true);
  CAPTURE(has_steady_load);
  const testing::Fault slow_key = cluster.delay(60s, {.key = "small"});
  if (has_steady_load) guest->get("small", [](const auto&) {});

  testing::Fault slow_link = begin_transfer();
  CHECK(proxy.counters().open == 2);
  slow_link.heal();
  REQUIRE(guest.wait(reads));
  for (const GetOutcome& read : reads) CHECK(ended(read.result()) == "ok");
  CHECK(guest.loop().run_until([this] { return proxy.counters().open == 1; }));
  CHECK(proxy.counters().connections == 2);
  CHECK(count(NodeHealth::suspect) == 1);
  CHECK(count(NodeHealth::down) == 0);
}

TEST_CASE_METHOD(BehindProxy, "The large replies to reads that have timed out make no node down", "[slow]") {
  const testing::Fault slow_link = begin_transfer(silence + silence / 2);
  CHECK(all_came(reads));
  CHECK(count(NodeHealth::suspect) == 1);
  CHECK(count(NodeHealth::down) == 0);
}

TEST_CASE_METHOD(BehindProxy, "A node that freezes during a transfer is down after twice the silence", "[slow]") {
  const testing::Fault slow_link = begin_transfer();
  REQUIRE(count(NodeHealth::down) == 0);
  const Lateness lateness;
  const TimePoint frozen = std::chrono::steady_clock::now();
  cluster.freeze(0);
  REQUIRE(guest.loop().run_until([this] { return count(NodeHealth::down) > 0; }));
  CHECK(std::chrono::steady_clock::now() - frozen < 2 * silence + silence / 10 + 10 * lateness.worst());
}

TEST_CASE_METHOD(BehindProxy, "A busy node that freezes is down in time, and gets two extra connections at most",
                 "[slow]") {
  std::optional<testing::Fault> refusal;
  if (GENERATE(false, true)) refusal = proxy.refuse();
  CAPTURE(refusal.has_value());
  const Lateness lateness;
  const TimePoint frozen = std::chrono::steady_clock::now();
  cluster.freeze(0);
  guest->get("small", [](const auto&) {});
  REQUIRE(guest.loop().run_until([this] { return count(NodeHealth::down) > 0; }));
  CHECK(std::chrono::steady_clock::now() - frozen < 2 * silence + silence / 10 + 10 * lateness.worst());

  REQUIRE(guest.loop().run_until([this] { return guest->stats().stream_reconnects >= 4; }, 30s));
  CHECK(proxy.counters().connections <= 3);
  CHECK(guest.loop().run_until([this] { return proxy.counters().open == 1; }));
}

}  // namespace norikv::slow_link_test
