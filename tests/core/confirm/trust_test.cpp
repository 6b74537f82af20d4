#include <norikv/routing.hpp>

#include "core/confirm/confirmer.hpp"
#include "support/session_script.hpp"
#include "support/write_modes.hpp"

// A server that reports real terms, and may lose writes all the same.
namespace norikv::core_trust_test {

using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

ClientOptions with(Confirm confirm) {
  ClientOptions options = watched_nodes(1);
  options.total_shards = 1;
  options.writes = test::pipelined_writes;
  options.writes.confirm = confirm;
  return options;
}

struct RealTerms : Script {
  explicit RealTerms(Confirm confirm) : Script(with(confirm)) { claims(0, {0}); }

  OnWire next(wire::Method method) {
    for (int i = 0; i < 3000 && quiet(); ++i) wait(1ms);
    return expect(method);
  }
  void read(Answer reply) {
    const OnWire request = next(a_get);
    wait(network);
    answer(request, std::move(reply));
  }
  void acknowledge(Duration takes) {
    const OnWire request = next(a_put);
    wait(network + takes);
    skip_rechecks();
    answer(request, written(++index, 1));
  }
  void confirm_puts(int count, Duration takes) {
    for (int i = 0; i < count; ++i) {
      put(0);
      read(missing());
      acknowledge(takes);
      read(found("value", index));
    }
  }

  Duration network{0};
  std::uint64_t index = 10;
};

Change append(const std::optional<Entry>& entry) { return Change::store((entry ? entry->value : "") + "+"); }

}  // namespace

TEST_CASE("A collision ends the trust in a server with real terms: writes are read back and paced again") {
  RealTerms script{Confirm::automatic};
  script.put(0);
  script.read(missing());
  script.acknowledge(150ms);
  script.put(0);
  const auto second = script.put(0);
  const OnWire one = script.expect(a_put), other = script.expect(a_put);
  script.wait(150ms);
  const bool collide = GENERATE(false, true);
  script.answer(one, written(20, 1));
  script.answer(other, written(collide ? 20 : 21, 1));
  CHECK(script.warnings.size() == (collide ? 1 : 0));
  CHECK(second.pending() == collide);
  if (collide) script.read(found("value", 20));
  CHECK(second.succeeded());

  script.put(0);
  script.put(0);
  script.expect(collide ? a_get : a_put);
  CHECK(script.quiet() == collide);
}

TEST_CASE("With an unknown shard count, equal versions suspend the trust until the count can show a collision") {
  // Both keys are in shard 0 of 2. With 4 shards they are together or apart.
  const bool are_together = GENERATE(false, true);
  const auto key_in = [](std::uint32_t of_4, std::uint64_t key) {
    while (jump_hash(key, 2) != 0 || jump_hash(key, 4) != of_4) ++key;
    return key;
  };
  core::Environment env{with(Confirm::automatic), 1};
  std::optional<core::ShardKnowledge> number{std::in_place, core::GivenShards{}};
  core::MeasuredOffsets measured{*number, env.random};
  core::Confirmer confirmer{env, *number, measured, 1};
  const TimePoint start{1h};
  core::CallRecord call;
  call.started = start;
  for (const std::uint64_t key : {key_in(2, 1), key_in(are_together ? 2 : 3, 1000)}) {
    core::Request request;
    request.key = key;
    request.lane = 0;
    confirmer.on_acknowledged(call, {1, 5}, start + 150ms);
    CHECK(confirmer.trusts(0));
    confirmer.detect_collision(request, call, "a:1", {1, 5}, 2, start + 150ms);
  }
  CHECK_FALSE(confirmer.trusts(0));
  CHECK(env.counters.writes.write_collisions.value() == 0);

  number.emplace(core::GivenShards{.number = 4, .is_pinned = true});
  confirmer.judge_suspects();
  CHECK(confirmer.trusts(0) == !are_together);
  CHECK(env.counters.writes.write_collisions.value() == (are_together ? 1 : 0));
}

TEST_CASE(
    "By default a real term earns no trust, and a server is trusted only while it says that it keeps its writes") {
  RealTerms script{WriteOptions{}.confirm};
  script.confirm_puts(2, 150ms);
  script.put(0);
  script.read(missing());
  Answer kept = written(++script.index, 1);
  kept.body->append(wire::keeps_writes_field);
  script.answer(script.next(a_put), kept);
  CHECK(script.quiet());
  script.put(0);
  script.acknowledge(1ms);
  script.expect(a_get);
}

TEST_CASE("With Confirm::always a server with real terms gets paced writes") {
  RealTerms script{Confirm::always};
  script.confirm_puts(1, 150ms);
  script.put(0);
  script.put(0);
  CHECK(script.unanswered().size() == 1);
}

TEST_CASE("With real terms, a prompt read-back proves something only after writes were seen to wait for commits") {
  RealTerms script{Confirm::always};
  const int kind = GENERATE(0, 1, 2);
  bool has_interval = false;
  SECTION("three slow writes") {
    script.confirm_puts(2, 150ms);
    has_interval = true;
  }
  SECTION("two slow writes") { script.confirm_puts(1, 150ms); }
  SECTION("a fast write between slow ones") {
    script.confirm_puts(5, 150ms);
    script.confirm_puts(1, 1ms);
    script.confirm_puts(1, 150ms);
  }
  SECTION("a slow network") {
    script.network = 45ms;
    script.confirm_puts(5, 1ms);
  }
  const auto write = kind == 0 ? script.update(0, append) : script.put(0);
  script.read(kind == 2 ? missing() : found("old", 3));
  script.acknowledge(150ms);
  script.read(kind == 2 ? missing() : found("other", script.index + 1));
  // The update has a conflict, the first put is replaced, and the second one is lost.
  CHECK(write.pending() == has_interval);
  if (!has_interval) CHECK(write.error().maybe_applied);
}

}  // namespace norikv::core_trust_test
