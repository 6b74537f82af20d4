#include <algorithm>
#include <map>

#include "client/guest.hpp"

namespace norikv::combine_test {

using namespace norikv::test;

namespace {

auto append(std::string text) {
  return [text = std::move(text)](const std::optional<Entry>& entry) {
    return Change::store((entry ? entry->value : "") + text);
  };
}

struct Combining {
  Cluster cluster = start();
  int turns = 0;
  Guest guest{
      {.nodes = cluster.addresses(), .total_shards = 4, .timeout = 30s, .around_callbacks = [this](const auto& run) {
         ++turns;
         run();
       }}};

  /// The node answers nothing until all that `submit` has submitted is waiting.
  template <class Submit>
  void at_once(Submit submit) {
    REQUIRE(ended(guest.get("key")) == "ok");
    cluster.freeze(0);
    submit();
    guest->post([this] { cluster.thaw(0); });
  }
};

}  // namespace

TEST_CASE_METHOD(Combining, "Of a thousand puts of one key the first and the last are sent") {
  const std::vector<PutOutcome> puts(1000);
  at_once([&] {
    for (std::size_t i = 0; i < puts.size(); ++i) guest->put("key", std::to_string(i), puts[i].callback());
  });
  REQUIRE(guest.wait(puts));
  REQUIRE(std::ranges::all_of(puts, [](const auto& put) { return ended(put) == "ok"; }));
  CHECK(cluster.stored("key") == "999");
  CHECK(cluster.counters().applied_writes == 2);
  CHECK(puts[500].result()->version == Version{});
  CHECK(puts.back().result()->version == guest.get("key").value()->version);
}

TEST_CASE_METHOD(Combining, "A thousand updates of one key run over several turns, and a drain waits for all") {
  std::map<int, int> ran_in_turn;
  int succeeded = 0, before_drain = -1;
  const auto count = [&](const std::optional<Entry>& entry) {
    ++ran_in_turn[turns];
    return append("x")(entry);
  };
  at_once([&] {
    for (int i = 0; i < 1000; ++i)
      guest->update("key", count, [&](const auto& result) { succeeded += result ? 1 : 0; });
  });
  guest->drain([&] { before_drain = succeeded; });
  REQUIRE(guest.loop().run_until([&] { return before_drain >= 0; }));
  CHECK(before_drain == 1000);
  for (const auto& turn : ran_in_turn) CHECK(turn.second <= 256);
  CHECK(cluster.stored("key") == std::string(1000, 'x'));
  CHECK(cluster.counters().applied_writes == 1);
  CHECK((guest->stats().operations == 0 && guest->stats().bytes == 0));
}

TEST_CASE_METHOD(Combining, "Each update has the value that it has stored or kept, also in a combined write") {
  const auto keep = [](const std::optional<Entry>&) { return Change::keep(); };
  const std::vector<Outcome<Updated>> updates(4);
  at_once([&] {
    guest->update("key", keep, updates[0].callback());
    guest->update("key", append("a"), updates[1].callback());
    guest->update("key", keep, updates[2].callback());
    guest->update("key", append("b"), updates[3].callback());
  });
  REQUIRE(guest.wait(updates));
  std::vector<std::optional<std::string>> values;
  for (const auto& update : updates) values.push_back(update.result().value().value);
  CHECK(values == decltype(values){std::nullopt, "a", "a", "ab"});
}

TEST_CASE_METHOD(Combining, "Combined updates end alone if they are cancelled, late, invalid or out of scope") {
  const std::vector<Outcome<Updated>> updates(6);
  Scope scope;
  cluster.freeze(0);
  guest->update("key", append("a"), updates[0].callback());
  guest->update("key", append("b"), updates[1].callback()).cancel();
  guest->update("key", {.timeout = 10ms}, append("c"), updates[2].callback());
  guest->update("key", append(std::string(max_value_size, 'd')), updates[3].callback());
  guest->update("key", {.scope = scope}, append("e"), updates[4].callback());
  guest->update("key", append("f"), updates[5].callback());
  REQUIRE(guest.wait(updates[2]));
  scope.end();
  cluster.thaw(0);
  REQUIRE(guest.wait(updates[5]));
  std::string ends;
  for (const auto& update : updates) ends += ended(update) + ", ";
  CHECK(ends == "ok, cancelled, deadline_exceeded, invalid_argument, no callback, ok, ");
  CHECK(cluster.stored("key") == "af");
}

TEST_CASE_METHOD(Combining, "An update that arrives during a read does not rely on it unless a write checks it") {
  const Outcome<Updated> later;
  std::string seen;
  const auto look = [&](const std::optional<Entry>& entry) {
    seen = entry ? entry->value : "";
    return Change::keep();
  };
  const auto change_behind_the_read = [&](const auto&) {
    cluster.seed("key", "new");
    return Change::keep();
  };
  at_once([&] {
    guest->update("key", change_behind_the_read, {});
    guest->update("key", look, later.callback());
  });
  REQUIRE(guest.wait(later));
  CHECK(seen == "new");
}

TEST_CASE_METHOD(Combining, "An unknown outcome is reported to all updates of a combined write") {
  const auto fault =
      cluster.reply_with(testing::replies::commit_timeout(), {.method = testing::Method::put, .times = 1});
  const std::vector<Outcome<Updated>> updates(3);
  for (const auto& update : updates) guest->update("key", append("x"), update.callback());
  REQUIRE(guest.wait(updates));
  for (const auto& update : updates) CHECK(update.error().maybe_applied);
  CHECK(cluster.stored("key") == "xxx");
}

TEST_CASE_METHOD(Combining, "Waiting writes of all kinds keep their order, and have the grace period of a close") {
  const Duration grace = GENERATE(0s, 60s);
  const Outcome<Updated> last;
  const PutOutcome late;
  guest->put("key", "a", {});
  guest->remove("key", {});
  guest->put("key", "b", {.precondition = absent}, {});
  guest->update("key", append("c"), last.callback());
  guest->close({.grace = grace}, {});
  guest->put("key", "d", late.callback());
  REQUIRE(guest.loop().run_until_idle());
  CHECK(ended(last) == (grace > 0s ? "ok" : "closed"));
  CHECK(ended(late) == "closed");
  CHECK(cluster.stored("key").value_or("") == (grace > 0s ? "bc" : ""));
}

}  // namespace norikv::combine_test
