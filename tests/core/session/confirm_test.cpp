#include "support/session_script.hpp"
#include "support/write_modes.hpp"

namespace norikv::core_session_confirm_test {

using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

/// One node that leads the shards 0 and 1. Its acknowledgements need confirmation.
struct Confirming : Script {
  explicit Confirming(WriteOptions writes = test::ordered_writes) : Script(options_with(writes)) { claims(0, {0, 1}); }

  static ClientOptions options_with(const WriteOptions& writes) {
    ClientOptions options = watched_nodes(1);
    options.writes = writes;
    return options;
  }
  /// Answers the first read of a write.
  void before(Answer answer) { this->answer(expect(a_get), std::move(answer)); }
  /// The same after the random delay against lockstep, which spans three commits at most.
  void before_after_delay(Answer answer) {
    for (Duration waited{0}; quiet() && waited < 3 * 150ms; waited += 1ms) wait(1ms);
    before(std::move(answer));
  }
  /// The write, acknowledged after the time that it takes.
  OnWire acknowledge(std::uint64_t index) {
    OnWire request = expect(a_put);
    wait(150ms);
    skip_rechecks();
    answer(request, written(index));
    return request;
  }
  void read_back(Answer answer) { before(std::move(answer)); }
};

Change store_more(const std::optional<Entry>& entry) { return Change::store((entry ? entry->value : "") + "+"); }

}  // namespace

TEST_CASE("A put is called back when it was read back, with the version that was read") {
  Confirming script;
  const auto put = script.put(0);
  script.before(missing());
  script.acknowledge(4);
  CHECK(put.pending());
  script.read_back(found("value", 11));
  CHECK(put.succeeded());
  CHECK(put.version() == Version{0, 11});
  CHECK(script.quiet());
  CHECK(script.counters().writes.confirmations.value() == 2);
}

TEST_CASE("A put that was acknowledged and lost is sent again, under another idempotency key") {
  Confirming script;
  const auto put = script.put(0, {.idempotent = true});
  script.before(found("old", 3));
  CHECK(script.acknowledge(4).suffix.empty());
  script.read_back(found("old", 3));
  CHECK(put.pending());
  script.wait(150ms);  // at a random moment of a commit tick, for others may write there too
  script.before(found("old", 3));
  CHECK_FALSE(script.acknowledge(5).suffix.empty());
  script.read_back(found("value", 4));
  CHECK(put.succeeded());
  CHECK(script.counters().writes.lost_writes_repeated.value() == 1);
  CHECK(script.counters().writes.write_collisions.value() == 0);
  CHECK(script.warnings.empty());
}

TEST_CASE("A put that somebody else may have overwritten fails with maybe_applied") {
  Confirming script;
  const auto put = script.put(0);
  script.before(found("old", 3));
  script.acknowledge(4);
  script.wait(76ms);
  script.read_back(found("other", 4));
  REQUIRE(put.failed_with(ErrorCode::aborted));
  CHECK(put.error().maybe_applied);
}

TEST_CASE("A remove is confirmed too") {
  Confirming script;
  const auto remove = script.remove(0);
  script.before(found("old", 3));
  for (const bool lost : {true, false}) {
    const auto request = script.expect(a_remove);
    script.answer(request, removed(4));
    script.read_back(lost ? found("old", 3) : missing());
    if (!lost) continue;
    script.wait(150ms);
    script.before(found("old", 3));
  }
  CHECK(remove.succeeded());
}

TEST_CASE("With Confirm::automatic a real term is trusted, and costs no reads after its first acknowledgement") {
  Confirming script{{.confirm = Confirm::automatic}};
  const auto first = script.put(0);
  script.before(missing());
  script.answer(script.expect(a_put), written(4, 2));
  CHECK(first.succeeded());
  CHECK(first.version() == Version{2, 4});
  const auto second = script.put(1);
  script.answer(script.expect(a_put), written(9, 2));
  CHECK(second.succeeded());
  CHECK(script.quiet());
  SECTION("until it has no terms any more") {
    const auto third = script.put(1);
    script.answer(script.expect(a_put), written(10));
    script.read_back(found("value", 3));
    CHECK(third.succeeded());
  }
}

TEST_CASE("Whether writes are confirmed can be chosen") {
  SECTION("always") {
    Confirming script{{.in_flight_per_shard = 1, .confirm = Confirm::always}};
    const auto put = script.put(0);
    script.before(missing());
    script.answer(script.expect(a_put), written(4, 2));
    CHECK(put.pending());
    script.read_back(found("value", 4));
    CHECK(put.succeeded());
  }
  SECTION("never") {
    Confirming script{{.in_flight_per_shard = 1, .confirm = Confirm::never}};
    const auto put = script.put(0);
    script.answer(script.expect(a_put), written(4));
    CHECK(put.succeeded());
    CHECK(put.version() == Version{0, 4});
  }
}

TEST_CASE("A write with a condition needs no read before it: the server has compared") {
  Confirming script;
  const auto put = script.put(0, {.expected = Version{0, 3}});
  script.acknowledge(4);
  SECTION("kept") {
    script.read_back(found("value", 4));
    CHECK(put.succeeded());
  }
  SECTION("lost: its condition is judged anew") {
    script.read_back(found("old", 3));
    script.wait(150ms);
    script.answer(script.expect(a_put), status(9, "Version mismatch: expected term=0 index=3, got term=0 index=5"));
    CHECK(put.failed_with(ErrorCode::precondition_failed));
    CHECK_FALSE(put.error().maybe_applied);
  }
  SECTION("somebody else was faster") {
    script.read_back(found("other", 4));
    CHECK(put.failed_with(ErrorCode::precondition_failed));
    CHECK_FALSE(put.error().maybe_applied);
    CHECK(put.error().mismatch->expected == Version{0, 3});
    CHECK(put.error().mismatch->actual == Version{0, 4});
  }
}

TEST_CASE("An update whose value was lost to somebody else's goes round again, after a random pause") {
  Confirming script;
  const auto update = script.update(0, store_more);
  script.before(found("", 1));
  script.acknowledge(2);
  script.read_back(found("other", 2));
  script.wait(150ms);
  script.before(found("other", 2));
  script.acknowledge(3);
  script.read_back(found("other+", 3));
  REQUIRE(update.succeeded());
  CHECK(update.updated()->rounds == 2);
  CHECK(update.updated()->version == Version{0, 3});
}

TEST_CASE("An update that was lost is written again as it was decided, if the key is as it was") {
  Confirming script;
  script.own_keys->offset = -1;
  const auto update = script.update(0, store_more);
  script.before(missing());
  script.acknowledge(1);
  script.read_back(missing());
  script.wait(150ms);
  script.before(missing());
  script.acknowledge(2);
  script.read_back(found("+", 1));
  script.wait(150ms);  // The client measures the offset.
  REQUIRE(update.succeeded());
  CHECK(update.updated()->rounds == 1);
}

TEST_CASE("An update that was lost fails its condition if the key has changed, and no time is left for a round") {
  Confirming script;
  script.own_keys->offset = -1;
  const TimePoint began = script.now();
  const auto update = script.update(0, store_more, {.timeout = 600ms});
  script.before(missing());
  script.acknowledge(1);
  script.read_back(missing());
  script.wait(began + 590ms - script.now());
  script.before(found("other", 2));
  CHECK(update.failed_with(ErrorCode::precondition_failed));
  CHECK_FALSE(update.error().maybe_applied);
}

TEST_CASE("A read-back does not wait again behind the reads that wait for a slot") {
  ClientOptions options = Confirming::options_with(test::ordered_writes);
  options.limits.in_flight_per_node = 1;
  Script script{options};
  script.claims(0, {0});
  const auto put = script.put(0);
  script.answer(script.expect(a_get), missing());
  const OnWire write = script.expect(a_put);
  for (int read = 0; read < 10; ++read) static_cast<void>(script.get(0));
  script.answer(write, written(1));
  OnWire next = script.expect(a_get);
  if (next.about != put.id()) {  // The first read may have got the slot of the write.
    script.answer(next, missing());
    next = script.expect(a_get);
  }
  CHECK(next.about == put.id());
}

TEST_CASE("Equal bytes with a larger index difference are another client's, and the update starts another round") {
  Confirming script;
  for (std::uint64_t index = 2; index <= 4; ++index) {  // the client learns the difference
    const auto first = script.update(0, store_more, {}, "key");
    script.before(found("", index - 1));
    script.acknowledge(index);
    script.read_back(found("+", index));
    CHECK(first.succeeded());
  }
  const auto second = script.update(0, store_more, {}, "key");
  script.before(found("+", 4));
  script.acknowledge(5);
  script.read_back(found("++", 6));
  CHECK(second.pending());
  script.before_after_delay(found("++", 6));
  script.acknowledge(7);
  script.read_back(found("+++", 7));
  CHECK(second.succeeded());
}

TEST_CASE("A write that may have taken effect is not repeated: the read came too late to tell") {
  Confirming script;
  SECTION("a put that is missing") {
    const auto put = script.put(0);
    script.before(missing());
    script.acknowledge(4);
    const auto read = script.expect(a_get);
    script.wait(76ms);
    script.answer(read, missing());
    CHECK(put.failed_with(ErrorCode::aborted));
    CHECK(put.error().maybe_applied);
    CHECK(put.error().advice() == Advice::retry_later);
  }
  SECTION("an update whose key has changed") {
    const auto update = script.update(0, store_more);
    script.before(missing());
    script.acknowledge(4);
    const auto read = script.expect(a_get);
    script.wait(76ms);
    script.answer(read, found("other", 1));
    CHECK(update.failed_with(ErrorCode::precondition_failed));
    CHECK(update.error().maybe_applied);
  }
  CHECK(script.quiet());
}

TEST_CASE("A write under the user's own idempotency key is never sent under another one") {
  Confirming script;
  const auto put = script.put(0, {.users_idempotency = true});
  script.before(found("old", 3));
  script.acknowledge(4);
  script.read_back(found("old", 3));
  CHECK(put.failed_with(ErrorCode::aborted));
  CHECK(put.error().maybe_applied);
  CHECK(script.quiet());
}

TEST_CASE("A write whose key may not be read fails, and its error names the option that would permit it") {
  Confirming script;
  const auto forbidden = status(7, "this token may only write");
  const bool is_sent = GENERATE(false, true);
  // A put with a version is the only one that is sent without a first read.
  const auto put = script.put(0, {.expected = is_sent ? std::optional{Version{0, 3}} : std::nullopt});
  if (is_sent) script.answer(script.expect(a_put), written(4));
  script.answer(script.expect(a_get), forbidden);
  REQUIRE(put.failed_with(ErrorCode::permission_denied));
  CHECK(put.error().maybe_applied == is_sent);
  CHECK(put.error().cause == ErrorCause::read_denied);
  CHECK(put.error().message.contains("confirm=never"));
  CHECK(put.error().message.contains("this token may only write"));
  CHECK(script.quiet());
}

TEST_CASE("A write that can't be read back in time may have been applied, and frees its place") {
  Confirming script;
  const auto put = script.put(0, {.timeout = 400ms});
  const auto next = script.put(0);
  script.before(missing());
  script.acknowledge(4);
  SECTION("the server is silent") {
    script.wait(250ms);
    CHECK(put.failed_with(ErrorCode::deadline_exceeded));
  }
  SECTION("its answer can't be read") {
    script.read_back(garbage());
    CHECK(put.failed_with(ErrorCode::protocol));
  }
  SECTION("its user cancels it") {
    script.cancel(put);
    CHECK(put.failed_with(ErrorCode::cancelled));
  }
  SECTION("the client is closed") {
    script.close();
    CHECK(put.failed_with(ErrorCode::closed));
  }
  CHECK(put.error().maybe_applied);
  REQUIRE(next.pending() == (put.error().code != ErrorCode::closed));
  if (next.pending()) CHECK(script.expect(a_get).is_about(next));
}

TEST_CASE("A put whose key can't be read for another reason is written, and judged by what is there then") {
  Confirming script;
  const auto put = script.put(0);
  script.before(garbage());
  script.acknowledge(4);
  SECTION("itself") {
    script.read_back(found("value", 4));
    CHECK(put.succeeded());
  }
  SECTION("something else") {
    script.read_back(found("other", 4));
    CHECK(put.failed_with(ErrorCode::aborted));
    CHECK(put.error().maybe_applied);
  }
}

TEST_CASE("A write is read back from the node that leads its shard by then") {
  Script script{[] {
    ClientOptions options = watched_nodes(2);
    options.writes.confirm = Confirm::always;
    return options;
  }()};
  script.claims(0, {0});
  script.claims(1, {}, {0});
  const auto put = script.put(0);
  script.answer(script.expect(a_get, 0), missing());
  script.answer(script.expect(a_put, 0), written(1, 1));
  const auto read = script.expect(a_get, 0);
  script.claims(0, {}, {0});
  script.claims(1, {0});
  script.answer(read, not_leader());
  script.answer(script.expect(a_get, 1), found("value", 1));
  CHECK(put.succeeded());
}

TEST_CASE("Writes of one key keep their order while those of others overtake them") {
  Confirming script{test::pipelined_writes};
  const auto first = script.update(0, store_more, {}, "key");
  const auto second = script.update(0, store_more, {}, "key");
  const auto other = script.put(0);
  CHECK(script.expect(a_get).is_about(first));
  script.wait(10ms);
  CHECK(script.expect(a_get).is_about(other));
  CHECK(script.quiet());
}

TEST_CASE("A lost put of the existing value does not affect the index difference: no update is applied twice") {
  Confirming script;
  const auto first = script.update(0, store_more);
  script.before(found("", 1));
  script.acknowledge(5);
  script.read_back(found("+", 5));
  CHECK(first.succeeded());
  const auto put = script.put(0);
  script.before(found("value", 3));
  script.acknowledge(6);
  script.read_back(found("value", 3));
  script.wait(150ms);
  script.before(found("value", 3));
  script.acknowledge(7);
  script.read_back(found("value", 7));
  CHECK(put.succeeded());
  const auto second = script.update(0, store_more);
  script.wait(150ms);
  script.before(found("+", 5));
  script.acknowledge(8);
  script.read_back(found("++", 8));
  CHECK(second.succeeded());
}

TEST_CASE("The same bytes of an earlier write are somebody else's, and no update after that is applied twice") {
  Confirming script;
  const auto raise = [&](std::uint64_t before, std::uint64_t acknowledged, std::uint64_t found_as) {
    auto update = script.update(0, store_more, {}, "key");
    script.before_after_delay(found("", before));
    script.acknowledge(acknowledged);
    script.read_back(found("+", found_as));
    return update;
  };
  SECTION("if that was the client's first write") {
    raise(6, 8, 7);
    const auto next = raise(7, 9, 9);
    REQUIRE(next.failed_with(ErrorCode::precondition_failed));
    CHECK(next.error().maybe_applied);
    CHECK(raise(9, 10, 10).succeeded());
  }
  SECTION("after a write of its own") {
    CHECK(raise(4, 5, 5).succeeded());
    const auto lost = raise(6, 9, 8);  // to a write of another key
    CHECK(lost.pending());
    script.wait(150ms);
    script.before(found("+", 8));
    script.acknowledge(10);
    script.read_back(found("++", 10));
    CHECK(lost.succeeded());
    CHECK(raise(8, 12, 12).succeeded());
  }
}

TEST_CASE("The error of a put whose node stays down after the acknowledgement mentions the acknowledgement") {
  Confirming script;
  const auto put = script.put(0);
  script.before(missing());
  script.acknowledge(4);
  for (; put.pending(); script.wait(1ms)) {
    for (const OnWire& request : script.unanswered()) script.answer(request, not_sent());
  }
  REQUIRE(put.failed_with(ErrorCode::unavailable));
  CHECK(put.error().maybe_applied);
  CHECK(put.error().message == "connection refused; the write was acknowledged, but could not be confirmed");
}

TEST_CASE("A put that was never sent ends without maybe_applied") {
  Confirming script{{.in_flight_per_shard = 1, .confirm = Confirm::never}};
  const auto put = script.put(0);
  script.answer(script.expect(a_put), not_sent());
  script.cancel(put);
  CHECK_FALSE(put.error().maybe_applied);
}

TEST_CASE("An entry that is found after the node was gone may be older than the acknowledged put") {
  Confirming script;
  const auto put = script.put(0);
  script.before(missing());
  script.acknowledge(4);
  script.read_back(lost());
  script.wait(500ms);
  script.read_back(found("had expired", 2));
  REQUIRE(put.failed_with(ErrorCode::aborted));
  CHECK(put.error().maybe_applied);
  CHECK(put.error().message.contains("the write was acknowledged, but could not be confirmed"));
}

TEST_CASE("A write that was not answered is repeated at the leader that does not have it") {
  Script script{[] {
    ClientOptions options = watched_nodes(2);
    options.writes.confirm = Confirm::always;
    return options;
  }()};
  script.claims(0, {0});
  script.claims(1, {}, {0});
  const auto put = script.put(0, {.idempotent = true});
  script.answer(script.expect(a_get, 0), missing());
  script.answer(script.expect(a_put, 0), lost());
  script.claims(0, {}, {0});
  script.claims(1, {0});
  script.wait(600ms);
  script.answer(script.expect(a_get, 1), missing());
  CHECK(script.expect(a_put).node == 1);
}

TEST_CASE("A write that was not answered reads its key before it is repeated") {
  Confirming script;
  const auto put = script.put(0, {.idempotent = true});
  script.before(found("old", 3));
  script.answer(script.expect(a_put), lost());
  CHECK(script.quiet());  // it may still arrive
  script.wait(600ms);
  SECTION("the key is as it was: it is sent again, under the same idempotency key") {
    script.read_back(found("old", 3));
    CHECK(script.acknowledge(4).suffix.empty());
    script.read_back(found("value", 4));
    CHECK(put.succeeded());
  }
  SECTION("it is there") {
    script.read_back(found("value", 4));
    CHECK(put.succeeded());
    CHECK(put.version() == Version{0, 4});
  }
  SECTION("somebody has replaced it, or has written instead of it") {
    script.read_back(found("other", 5));
    CHECK(put.failed_with(ErrorCode::unavailable));
    CHECK(put.error().maybe_applied);
  }
  SECTION("the key was removed: nobody knows whether before it or after it") {
    script.read_back(missing());
    CHECK(put.failed_with(ErrorCode::unavailable));
    CHECK(put.error().maybe_applied);
  }
  CHECK(script.quiet());
}

TEST_CASE("An unanswered write is retried without a read if the server is trusted") {
  Confirming script{{.in_flight_per_shard = 1, .confirm = Confirm::automatic}};
  script.put(0);
  script.before(missing());
  script.answer(script.expect(a_put), written(4, 2));
  const auto put = script.put(0, {.idempotent = true});
  script.answer(script.expect(a_put), lost());
  script.wait(600ms);
  CHECK(script.expect(a_put).is_about(put));
}

TEST_CASE("A put of a new key that had to wait reads it again, because the server does not check absence") {
  Confirming script{{.in_flight_per_shard = 8, .spacing = 20ms}};
  const auto second = script.put(0, {.look_first = core::Conditional::Kind::absent});
  while (script.quiet()) script.wait(1ms);  // its random delay
  const OnWire first_read = script.expect(a_get);
  script.put(0);
  script.before(missing());
  script.expect(a_put);
  script.wait(5ms);
  script.answer(first_read, missing());
  CHECK(script.quiet());  // it waits for the interval after the write before it
  script.wait(15ms);
  script.before(found("other", 1));
  CHECK(second.failed_with(ErrorCode::precondition_failed));
  CHECK_FALSE(second.error().maybe_applied);
}

TEST_CASE("Puts that want new keys do not wait for each other again and again: each looks once more and is sent") {
  Confirming script{{.in_flight_per_shard = 8, .spacing = 20ms}};
  for (int i = 0; i < 8; ++i) script.put(0, {.look_first = core::Conditional::Kind::absent});
  int puts = 0;
  for (int i = 0; i < 1000; ++i) {
    for (const OnWire& request : script.unanswered()) {
      if (request.method == a_put) {
        ++puts;
        script.answer(request, written(static_cast<std::uint64_t>(puts), 1));
      } else if (script.now() - request.started >= 1ms) {
        script.answer(request, missing());
      }
    }
    script.wait(1ms);
  }
  CHECK(puts == 8);
  CHECK(script.pending() == 0);
}

TEST_CASE("Puts that want new keys are all sent, however long their reads take, after the network stood still") {
  for (const Duration way : {1ms, 20ms, 100ms}) {
    Confirming script{test::pipelined_writes};
    for (int i = 0; i < 40; ++i) script.put(0, {.look_first = core::Conditional::Kind::absent});
    std::set<core::OpId> stored;
    const TimePoint begin = script.now();
    while (script.pending() > 0) {
      const Duration since = script.now() - begin;
      const bool still = since >= 100ms && since < 160ms;
      for (const OnWire& request : script.unanswered()) {
        if (still || script.now() - request.started < way) continue;
        if (request.method == a_put) stored.insert(request.about);
        const bool there = stored.contains(request.about);
        script.answer(request, request.method == a_put ? written(1) : there ? found("value", 1) : missing());
      }
      script.wait(1ms);
    }
    CHECK(script.counters().operations.succeeded.value() == 40);
  }
}

TEST_CASE("Plain puts of equal bytes do not affect the index difference: no applied update is repeated") {
  Confirming script;
  for (std::uint64_t i = 1; i < 10; ++i) {  // others write the same a little earlier
    const auto put = script.put(0);
    script.before(found("old", i));
    script.acknowledge(i + 5);
    script.read_back(found("value", i + 4));
    CHECK(put.succeeded());
  }
  const auto update = script.update(0, store_more);
  script.before(found("", 10));
  script.acknowledge(20);
  script.read_back(found("+", 20));
  CHECK(update.succeeded());
}

TEST_CASE("One slow read does not make a late acknowledgement count as prompt") {
  Confirming script;
  script.put(0);  // the round trip is zero
  script.before(found("", 1));
  script.acknowledge(2);
  script.read_back(found("value", 2));
  const auto update = script.update(0, store_more);
  const OnWire look = script.expect(a_get);
  script.wait(75ms);
  script.answer(look, found("", 2));
  const OnWire write = script.expect(a_put);
  script.wait(270ms);  // it may have taken effect at once, and others have built on it
  script.skip_rechecks();
  script.answer(write, written(3));
  script.read_back(found("++", 4));
  CHECK(update.failed_with(ErrorCode::precondition_failed));
  CHECK(update.error().maybe_applied);
}

TEST_CASE("A server that was frozen is read once more, because it may apply an unanswered write after the read") {
  Confirming script;
  const auto put = script.put(0, {.idempotent = true});
  script.before(found("old", 3));
  const OnWire write = script.expect(a_put);
  script.wait(1s);
  script.answer(write, timed_out());
  script.wait(600ms);
  const OnWire read = script.expect(a_get);
  script.wait(900ms);
  script.answer(read, found("old", 3));
  CHECK(script.quiet());
  script.wait(600ms);
  script.read_back(found("value", 4));
  CHECK(put.succeeded());
}

TEST_CASE("... also if a read of it ran out of time before, and the server is only just back") {
  Confirming script;
  const auto put = script.put(0, {.idempotent = true});
  script.before(found("old", 3));
  const OnWire write = script.expect(a_put);
  script.wait(1s);
  script.answer(write, timed_out());
  script.wait(600ms);
  const OnWire read = script.expect(a_get);
  script.wait(1s);
  script.answer(read, timed_out());
  const TimePoint back = script.now() + 100ms;
  while (put.pending()) {
    script.wait(1ms);
    for (const OnWire& request : script.unanswered()) {
      REQUIRE(request.method == a_get);
      const bool applied = script.now() > back + 150ms;
      if (script.now() >= back) script.answer(request, applied ? found("value", 4) : found("old", 3));
    }
  }
  CHECK(put.succeeded());
}

TEST_CASE("A write that stays unanswered ends with its own error, not with that of a read") {
  Confirming script;
  const auto put = script.put(0, {.idempotent = true});
  script.before(found("old", 3));
  script.answer(script.expect(a_put), lost());
  script.wait(600ms);
  script.answer(script.expect(a_get), not_leader());
  while (put.pending()) {
    script.wait(1ms);
    for (const OnWire& request : script.unanswered()) script.answer(request, found("other", 5));
  }
  CHECK(put.error().code == ErrorCode::unavailable);
}

TEST_CASE("An acknowledgement that waited in a blocked loop does not count as recent") {
  Confirming script;
  const auto update = script.update(0, store_more);
  script.before(missing());
  const auto write = script.expect(a_put);
  script.skip_rechecks();
  script.block(110ms);
  script.answer(write, written(4));
  script.read_back(found("other", 1));
  CHECK(update.failed_with(ErrorCode::precondition_failed));
  CHECK(update.error().maybe_applied);
}

TEST_CASE("An acknowledgement that waited in the loop's queue while timers fired does not count as recent") {
  Confirming script;
  const auto put = script.put(0);
  script.before(missing());
  const OnWire write = script.expect(a_put);
  Answer acknowledgement = written(4);
  acknowledgement.arrived = script.now() + 65ms;
  script.wait(GENERATE(170ms, 230ms));  // The timer that detects a block is not renewed after 200 ms.
  script.answer(write, acknowledgement);
  script.read_back(missing());  // Another program may have removed the key.
  script.wait(1s);
  REQUIRE(put.failed_with(ErrorCode::aborted));
  CHECK(put.error().maybe_applied);
}

TEST_CASE("An acknowledgement that a transport has received right after a pause of the process is not recent") {
  const bool is_right_after = GENERATE(true, false);
  CAPTURE(is_right_after);
  Confirming script;
  const auto put = script.put(0);
  script.before(missing());
  const OnWire write = script.expect(a_put);
  script.oversleep(150ms);
  script.wait(is_right_after ? 2ms : 20ms);
  Answer acknowledgement = written(4);
  acknowledgement.arrived = script.now();
  script.answer(write, acknowledgement);
  script.read_back(missing());
  script.wait(500ms);
  CHECK(put.failed_with(ErrorCode::aborted) == is_right_after);
  CHECK(script.quiet() == is_right_after);  // A write that is proven lost starts again.
}

TEST_CASE("A read-back that has arrived promptly proves a loss, although it has waited for a slow loop") {
  Confirming script;
  const auto put = script.put(0);
  script.before(missing());
  script.acknowledge(4);
  Answer nothing = missing();
  nothing.arrived = script.now() + 1ms;
  script.block(90ms);
  script.read_back(nothing);
  script.wait(500ms);
  CHECK(put.pending());
  CHECK_FALSE(script.quiet());
}

TEST_CASE("A write that has too little time left after its first read ends at once, as it would in the queue") {
  Confirming script;
  script.put(0);
  script.before(missing());
  script.acknowledge(4);
  script.read_back(found("value", 4));
  const auto put = script.put(0, {.timeout = 800ms});
  SECTION("after waiting") {
    script.wait(600ms);
    script.before(missing());
    CHECK(put.failed_with(ErrorCode::overloaded));
  }
  SECTION("as unavailable, if it has not reached the node") {
    script.before(missing());
    const OnWire write = script.expect(a_put);
    script.wait(600ms);
    script.answer(write, not_sent());
    script.claims(0, {0, 1});
    script.wait(150ms);
    CHECK(put.failed_with(ErrorCode::unavailable));
  }
  CHECK_FALSE(put.error().maybe_applied);
  CHECK(script.quiet());
}

TEST_CASE("Vector writes are not paced, because no read-back could raise their rate") {
  Confirming script{test::pipelined_writes};
  for (int i = 0; i < 100; ++i) script.insert_vector();
  CHECK(script.unanswered().size() == 100);
}

TEST_CASE("A burst of writes is not rejected because of the low initial rate") {
  Confirming script{{.confirm = Confirm::automatic}};
  for (int i = 0; i < 1000; ++i) script.put(0);
  CHECK(script.pending() == 1000);
  std::uint64_t index = 0;
  while (script.pending() > 0) {
    for (const OnWire& request : script.unanswered())
      script.answer(request, request.method == a_get ? missing() : written(++index, 1));
    script.wait(1ms);
  }
  CHECK(script.counters().operations.failed.value() == 0);
}

}  // namespace norikv::core_session_confirm_test
