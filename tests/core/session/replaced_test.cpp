#include "support/session_script.hpp"
#include "support/write_modes.hpp"

// A put or remove that another client's write has replaced within its commit.
namespace norikv::core_session_replaced_test {

using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

ClientOptions confirming(WriteOptions writes = test::ordered_writes, std::size_t count = 1) {
  ClientOptions options = watched_nodes(count);
  options.writes = writes;
  return options;
}

struct Contended : Led<> {
  explicit Contended(ClientOptions options = confirming()) : Led(std::move(options)) {}

  void read(Answer found) { answer(expect(a_get), std::move(found)); }
  /// Acknowledges a write request after a commit.
  void acknowledge(const OnWire& write, Duration takes = 150ms) {
    wait(takes);
    index += 2;
    answer(write, write.method == a_put ? written(index) : removed(index));
  }
  /// Another client's write follows the request in its commit.
  void replace(const OnWire& write) {
    acknowledge(write);
    read(found("other " + std::to_string(index), index + 1));
  }
  void replace_first(wire::Method method = a_put) {
    read(found("old", index));
    replace(expect(method));
  }
  OnWire repetition(wire::Method method = a_put) {
    wait(39ms);
    REQUIRE(quiet());
    for (int i = 0; i < 82 && quiet(); ++i) wait(1ms);
    return expect(method);
  }
  [[nodiscard]] std::uint64_t repeated() const { return counters().writes.replaced_writes_repeated.value(); }
  [[nodiscard]] std::uint64_t given_up() const { return counters().writes.replaced_writes_given_up.value(); }

  std::uint64_t index = 3;
};

bool has_given_up(const Submitted& write) {
  return write.failed_with(ErrorCode::aborted) && write.error().maybe_applied &&
         write.error().cause == ErrorCause::concurrent_write;
}

Change append(const std::optional<Entry>& entry) { return Change::store((entry ? entry->value : "") + "+"); }

}  // namespace

TEST_CASE("A put that was replaced within its commit is sent again after a pause") {
  Contended script;
  const auto put = script.put(0);
  script.replace_first();
  CHECK(put.pending());
  script.acknowledge(script.repetition());
  script.read(found("value", script.index));
  CHECK(put.succeeded());
  CHECK(put.version() == Version{0, script.index});
  CHECK(script.repeated() == 1);
  CHECK(script.given_up() == 0);
  CHECK(script.counters().writes.lost_writes_repeated.value() == 0);
}

TEST_CASE("A remove that was replaced within its commit is sent again") {
  Contended script;
  const auto remove = script.remove(0);
  script.replace_first(a_remove);
  script.acknowledge(script.repetition(a_remove));
  script.read(missing());
  CHECK(remove.succeeded());
  CHECK(script.repeated() == 1);
  CHECK(script.given_up() == 0);
}

TEST_CASE("Each repetition of a replaced write has a new automatic idempotency key") {
  Contended script;
  script.put(0, {.idempotent = true});
  script.replace_first();
  const OnWire second = script.repetition();
  script.replace(second);
  CHECK_FALSE(second.suffix.empty());
  CHECK(script.repetition().suffix != second.suffix);
}

TEST_CASE("A replaced write under the user's idempotency key gives up at once") {
  Contended script{confirming(test::ordered_writes, GENERATE(1U, 3U))};
  const auto put = script.put(0, {.users_idempotency = true});
  script.replace_first();
  CHECK(has_given_up(put));
  CHECK(put.error().advice() == Advice::do_not_retry);
  CHECK(script.given_up() == 1);
}

TEST_CASE("A replaced write is not repeated if somebody can have built on its value") {
  Contended script;
  const bool is_bulk = GENERATE(false, true);
  const auto put = script.put(0, {.repeatable = is_bulk, .is_bulk = is_bulk});
  script.read(found("old", 3));
  const OnWire write = script.expect(a_put);
  SECTION("the read-back was late") {
    script.acknowledge(write);
    script.wait(76ms);
  }
  SECTION("the acknowledgement was late") { script.acknowledge(write, 201ms); }
  SECTION("the acknowledgement waited in a blocked loop") {
    script.block(110ms);
    script.answer(write, written(script.index += 2));
  }
  SECTION("the server has no commit interval") { script.acknowledge(write, 1ms); }
  script.read(found("value+", script.index + 1));
  CHECK(has_given_up(put));
  CHECK(script.quiet());
  CHECK(script.given_up() == 1);
}

TEST_CASE("One slow write to a server without a commit interval is not repeated either") {
  Contended script;
  script.put(0);
  script.read(missing());
  script.acknowledge(script.expect(a_put), 1ms);
  script.read(found("value", script.index));
  const auto put = script.put(0);
  script.replace_first();
  CHECK(has_given_up(put));
}

TEST_CASE("A replaced put with a time to live is repeated only if it can't have expired") {
  const bool is_short = GENERATE(false, true);
  Contended script;
  const auto put = script.put(0, {.ttl = is_short ? 100ms : 1000ms});
  script.replace_first();
  CHECK((is_short ? has_given_up(put) : put.pending()));
}

TEST_CASE("A write that is always replaced gives up after 8 repetitions") {
  Contended script;
  const auto put = script.put(0, {.timeout = 60s});
  script.replace_first();
  for (int i = 0; i < 8; ++i) script.replace(script.repetition());
  CHECK(has_given_up(put));
  CHECK(put.error().message == "another client's write has replaced this one, and may be an update of the older value");
  CHECK(script.repeated() == 8);
  CHECK(script.given_up() == 1);
}

TEST_CASE("A repetition that is lost is sent again like any lost write") {
  Contended script;
  const auto put = script.put(0);
  script.replace_first();
  script.acknowledge(script.repetition());
  script.read(found("other 5", 6));
  script.wait(500ms);
  script.read(found("other 5", 6));
  script.acknowledge(script.expect(a_put));
  script.read(found("value", script.index));
  CHECK(put.succeeded());
}

TEST_CASE("A replaced write is repeated only while it has the time for a write, so it does not time out") {
  for (Duration timeout = 200ms; timeout < 2s; timeout += 70ms) {
    Contended script;
    const TimePoint deadline = script.now() + timeout;
    const auto put = script.put(0, {.timeout = timeout});
    script.replace_first();
    while (put.pending()) {
      const OnWire again = script.repetition();
      CHECK(script.now() <= deadline - 399ms);
      script.replace(again);
    }
    CHECK(has_given_up(put));
    CHECK((script.repeated() == 8 || deadline - script.now() < 520ms));
  }
}

TEST_CASE("A later write of the client waits for the repetition, so that the repetition can't overwrite it") {
  Contended script{confirming(
      GENERATE(values({test::ordered_writes, test::pipelined_writes, WriteOptions{.in_flight_per_shard = 0}})))};
  const auto put = script.put(0, {.ordered_as = "key"});
  const auto later = script.put(0, {.ordered_as = "key"});
  script.replace_first();
  const OnWire again = script.repetition();
  CHECK(again.is_about(put));
  SECTION("until it is confirmed") {
    script.acknowledge(again);
    script.read(found("value", script.index));
  }
  SECTION("or can no longer be applied") {
    script.answer(again, lost());
    script.wait(499ms);
    CHECK(script.quiet());
    script.wait(1ms);
  }
  CHECK(script.expect(a_get).is_about(later));
}

TEST_CASE("A replaced write gives way to a write with little time that waits for its key, or in shard order") {
  const bool by_key = GENERATE(false, true);
  Contended script{confirming(by_key ? test::pipelined_writes : test::ordered_writes)};
  const auto put = script.put(0, {.ordered_as = "key"});
  script.update(0, append, {.timeout = 600ms}, by_key ? "key" : "another");
  script.replace_first();
  CHECK(has_given_up(put));
  CHECK_FALSE(script.expect(a_get).is_about(put));
  CHECK(script.repeated() == 0);
  CHECK(script.given_up() == 1);
}

TEST_CASE("A repetition leaves one waiting write 1.6 s, which is its own time and that of three conflicts") {
  const bool has_time = GENERATE(false, true);
  Contended script;
  const auto put = script.put(0);
  // The repetition would be sent between 190 and 270 ms from now.
  const auto later = script.put(0, {.timeout = has_time ? 1880ms : 1780ms});
  script.replace_first();
  if (has_time) {
    script.acknowledge(script.repetition());
    script.read(found("value", script.index));
  }
  CHECK((has_time ? put.succeeded() : has_given_up(put)));
  CHECK(script.given_up() == (has_time ? 0 : 1));
  script.read(found("old", script.index));
  script.acknowledge(script.expect(a_put));
  script.read(found("value", script.index));
  CHECK(later.succeeded());
}

TEST_CASE("A replaced write is repeated although writes of other keys wait for room in its shard") {
  Contended script{confirming({.in_flight_per_shard = 2})};
  const auto put = script.put(0);
  script.put(0);
  script.wait(10ms);
  script.read(found("old", 3));
  script.expect(a_get);  // of the second write, which stays in flight
  script.put(0);
  script.replace(script.expect(a_put));
  CHECK(script.repetition().is_about(put));
}

TEST_CASE("Puts that are always replaced and arrive three times a second all give up, with time to spare") {
  Contended script{confirming(GENERATE(values({test::ordered_writes, test::pipelined_writes})))};
  for (int time = 0; time < 20'000 || script.pending() > 0; time += 5) {
    if (time < 20'000 && time % 335 == 0) {
      // A repetition may use one of the three spare writes of `RepetitionLimit`. The last put has none behind it.
      const Duration limit = time + 335 < 20'000 ? 5s - 2 * core::server::time_for_a_write : Duration{5s};
      script.when_told(script.put(0, {.ordered_as = "key"}),
                       [&, limit, began = script.now()] { CHECK(script.now() - began < limit); });
    }
    for (const OnWire& request : script.unanswered()) {
      if (request.method == a_get) script.answer(request, found(std::to_string(script.index), script.index));
      if (request.method == a_put && script.now() >= request.started + 150ms)
        script.answer(request, written(script.index++));
    }
    script.wait(5ms);
  }
  CHECK(std::ranges::all_of(script.submitted(), has_given_up));
  CHECK(script.given_up() == 60);
  CHECK(script.repeated() > 10);
}

TEST_CASE("A replaced write that has to end before its repetition is sent is maybe_applied") {
  Contended script;
  const auto put = script.put(0);
  script.replace_first();
  SECTION("cancelled") {
    script.cancel(put);
    CHECK(put.failed_with(ErrorCode::cancelled));
  }
  SECTION("closed") {
    script.close();
    CHECK(put.failed_with(ErrorCode::closed));
  }
  SECTION("the loop was blocked past its deadline") {
    script.oversleep(6s);
    CHECK(put.failed_with(ErrorCode::deadline_exceeded));
  }
  CHECK(put.error().maybe_applied);
  CHECK(script.quiet());
}

TEST_CASE("A replaced write gives up during a close that leaves too little time") {
  Contended script;
  const auto put = script.put(0);
  script.close(500ms);
  script.replace_first();
  CHECK(has_given_up(put));
}

TEST_CASE("A replaced write is repeated during a close that leaves enough time") {
  Contended script;
  const auto put = script.put(0);
  script.close(2s);
  script.replace_first();
  CHECK(script.repetition().is_about(put));
}

TEST_CASE("A replaced write is maybe_applied if its repetition is refused, or is not confirmed") {
  Contended script;
  const auto put = script.put(0);
  script.replace_first();
  const OnWire again = script.repetition();
  SECTION("refused") { script.answer(again, status(7, "denied")); }
  SECTION("a late read-back finds nothing") {
    script.acknowledge(again);
    script.wait(76ms);
    script.read(missing());
  }
  CHECK(put.error().maybe_applied);
}

TEST_CASE("A replaced write that ends while its repetition can still be applied is maybe_applied") {
  Contended script;
  const auto put = script.put(0, {.repeatable = GENERATE(false, true)});
  script.replace_first();
  const OnWire again = script.repetition();
  SECTION("cancelled on the wire") { script.cancel(put); }
  SECTION("closed on the wire") { script.close(); }
  SECTION("no answer") { script.wait(5s); }
  SECTION("the connection breaks") {
    script.answer(again, lost());
    script.cancel(put);
  }
  SECTION("acknowledged and not read back") {
    script.acknowledge(again);
    script.cancel(put);
  }
  CHECK(put.error().maybe_applied);
  CHECK(script.given_up() == 0);
}

TEST_CASE("A replaced write is not repeated at a new leader, which may have it") {
  Contended script{confirming(test::ordered_writes, 2)};
  const auto put = script.put(0);
  script.replace_first();
  const bool was_sent = GENERATE(false, true);
  if (was_sent) script.repetition();
  script.claims(0, {}, {0});
  script.claims(1, {0});
  CHECK(put.error().maybe_applied);
  CHECK(script.quiet());
}

TEST_CASE("After a late read-back a write is sent again only if its user has made it repeatable") {
  const wire::Method method = GENERATE(a_put, a_remove);
  const bool repeatable = GENERATE(false, true);
  const bool is_bulk = GENERATE(false, true);
  const Write write{.repeatable = repeatable, .is_bulk = is_bulk};
  Contended script;
  const auto operation = method == a_put ? script.put(0, write) : script.remove(0, write);
  script.read(found("old", script.index));
  script.acknowledge(script.expect(method));
  script.wait(90ms);
  script.read(found("old+", script.index + 1));
  const bool repeats = repeatable && !is_bulk;
  if (repeats) {
    script.acknowledge(script.repetition(method));
    script.read(method == a_put ? found("value", script.index) : missing());
  }
  CHECK((repeats ? operation.succeeded() : has_given_up(operation)));
}

}  // namespace norikv::core_session_replaced_test
