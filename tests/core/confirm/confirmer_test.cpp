#include "core/confirm/confirmer.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_confirmer_test {

using namespace norikv::core;
using namespace std::chrono_literals;

struct Part : test::CoreParts {
  static CallRecord call(TimePoint started) {
    CallRecord record;
    record.started = started;
    return record;
  }

  ShardKnowledge shards{{.number = 4, .is_pinned = true}};
  MeasuredOffsets measured{shards, env.random};
  Confirmer confirmer{env, shards, measured, 3};
  core::Operation& put = add(wire::Method::put);
};

TEST_CASE_METHOD(Part, "A node is trusted once it has answered with a real term") {
  CallRecord write = call(start);
  confirmer.on_acknowledged(write, {0, 5}, start);
  write.node = 1;
  confirmer.on_acknowledged(write, {3, 5}, start);
  CHECK_FALSE(confirmer.trusts(0));
  CHECK(confirmer.trusts(1));
}

TEST_CASE_METHOD(Part, "Combined writes back off for the same few commits, whether they have won or lost") {
  Request request;
  CHECK(confirmer.commits_to_spread(request, 0, 16, start) == 16);
  request.is_group = true;
  CHECK(confirmer.commits_to_spread(request, 0, 16, start) == 3);
  CHECK(confirmer.commits_to_spread(request, 0, 1, start) == 3);
  CHECK(confirmer.commits_to_spread(request, 0, 0, start) == 0);
}

TEST_CASE_METHOD(Part, "An acknowledgement behind an overdue timer is dated back to that timer") {
  confirmer.on_sent(start);
  CHECK(confirmer.earliest_arrival(call(start), start + 10ms) == start + 10ms);
  CHECK(confirmer.earliest_arrival(call(start), start + 1s) == start + 25ms);
}

TEST_CASE_METHOD(Part, "A read-back that a blocked loop has delayed does not count as slow") {
  CHECK(confirmer.was_slow(call(start), start + 60ms));
  confirmer.on_sent(start);  // its timer is overdue below
  CHECK_FALSE(confirmer.was_slow(call(start), start + 60ms));
}

TEST_CASE_METHOD(Part, "A slow read proves nothing of a write without an answer") {
  confirmer.on_read(call(start), start + 1ms);
  CHECK_FALSE(confirmer.detect_stall(call(start), start + 2ms));
  CHECK(confirmer.detect_stall(call(start), start + 1s));
}

TEST_CASE_METHOD(Part, "The version of a confirmed write is the one that was read back") {
  WriteHistory history;
  history.before = Before{};
  history.sent = start;
  confirmer.on_sent(start);
  history.answered = true;
  history.version = {0, 5};
  history.at = start + 20ms;
  CHECK(confirmer.judge(put.request(), history, std::nullopt, start + 21ms).fate == Fate::lost);
  Entry found;
  found.value = "new";
  found.version = {1, 9};
  const Confirmer::Finding finding = confirmer.judge(put.request(), history, found, start + 21ms);
  CHECK(finding.fate == Fate::kept);
  CHECK(finding.version == found.version);
}

// With too few shards, the offset of one shard of the client may have come from another shard of the server.
TEST_CASE_METHOD(Part, "An offset from before a change of the number of shards leaves no write unconfirmed") {
  put.request().conditional.emplace();
  WriteHistory history;
  history.before = Before{};
  history.sent = history.at = start;
  history.answered = true;
  history.version = {0, 5};
  const auto fate_at = [&](Version found) {
    return confirmer.judge(put.request(), history, Entry{"new", found}, start).fate;
  };
  for (int i = 0; i < 3; ++i) REQUIRE(fate_at({0, 5}) == Fate::kept);
  confirmer.forget_shards();
  CHECK(fate_at({0, 105}) == Fate::kept);
}

// A missing entry proves no loss here: the write may have been stored and then removed.
TEST_CASE_METHOD(Part, "A write whose read-back shows that the shard stores writes does not count as a loss") {
  WriteHistory history;
  history.before = Before{Version{0, 4}};
  history.sent = start;
  history.answered = true;
  history.version = {0, 5};
  history.at = start + 20ms;
  static_cast<void>(confirmer.judge(put.request(), history, std::nullopt, start + 21ms));
  CHECK(confirmer.count_loss(put.request(), "a:1", start, start + 21ms) == 0);
  CHECK(confirmer.count_loss(put.request(), "a:1", start + 30ms, start + 50ms) == 1);
}

// A read-back that finds the write ends the series by itself, without a comparison with the first read.
TEST_CASE_METHOD(Part, "A stored write ends a series of losses, also if its first read has failed") {
  CHECK(confirmer.count_loss(put.request(), "a:1", start, start + 20ms) == 1);
  WriteHistory history;
  history.sent = start + 30ms;
  history.answered = true;
  history.version = {0, 5};
  history.at = start + 50ms;
  REQUIRE(confirmer.judge(put.request(), history, Entry{"new", {0, 5}}, start + 51ms).fate == Fate::kept);
  CHECK(confirmer.count_loss(put.request(), "a:1", start + 60ms, start + 80ms) == 1);
}

TEST_CASE_METHOD(Part, "Pacing follows a longer route, and the round trip of proofs does not") {
  confirmer.on_read(call(start), start + 2ms);
  for (const Duration later : {1s, 2s, 3s}) confirmer.on_read(call(start + later), start + later + 300ms);
  CHECK_FALSE(confirmer.was_slow(call(start + 3s), start + 3300ms));
  CHECK(confirmer.detect_stall(call(start + 3s), start + 3300ms));
  CHECK(confirmer.round_trip(0) == 2ms);
}

}  // namespace norikv::core_confirmer_test
