// What a session does if it can't read or write the lock for openings.
#include <algorithm>

#include "support/session_script.hpp"
#include "util/own_keys.hpp"

namespace norikv::core_session_lock_test {

using namespace std::chrono_literals;
using namespace norikv::test;

namespace {

ClientOptions with_lock(std::size_t addresses = 1) {
  ClientOptions options = watched_nodes(addresses);
  options.writes.confirm = Confirm::always;
  return options;
}

bool is_of_lock(const OnWire& request) { return request.payload->contains(util::lock_key); }

Answer denial() { return status(7, "not this key"); }

/// The lock of another client, which has renewed it so many times.
Answer held(int writes) {
  return found("version=1;state=held;owner=other;write=" + std::to_string(writes) + ";shards=16;");
}

struct Locking : Script {
  explicit Locking(const ClientOptions& options = with_lock()) : Script(options) { own_keys.reset(); }

  /// Answers each request for the lock in this way, for so long or until there is another request, which it returns.
  std::optional<OnWire> answer_lock(const Answer& with, Duration time) {
    for (const TimePoint end = now() + time; now() < end; wait(10ms)) {
      while (!quiet()) {
        OnWire request = expect(a_get);
        if (!is_of_lock(request)) return request;
        answer(request, with);
      }
    }
    return std::nullopt;
  }
  /// Reads a key of this closed shard, whose request must go without the lock, and answers that.
  void open_without_lock(std::uint32_t shard, const Answer& with = missing()) {
    get(shard);
    const std::optional<OnWire> opening = answer_lock(denial(), 2s);
    REQUIRE(opening);
    answer(*opening, with);
  }
  [[nodiscard]] std::ptrdiff_t warned() const {
    return std::ranges::count(warnings, WarningKind::opening_without_lock, &WarningEvent::kind);
  }
};

}  // namespace

TEST_CASE("A client that may not write the lock opens no shard after the first view of a server, which lists none") {
  Locking script;
  script.claims(0, {});
  const auto read = script.get(1);
  script.answer(script.expect(a_get), found("version=1;state=free;shards=16;"));
  script.wait(10ms);
  script.answer(script.expect(a_put), status(7, "only reads are allowed"));
  CHECK(script.quiet());
  CHECK(read.pending());
  CHECK(script.warned() == 0);
}

TEST_CASE("One rejected read of the lock sends no waiting operation") {
  Locking script;
  script.claims(0, {0});
  script.get(1);
  script.answer(script.expect(a_get), GENERATE(status(16, "try again"), denial()));
  CHECK_FALSE(script.answer_lock(held(1), 1s));
}

TEST_CASE("A slow flush of shard 0 keeps a client waiting for the lock for a minute, and no other failure does") {
  const Answer flush = status(13, "Get failed: Internal { reason: \"Timeout waiting for state machine to apply\" }");
  const Answer other = status(13, "Get failed: Internal { reason: \"Timeout waiting for quorum\" }");
  Locking script;
  script.claims(0, {0});
  script.get(1, {.timeout = 2min});
  const auto opens_within = [&](const Answer& failure, int seconds) {
    for (; seconds > 0; --seconds) {
      if (script.answer_lock(failure, 1s)) return true;
      script.claims(0, {0});
    }
    return false;
  };
  SECTION("a flush that does not end") {
    CHECK_FALSE(opens_within(flush, 59));
    CHECK(opens_within(flush, 2));
  }
  SECTION("another failure") { CHECK(opens_within(other, 2)); }
  SECTION("another failure after a flush") {
    CHECK_FALSE(opens_within(flush, 5));
    CHECK(opens_within(other, 1));
  }
  SECTION("a flush after another failure") {
    CHECK_FALSE(opens_within(other, 1));
    CHECK_FALSE(opens_within(flush, 5));
  }
}

TEST_CASE("Behind a proxy that denies the lock and the topology stream a read succeeds, also if that begins later") {
  Locking script;
  const bool was_readable = GENERATE(false, true);
  if (was_readable) {
    script.claims(0, {0});
    const auto earlier = script.get(1);
    script.answer(script.expect(a_get), held(1));
    script.cancel(earlier);
  }
  script.end_stream(0, 7, "not this method");
  const TimePoint began = script.now();
  script.open_without_lock(2);
  CHECK(script.submitted().back().succeeded());
  CHECK(script.now() - began <= (was_readable ? 1300ms : 110ms));
  CHECK(script.warned() == 1);
}

// Watches would otherwise take the failing streams for a proxy's rule, and open their shards without waiting for views.
TEST_CASE("A proxy's denials of the lock do not make a node that is down look as if it refused its streams") {
  Locking script;
  script.claims(0, {0});
  script.end_stream(0);
  script.get(1);
  script.answer(script.expect(a_get), denial());
  while (!script.streaming(0)) script.wait(10ms);
  script.end_stream(0);
  CHECK_FALSE(script.session().shard_knowledge().lacks_stream(0));
}

// The client would otherwise trust its number of shards, and with a wrong one could open a shard without the lock.
TEST_CASE("A stream that has found no connection does not count as refused, although the node answers requests") {
  Locking script;
  script.claims(0, {0});
  script.end_stream(0);
  while (!script.streaming(0)) script.wait(10ms);
  script.wait(1ms);
  script.get(0);
  for (const OnWire& request : script.unanswered()) script.answer(request, missing());

  const core::Sent sent = GENERATE(core::Sent::not_sent, core::Sent::unknown);
  script.end_stream(0, 14, "failed", core::Incident::none, sent);
  CHECK(script.session().shard_knowledge().lacks_stream(0) == (sent == core::Sent::unknown));
}

TEST_CASE("A client warns once of openings without the lock, and again after the lock has worked or after a restart") {
  Locking script;
  script.claims(0, {0});
  script.open_without_lock(1);
  script.open_without_lock(2);
  CHECK(script.warned() == 1);

  if (GENERATE(false, true)) {
    script.wait(2500ms);
    const auto read = script.get(3);
    script.answer(script.expect(a_get), held(1));
    script.cancel(read);
  } else {
    script.end_stream(0);
    while (!script.streaming(0)) script.wait(10ms);
  }
  script.claims(0, {0});
  script.open_without_lock(4);
  CHECK(script.warned() == 2);
}

TEST_CASE("A client does not warn if the proxy rejects its request for the shard too") {
  Locking script;
  script.claims(0, {0});
  script.open_without_lock(1, denial());
  CHECK(script.submitted().back().failed_with(ErrorCode::permission_denied));
  CHECK(script.warned() == 0);
}

TEST_CASE("A client with two addresses of one server warns too") {
  Locking script{with_lock(2)};
  for (const std::size_t node : {0U, 1U}) script.show(node, view_of(0, 1, {0}));
  script.open_without_lock(1);
  CHECK(script.warned() == 1);
}

TEST_CASE("The time without a token does not count against the lock") {
  Locking script{with_tokens(with_lock())};
  script.give_token("first", 200ms);
  script.asked.clear();
  script.claims(0, {0});
  script.get(1, {.timeout = 1min});
  REQUIRE_FALSE(script.answer_lock(held(1), 250ms));
  for (int second = 0; second < 3; ++second) {
    script.wait(1s);
    script.claims(0, {0});
  }
  CHECK(script.session().locks_openings());
  script.give_token("second");
  CHECK_FALSE(script.answer_lock(held(2), 500ms));
}

TEST_CASE("After a new token a client that has bypassed the lock reads it before its next opening") {
  Locking script{with_tokens(with_lock())};
  script.give_token("expired");
  script.claims(0, {0});
  script.asked.clear();
  script.open_without_lock(1, status(16, "the token has expired"));
  while (script.asked.empty()) script.wait(10ms);
  script.give_token("valid");
  CHECK_FALSE(script.answer_lock(held(1), 1s));
}

// The token's backoff doubles each time, so a token that no operation tries uses up the time of the operations.
TEST_CASE("If the lock's read is rejected with a new token too, the waiting operation tries that token at once") {
  Locking script{with_tokens(with_lock())};
  const Answer refusal = status(16, "wrong token");
  script.give_token("wrong");
  script.asked.clear();
  script.open_without_lock(1, refusal);
  while (script.asked.empty()) script.wait(10ms);
  script.give_token("wrong");
  const OnWire read = script.expect(a_get);
  REQUIRE(is_of_lock(read));
  script.answer(read, refusal);
  REQUIRE_FALSE(script.quiet());
  CHECK_FALSE(is_of_lock(script.expect(a_get)));
}

TEST_CASE("The rejections of a former token no longer count once a view has come") {
  Locking script{with_tokens(with_lock())};
  script.give_token("expired");
  script.asked.clear();
  script.open_without_lock(1, status(16, "the token has expired"));
  while (script.asked.empty()) script.wait(10ms);
  script.give_token("valid");
  script.claims(0, {0});
  script.answer(script.expect(a_get), denial());
  CHECK_FALSE(script.answer_lock(held(1), 1s));
}

// On a slow link it would arrive right behind that write, and the server would lose one of the two.
TEST_CASE("A write of the lock waits briefly for the answer to a large write of its shard") {
  const bool is_answered = GENERATE(false, true);
  Locking script;
  script.claims(0, {0, 2});
  script.get(1);
  script.answer(script.expect(a_get), held(1));
  script.update(0, [](const auto&) { return Change::store(std::string(100'000, 'x')); });
  script.answer(script.expect(a_get), missing());
  const OnWire large = script.expect(a_put);
  script.wait(100ms);
  while (!script.quiet()) {
    const OnWire read = script.expect(a_get);
    script.answer(read, is_of_lock(read) ? found("version=1;state=free;shards=16;") : missing());
  }

  script.wait(100ms);
  CHECK(script.quiet());
  if (is_answered)
    script.answer(large, status(3, "refused"));
  else
    script.wait(100ms);
  CHECK(is_of_lock(script.expect(a_put)));
}

}  // namespace norikv::core_session_lock_test
