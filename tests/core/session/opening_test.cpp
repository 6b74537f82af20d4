#include <algorithm>

#include "support/session_script.hpp"

namespace norikv::core_session_opening_test {

using namespace norikv::test;
using namespace std::chrono_literals;

bool blames_opening(const Submitted& operation) {
  const ErrorCause cause = operation.error().cause;
  return cause == ErrorCause::shard_opening || cause == ErrorCause::shard_count_unknown;
}

TEST_CASE("The request that opens a shard outlives the operations behind it, and is the only one") {
  Led script;
  const auto first = script.get(5);
  const auto opening = script.expect(a_get);
  CHECK(opening.opens());
  const auto write = script.put(5);
  const auto stale = script.get(5, {.consistency = Consistency::stale});
  const auto patient = script.get(5, {.timeout = 30s});
  for (int second = 0; second < 20; ++second) {
    script.wait(1s);
    script.claims(0, {0, 1});
  }
  for (const Submitted& operation : {first, write, stale}) {
    CHECK(operation.failed_with(ErrorCode::deadline_exceeded));
    CHECK(blames_opening(operation));
    CHECK_FALSE(operation.error().maybe_applied);
  }
  CHECK(script.quiet());
  CHECK_FALSE(script.cancelled(opening));

  script.answer(opening, not_leader());
  const auto next = script.expect(a_get);
  CHECK_FALSE(next.opens());
  script.answer(next, missing());
  CHECK(patient.succeeded());
}

TEST_CASE("A node opens at most 16 shards at once, and each answer lets the oldest waiting operation go on") {
  ClientOptions options = watched_nodes(1);
  options.total_shards = 64;
  Led script{options};
  std::vector<Submitted> reads;
  reads.reserve(20);
  for (std::uint32_t shard = 10; shard < 30; ++shard) reads.push_back(script.get(shard));
  const std::vector<OnWire> openings = script.unanswered();
  REQUIRE(openings.size() == 16);
  for (std::size_t i = 0; i < openings.size(); ++i) script.expect(a_get);

  const auto of_open_shard = script.get(0);
  script.answer(script.expect(a_get), missing());
  CHECK(of_open_shard.succeeded());

  script.cancel(reads[16]);
  script.answer(openings[3], missing());
  CHECK(script.expect(a_get).is_about(reads[17]));
  CHECK(script.quiet());
}

TEST_CASE("Openings are not limited at a node that answers, if its topology stream is refused or stays silent") {
  ClientOptions options = watched_nodes(1);
  options.total_shards = 64;
  Script script{options};
  for (std::uint32_t shard = 10; shard < 40; ++shard) script.get(shard);
  script.wait(wait_for_first_view);
  REQUIRE(script.unanswered().size() == 16);
  script.answer(script.expect(a_get), missing());
  SECTION("refused") { script.end_stream(0, 12, "unimplemented"); }
  SECTION("silent") { script.wait(options.connection.silence); }
  CHECK(script.unanswered().size() == 29);
}

TEST_CASE("A client warns once that it can't check its hint, if a node answers while its streams stay silent") {
  ClientOptions options = watched_nodes(1);
  options.pin_shards = false;
  Script script{options};
  const bool answers = GENERATE(true, false);
  if (answers) {
    script.get(3);
    script.wait(wait_for_first_view);
    script.answer(script.expect(a_get), missing());
  }
  script.wait(4 * options.connection.silence);
  CHECK(std::ranges::count(script.warnings, WarningKind::shard_count_unchecked, &WarningEvent::kind) ==
        (answers ? 1 : 0));
}

TEST_CASE("A reset stream does not show that the shard is open") {
  Led script;
  for (int i = 0; i < 3; ++i) script.get(5);
  core::Reply reset;
  reset.status = 13;
  reset.incident = core::Incident::stream_reset;
  script.answer(script.expect(a_get), reset);
  script.wait(100ms);
  CHECK(script.expect(a_get).opens());
  CHECK(script.quiet());
}

TEST_CASE("After a restart with a warm leader cache one read opens the shard, and writes wait for it") {
  const bool streams = GENERATE(true, false);
  Script script{streams ? watched_nodes(1) : nodes(1)};
  if (streams) script.claims(0, {5, 6});
  lead(script, 5, 0);
  script.wait(1ms);
  if (streams) {
    script.end_stream(0);
  } else {
    script.get(6);
    script.answer(script.expect(a_get), not_sent());
  }
  script.put(5, {.expected = Version{0, 1}});
  script.get(5);
  script.get(5);
  if (streams) script.wait(wait_for_first_view);
  CHECK(script.expect(a_get).opens());
  CHECK(script.quiet());
}

TEST_CASE("A node may have restarted if the stream that replaces a healthy one ends before its first view") {
  Script script{watched_nodes(1)};
  script.claims(0, {5, 6});
  lead(script, 5, 0);
  script.session().reopen_streams(script.now());
  script.wait(1ms);
  script.end_stream(0);
  script.wait(1ms);
  script.get(5);
  script.get(5);
  script.wait(wait_for_first_view);
  CHECK(script.expect(a_get).opens());
  CHECK(script.quiet());
}

TEST_CASE(
    "An opening in flight is still the only one if a view lists its shard, and the node may then have restarted") {
  Script script{watched_nodes(1)};
  script.claims(0, {});
  script.get(5);
  REQUIRE(script.expect(a_get).opens());
  script.claims(0, {5});
  script.end_stream(0);
  script.wait(1ms);
  script.get(5);
  script.wait(wait_for_first_view);
  CHECK(script.quiet());
}

TEST_CASE("A node whose stream stays silent may have restarted") {
  Led script;
  script.wait(4s);
  script.get(1);
  script.get(1);
  CHECK(script.expect(a_get).opens());
  CHECK(script.quiet());
}

TEST_CASE("After a restart that shows only as a timeout, the retry may open the shard") {
  Script script{nodes(1)};
  lead(script, 5, 0);
  script.get(5);
  const auto first = script.expect(a_get);
  CHECK_FALSE(first.opens());
  script.answer(first, timed_out());
  script.wait(25ms);
  CHECK(script.expect(a_get).opens());
}

TEST_CASE("A request without an answer is retried once a view shows that its shard is open") {
  Led script;
  const auto read = script.get(5);
  const auto opening = script.expect(a_get);
  script.claims(0, {5});
  script.wait(1100ms);
  const auto further = script.expect(a_get);
  script.answer(GENERATE(true, false) ? opening : further, missing());
  CHECK(read.succeeded());
  script.wait(1s);
  REQUIRE(script.unanswered().size() == 1);
  CHECK(script.cancelled(script.unanswered()[0]));
}

TEST_CASE("Opening requests at two silent nodes do not keep a search from the third") {
  Script script{nodes(3)};
  const auto read = script.get(3);
  script.wait(1250ms);
  const auto first = script.expect(a_get, 0);
  const auto second = script.expect(a_get, 1);
  script.answer(script.expect(a_get, 2), missing());
  CHECK(read.succeeded());
  CHECK_FALSE(script.cancelled(first));
  CHECK_FALSE(script.cancelled(second));
}

TEST_CASE("Opening requests do not use up the trials of an open breaker") {
  Led script;
  for (int i = 0; i < 5; ++i) script.get(0, {.timeout = 1ms});
  script.wait(1ms);
  for (const OnWire& request : script.unanswered()) script.answer(request, called_off());
  REQUIRE(script.counters().requests.breaker_opens.value() == 1);
  for (std::uint32_t shard = 2; shard < 7; ++shard) script.get(shard);
  for (int i = 0; i < 5; ++i) CHECK(script.expect(a_get).opens());
  const auto read = script.get(0);
  script.wait(1s);
  CHECK(script.expect(a_get).is_about(read));
}

TEST_CASE("A node that has never answered is not said to open a shard") {
  Script script{watched_nodes(1)};
  const auto read = script.get(5);
  script.wait(5s);
  CHECK_FALSE(blames_opening(read));
}

TEST_CASE("Gets that wait because the number of shards is unknown say so, unless an opening is slow") {
  const bool is_answered = GENERATE(true, false);
  ClientOptions options = watched_nodes(1);
  options.total_shards.reset();
  options.writes.confirm = Confirm::always;
  Led script{options};
  for (std::uint32_t shard = 100; shard < 400; ++shard) script.get(shard, {.timeout = 900ms});
  while (script.pending() > 0) {
    for (const OnWire& request : script.unanswered()) {
      if (is_answered) script.answer(request, missing());
    }
    script.wait(100ms);
  }
  const std::string& message = script.submitted().back().error().message;
  CAPTURE(is_answered, message);
  CHECK(message.starts_with(is_answered ? "while the number of shards is unknown"
                                        : "the shard is probably being opened"));
}

// --- the end of a program ---

namespace {

/// A get that has timed out, and has left its opening in flight.
struct Abandoned : Led<> {
  Abandoned() {
    get(5, {.timeout = 100ms});
    opening = expect(a_get);
    wait(100ms);
    REQUIRE(pending() == 0);
  }
  void wait_with_views(Duration time) {
    for (; time > 0s; time -= 1s) {
      claims(0, {0, 1});
      wait(1s);
    }
  }

  OnWire opening;
};

}  // namespace

TEST_CASE("An opening keeps the loop and a close going while the node sends views") {
  Abandoned script;
  const bool closes = GENERATE(false, true);
  if (closes) script.close(GENERATE(0s, 5s));
  script.wait_with_views(50s);
  CHECK(script.session().busy());
  CHECK_FALSE(script.session().closed());
  CHECK_FALSE(script.cancelled(script.opening));
  script.answer(script.opening, not_leader());
  CHECK_FALSE(script.session().busy());
  CHECK(script.session().closed() == closes);
}

TEST_CASE("An operation fails at the end of the grace period, although the close waits for its opening") {
  Led script;
  const auto read = script.get(5);
  const OnWire opening = script.expect(a_get);
  script.close(0s);
  CHECK(read.failed_with(ErrorCode::closed));
  CHECK_FALSE(script.cancelled(opening));
}

TEST_CASE("A program stops waiting for an opening when the views have been missing for twice the time of a silence") {
  Abandoned script;
  const bool closes = GENERATE(false, true);
  if (closes) script.close(0s);
  script.claims(0, {0, 1});
  script.wait(2 * ConnectionOptions{}.silence - 1ms);
  CHECK(script.session().busy());
  script.wait(1ms);
  CHECK_FALSE(script.session().busy());
  CHECK(script.session().closed() == closes);
}

TEST_CASE("A program waits for an opening until the view after the one that lists its shard") {
  Abandoned script;
  script.claims(0, {0, 1, 5});
  CHECK(script.session().busy());
  script.claims(0, {0, 1, 5});
  CHECK_FALSE(script.session().busy());
}

TEST_CASE("A client without views does not wait for an opening") {
  Script script{GENERATE(nodes(1), watched_nodes(1))};
  script.get(5);
  script.wait(wait_for_first_view);
  const OnWire opening = script.expect(a_get);
  script.close(0s);
  CHECK(script.cancelled(opening));
  CHECK(script.session().closed());
}

TEST_CASE("The time in which the loop is blocked does not count as a silence of the node") {
  Abandoned script;
  script.claims(0, {0, 1});
  if (GENERATE(false, true)) script.close();
  // A program can call the client without letting the loop read a view.
  for (int call = 0; call < 100; ++call) {
    script.block(100ms);
    script.get(0, {.timeout = 0s});
  }
  script.close();
  script.oversleep(0s);
  // Up to a second of the pause can't be told from an idle loop.
  script.wait(2 * ConnectionOptions{}.silence - 1s - 1ms);
  CHECK_FALSE(script.cancelled(script.opening));
  script.wait(1s + 1ms);
  CHECK(script.session().closed());
}

TEST_CASE("A close waits for an opening of a quarter of an hour") {
  Abandoned script;
  script.close();
  script.wait_with_views(15min - 1s);
  CHECK(script.now() < script.opening.deadline);
  CHECK_FALSE(script.cancelled(script.opening));
  const std::vector<detail::AwaitedOpening> awaited = script.session().awaited_openings();
  REQUIRE(awaited.size() == 1);
  CHECK(awaited.front().node == address_of(0));
  CHECK(awaited.front().shards == std::vector<std::uint32_t>{5});
}

}  // namespace norikv::core_session_opening_test
