#include <chrono>
#include <string>
#include <vector>

#include "support/session_script.hpp"

// Tokens: waiting for one, sending it, and handling its refusal.
namespace norikv::test::core_session_tokens_test {
namespace {

using namespace std::chrono_literals;

Answer unauthenticated() { return status(16, "who are you?"); }

/// A session that knows its only node, leader of all shards that the tests use, and has a token.
class Running : public Script {
 public:
  explicit Running(const std::string& token = "one", std::optional<Duration> lifetime = {}, std::size_t count = 1)
      : Script(with_tokens(nodes(count))) {
    const auto first = get(1);
    give_token(token, lifetime);
    answer(expect(a_get), found("x"));
    REQUIRE(first.succeeded());
    asked.clear();
  }
};

TEST_CASE("Without a source requests and streams carry nothing") {
  Script script{watched_nodes(1)};
  const auto read = script.get(0);
  CHECK(script.expect(a_get).token.empty());
  CHECK(script.stream_token(0).empty());
  CHECK(script.asked.empty());
}

TEST_CASE("The first operation waits for a token, and is sent with it") {
  Script script{with_tokens(nodes(1))};
  CHECK(script.asked.empty());  // nobody needs one yet
  const auto read = script.get(1);
  CHECK(script.quiet());
  REQUIRE(script.asked.size() == 1);
  CHECK(script.asked[0].reason == TokenReason::first);
  script.give_token("abc");
  const OnWire request = script.expect(a_get);
  CHECK(request.token == "Bearer abc");
  script.answer(request, found("x"));
  CHECK(read.succeeded());
  const auto second = script.put(1);
  CHECK(script.expect(a_put).token == "Bearer abc");
  CHECK(script.asked.size() == 1);
}

TEST_CASE("A node that refuses a token does not block requests to a node that accepts it") {
  Script script{with_tokens(watched_nodes(2))};
  script.give_token("one");
  script.claims(0, {0});
  script.claims(1, {1});
  const auto first = script.get(0);
  script.answer(script.expect(a_get, 0), found("x"));
  script.asked.clear();
  const auto elsewhere = script.get(1);
  script.answer(script.expect(a_get, 1), unauthenticated());
  REQUIRE(script.asked.size() == 1);
  CHECK(script.asked[0].reason == TokenReason::refused);
  CHECK(script.quiet());
  const auto read = script.get(0);
  script.answer(script.expect(a_get, 0), found("x"));
  CHECK(read.succeeded());
  const auto second = script.get(0);
  const OnWire request = script.expect(a_get, 0);
  script.refuse_token("out of order");
  CHECK(elsewhere.failed_with(ErrorCode::unauthenticated));
  script.answer(request, found("x"));
  CHECK(second.succeeded());
}

TEST_CASE("A stream that is refused the token does not keep requests to other nodes waiting") {
  Script script{with_tokens(watched_nodes(2))};
  script.give_token("one");
  script.claims(0, {0});
  script.claims(1, {1});
  script.end_stream(1, 16, "who are you");
  const auto read = script.get(0);
  script.answer(script.expect(a_get, 0), found("x"));
  CHECK(read.succeeded());
  while (script.asked.size() == 1) script.wait(10ms);
  script.give_token("two");
  while (!script.streaming(1)) script.wait(10ms);
  CHECK(script.stream_token(1) == "Bearer two");
}

TEST_CASE("A wrong token fails an operation although each stream is refused sooner than the read of the lock") {
  Script script{with_tokens(watched_nodes(1))};
  script.own_keys.reset();
  const auto read = script.get(1);
  for (const TimePoint end = script.now() + 2s; read.pending() && script.now() < end; script.wait(10ms)) {
    if (!script.asked.empty()) {
      script.give_token("wrong");
      script.asked.clear();
    }
    if (script.streaming(0)) script.end_stream(0, 16, "who are you?");
    while (!script.quiet()) script.answer(script.expect(a_get), unauthenticated());
  }
  CHECK(read.failed_with(ErrorCode::unauthenticated));
}

TEST_CASE("A token that a stream has refused is not sent if no operation has waited for the lock") {
  Script script{with_tokens(watched_nodes(1))};
  script.own_keys.reset();
  script.give_token("wrong");
  script.claims(0, {0});
  script.end_stream(0);
  script.wait(1s);
  script.end_stream(0, 16, "who are you?");
  script.wait(1s);
  script.give_token("wrong again");
  while (!script.streaming(0)) script.wait(10ms);
  script.end_stream(0, 16, "who are you?");
  const auto read = script.get(1);
  CHECK(script.quiet());
}

TEST_CASE("If the lock's read is refused for a token that has been renewed since, the lock is read again") {
  Script script{with_tokens(watched_nodes(1))};
  script.own_keys.reset();
  const auto read = script.get(1);
  script.give_token("stale");
  script.asked.clear();
  const OnWire read_of_lock = script.expect(a_get);
  script.end_stream(0, 16, "who are you?");
  while (script.asked.empty()) script.wait(10ms);
  CHECK(script.asked.back().reason == TokenReason::refused);
  script.give_token("valid");
  script.answer(read_of_lock, GENERATE(unauthenticated(), status(7, "the token has expired")));
  while (script.quiet()) script.wait(10ms);
  const OnWire next = script.expect(a_get);
  CHECK(next.token == "Bearer valid");
  CHECK(next.about != read.id());
}

/// One of two nodes has accepted the token "one", and the other refuses it on every stream.
class OneRefuses : public Script {
 public:
  explicit OneRefuses(std::size_t accepting)
      : Script(with_tokens(watched_nodes(2))), accepting_(accepting), refusing_(1 - accepting) {
    give_token("one");
    claims(accepting_, {0});
    end_stream(refusing_, 16, "who are you?");
  }
  void wait_for_ask() {
    for (const std::size_t before = asked.size(); asked.size() == before;) pass_time();
  }
  /// The source repeats the token, and the same node refuses it again before the other one gets a request.
  void repeat_token() {
    give_token("one");
    while (!streaming(refusing_)) pass_time();
    end_stream(refusing_, 16, "who are you?");
  }

 private:
  void pass_time() {
    wait(10ms);
    claims(accepting_, {0});
  }

  std::size_t accepting_;
  std::size_t refusing_;
};

TEST_CASE("A node that refuses the token blocks no reads on another while the source fails and repeats it in turn") {
  const std::size_t accepting = GENERATE(0U, 1U);
  OneRefuses script{accepting};
  for (int round = 0; round < 3; ++round) {
    script.wait_for_ask();
    script.refuse_token("no file");
    script.wait_for_ask();
    script.repeat_token();
  }
  const auto read = script.get(0);
  script.answer(script.expect(a_get, accepting), found("x"));
  CHECK(read.succeeded());
}

TEST_CASE("A read that waits because another node has refused the token is sent if the source begins to fail") {
  const std::size_t accepting = GENERATE(0U, 1U);
  OneRefuses script{accepting};
  script.wait_for_ask();
  script.repeat_token();
  const auto read = script.get(0);
  REQUIRE(script.quiet());
  script.wait_for_ask();
  script.refuse_token("no file");
  script.answer(script.expect(a_get, accepting), found("x"));
  CHECK(read.succeeded());
}

TEST_CASE("Replies show which node accepts a token and which refuses it, as topology streams do") {
  const std::size_t accepting = GENERATE(0U, 1U);
  const std::size_t refusing = 1 - accepting;
  const Answer acceptance = GENERATE(found("x"), status(3, "invalid key"));
  Script script{with_tokens(watched_nodes(2))};
  script.give_token("only for the streams", 1s);
  script.claims(accepting, {0});
  script.claims(refusing, {1});
  script.wait(1s);
  static_cast<void>(script.get(0));
  script.give_token("one");
  script.answer(script.expect(a_get, accepting), acceptance);
  const auto refused = script.get(1);
  script.answer(script.expect(a_get, refusing), unauthenticated());
  script.give_token("one");
  script.answer(script.expect(a_get, refusing), unauthenticated());
  REQUIRE(refused.failed_with(ErrorCode::unauthenticated));

  const auto read = script.get(0);
  REQUIRE(script.quiet());
  script.wait(100ms);
  script.refuse_token("no file");
  script.answer(script.expect(a_get, accepting), found("x"));
  CHECK(read.succeeded());
}

TEST_CASE("1,000 operations that wait for a token ask for it once") {
  Script script{with_tokens(nodes(1))};
  std::vector<Submitted> reads;
  for (std::uint32_t i = 0; i < 1000; ++i) reads.push_back(script.get(i % 16));
  CHECK(script.quiet());
  CHECK(script.asked.size() == 1);
  script.give_token("abc");
  while (!script.quiet()) {
    const OnWire request = script.expect(a_get);
    REQUIRE(request.token == "Bearer abc");
    script.answer(request, found("x"));
  }
  for (const Submitted& read : reads) CHECK(read.succeeded());
  CHECK(script.asked.size() == 1);
}

TEST_CASE("Waiting for a token is part of an operation's time, and its error says so") {
  Script script{with_tokens(nodes(1))};
  const auto write = script.put(1, {.timeout = 300ms});
  script.wait(299ms);
  CHECK(write.pending());
  script.wait(1ms);
  CHECK(write.failed_with(ErrorCode::deadline_exceeded));
  CHECK(write.error().phase == Phase::awaiting_token);
  CHECK_FALSE(write.error().maybe_applied);
  CHECK(write.error().attempts.empty());
  CHECK(write.error().describe().find("while it waited for a token") != std::string::npos);
  script.give_token("late");  // is good for the next one
  const auto next = script.get(1);
  CHECK(script.expect(a_get).token == "Bearer late");
}

TEST_CASE("A source that fails during a search ends it for all who wait, and none of them sends anything any more") {
  Script script{with_tokens(nodes(1))};
  const auto searches = script.get(1);
  script.give_token("first");
  const auto waits = script.put(1);
  script.answer(script.expect(a_get), status(16, "expired"));
  script.wait(2s);
  script.refuse_token("no key at hand");
  CHECK(searches.failed_with(ErrorCode::unauthenticated));
  REQUIRE(waits.failed_with(ErrorCode::unauthenticated));
  CHECK_FALSE(waits.error().maybe_applied);
  CHECK(script.unanswered().empty());
}

TEST_CASE("A source that fails ends all who wait, and is asked again after a pause") {
  Script script{with_tokens(nodes(1))};
  std::vector<Submitted> operations;
  for (std::uint32_t shard = 0; shard < 4; ++shard) operations.push_back(script.get(shard));
  operations.push_back(script.put(5));
  script.refuse_token("no key at hand");
  for (const Submitted& operation : operations) {
    REQUIRE(operation.failed_with(ErrorCode::unauthenticated));
    CHECK(operation.error().message == "the token source failed: no key at hand");
    CHECK_FALSE(operation.error().maybe_applied);
  }
  const auto next = script.get(1);
  CHECK(script.asked.size() == 1);
  script.wait(100ms);
  REQUIRE(script.asked.size() == 2);
  script.give_token("abc");
  script.answer(script.expect(a_get), found("x"));
  CHECK(next.succeeded());
}

TEST_CASE("If a source fails and then repeats the refused token, errors still name its failure") {
  Running script{"secret"};
  const auto first = script.get(1);
  const auto second = script.get(1);
  const OnWire early = script.expect(a_get);
  const OnWire late = script.expect(a_get);
  script.answer(early, unauthenticated());
  script.refuse_token("can't renew secret");
  REQUIRE(first.failed_with(ErrorCode::unauthenticated));
  script.answer(late, unauthenticated());
  script.wait(100ms);
  script.give_token("secret");
  script.answer(script.expect(a_get), unauthenticated());
  REQUIRE(second.failed_with(ErrorCode::unauthenticated));
  CHECK(second.error().message == "the token source failed: can't renew <token>; who are you?");
  const auto impatient = script.get(1, {.timeout = 1ms});
  CHECK(script.quiet());  // The only node that had accepted the token has refused it since.
  script.wait(1ms);
  REQUIRE(impatient.failed_with(ErrorCode::deadline_exceeded));
  CHECK(impatient.error().message.starts_with("the token source failed"));
}

TEST_CASE("An operation that times out behind a search without a token names the source's failure") {
  Running script{"one", {}, 2};
  const auto first = script.get(1);
  script.answer(script.expect(a_get), unauthenticated());
  script.refuse_token("no file");
  REQUIRE(first.failed_with(ErrorCode::unauthenticated));
  const auto searcher = script.get(2);
  const auto follower = script.get(2, {.timeout = 101ms});
  script.answer(script.expect(a_get), unauthenticated());
  script.wait(100ms);
  const bool is_token_repeated = GENERATE(false, true);  // The search then goes on, and nothing waits for a token.
  if (is_token_repeated) script.give_token("one");
  script.wait(1ms);
  REQUIRE(follower.failed_with(ErrorCode::deadline_exceeded));
  INFO(follower.error().describe());
  CHECK(follower.error().phase == Phase::awaiting_leader);
  CHECK(follower.error().message.find("the token source failed: no file") != std::string::npos);
}

TEST_CASE("A write that times out behind another without a token names the source's failure, without any refusal") {
  Script script{with_tokens(nodes(1))};
  static_cast<void>(script.get(1));
  script.refuse_token("no file");
  static_cast<void>(script.put(1));
  const auto follower = script.put(1, {.timeout = 1ms});
  script.wait(1ms);
  REQUIRE(follower.failed_with(ErrorCode::deadline_exceeded));
  INFO(follower.error().describe());
  CHECK(follower.error().phase == Phase::queued);
  CHECK(follower.error().message.find("the token source failed: no file") != std::string::npos);
}

TEST_CASE("A search for a leader that gets no token ends for all who wait for it") {
  Running script;
  const auto one = script.put(2);
  const auto two = script.get(2, {.timeout = 60s});
  script.answer(script.expect(a_get), unauthenticated());  // the search
  REQUIRE(script.asked.size() == 1);
  CHECK(one.pending());
  script.refuse_token("no key at hand");
  CHECK(one.failed_with(ErrorCode::unauthenticated));
  CHECK(two.failed_with(ErrorCode::unauthenticated));
  const core::Session::Held held = script.session().held();
  CHECK(held.operations == 0);
  CHECK(held.searches == 0);
}

TEST_CASE("A refused token is renewed, and the operation sent once more, be it a write without idempotency key") {
  Running script;
  const auto write = script.put(1);
  const OnWire first = script.expect(a_put);
  CHECK(first.token == "Bearer one");
  script.answer(first, unauthenticated());
  CHECK(write.pending());
  REQUIRE(script.asked.size() == 1);
  CHECK(script.asked[0].reason == TokenReason::refused);
  CHECK(script.quiet());
  script.give_token("two");
  const OnWire second = script.expect(a_put);
  CHECK(second.token == "Bearer two");
  script.answer(second, written(1));
  CHECK(write.succeeded());
}

TEST_CASE("An operation whose second token is refused too ends with unauthenticated") {
  Running script;
  const auto write = script.put(1);
  script.answer(script.expect(a_put), unauthenticated());
  script.give_token("two");
  script.answer(script.expect(a_put), unauthenticated());
  REQUIRE(write.failed_with(ErrorCode::unauthenticated));
  CHECK_FALSE(write.error().maybe_applied);
  CHECK(write.error().attempts.size() == 2);
  CHECK(write.error().describe().find("two") == std::string::npos);
  CHECK(script.quiet());
}

// A second refusal of the same token does not count as the refusal of a new one.
TEST_CASE("A read whose two requests are refused with one token is sent once more with another") {
  ClientOptions options = with_tokens(watched_nodes(2));
  options.retry.hedge_after = 30ms;
  Script script{options};
  script.give_token("one");
  script.claims(0, {1});
  script.claims(1, {}, {1});
  const auto read = script.get(1, {.timeout = 5s, .consistency = Consistency::stale});
  const OnWire first = script.expect(a_get);
  script.wait(30ms);
  const OnWire hedge = script.expect(a_get);
  script.answer(first, unauthenticated());
  script.answer(hedge, unauthenticated());
  CHECK(read.pending());
  script.give_token("two");
  const OnWire again = script.expect(a_get);
  CHECK(again.token == "Bearer two");
  script.answer(again, unauthenticated());
  CHECK(read.failed_with(ErrorCode::unauthenticated));
}

// A late refusal of the older token does not replace that of the newer one.
TEST_CASE("A search that was refused the newer of two tokens first is not sent with it again") {
  Running script{"one", {}, 3};
  static_cast<void>(script.get(2));
  const OnWire first = script.expect(a_get);
  CHECK(first.token == "Bearer one");
  const auto other = script.get(3);
  script.answer(script.expect(a_get), unauthenticated());
  script.give_token("two");
  script.answer(script.expect(a_get), missing());
  REQUIRE(other.succeeded());
  script.wait(250ms);
  const OnWire joined = script.expect(a_get);
  CHECK(joined.token == "Bearer two");
  script.answer(joined, unauthenticated());
  script.answer(first, unauthenticated());
  CHECK(script.quiet());
  script.wait(100ms);
  script.give_token("three");
  CHECK(script.expect(a_get).token == "Bearer three");
}

TEST_CASE("Operations that are refused together share one renewal") {
  Running script;
  std::vector<Submitted> reads;
  for (int i = 0; i < 10; ++i) reads.push_back(script.get(1));
  std::vector<OnWire> requests;
  while (!script.quiet()) requests.push_back(script.expect(a_get));
  REQUIRE(requests.size() == 10);
  for (int i = 0; i < 9; ++i) script.answer(requests[i], unauthenticated());
  CHECK(script.asked.size() == 1);
  script.give_token("two");
  script.answer(requests[9], unauthenticated());  // an old refusal does not touch the new token
  CHECK(script.asked.size() == 1);
  for (int i = 0; i < 10; ++i) {
    const OnWire request = script.expect(a_get);
    CHECK(request.token == "Bearer two");
    script.answer(request, found("x"));
  }
  for (const Submitted& read : reads) CHECK(read.succeeded());
}

TEST_CASE("A token that ends soon is renewed while operations go on with it") {
  Running script{"one", 100s};
  script.wait(80s);
  CHECK(script.asked.empty());  // nobody needed it
  const auto read = script.get(1);
  CHECK(script.expect(a_get).token == "Bearer one");
  REQUIRE(script.asked.size() == 1);
  CHECK(script.asked[0].reason == TokenReason::expiring);
  script.give_token("two", 100s);
  const auto next = script.get(1);
  CHECK(script.expect(a_get).token == "Bearer two");
}

TEST_CASE("A token that has ended is not sent") {
  Running script{"one", 100s};
  script.wait(100s);
  const auto read = script.get(1);
  CHECK(script.quiet());
  REQUIRE(script.asked.size() == 1);
  CHECK(script.asked[0].reason == TokenReason::first);
}

TEST_CASE("A source that does not answer is asked again for those who still wait") {
  Script script{with_tokens(nodes(1))};
  const auto read = script.get(1, {.timeout = 60s});
  script.wait(30s);
  REQUIRE(script.asked.size() == 2);
  script.give_token("abc");
  script.answer(script.expect(a_get), found("x"));
  CHECK(read.succeeded());
}

TEST_CASE("Topology streams wait for a token and carry it") {
  Script script{with_tokens(watched_nodes(2))};
  CHECK_FALSE(script.streaming(0));
  CHECK(script.asked.size() == 1);
  script.wait(20s);  // it is not the nodes that are silent
  REQUIRE(script.connections.size() == 2);
  CHECK(script.connections[0].state == ConnectionState::connecting);
  script.give_token("abc");
  for (std::size_t node = 0; node < 2; ++node) {
    CHECK(script.streaming(node));
    CHECK(script.stream_token(node) == "Bearer abc");
  }
  CHECK(script.asked.size() == 1);
}

TEST_CASE("A topology stream without a token is told as one that backs off, with the reason") {
  Script script{with_tokens(watched_nodes(1))};
  script.refuse_token("no key at hand");
  REQUIRE(script.connections.size() == 2);
  CHECK(script.connections[1].state == ConnectionState::backing_off);
  CHECK(script.connections[1].detail == "the token source failed: no key at hand");
  script.wait(5s);
  REQUIRE(script.asked.size() == 2);
  script.give_token("abc");
  CHECK(script.stream_token(0) == "Bearer abc");
}

TEST_CASE("A topology stream that is refused comes back with another token") {
  Script script{with_tokens(watched_nodes(1))};
  script.give_token("one");
  script.claims(0, {1});
  script.end_stream(0, 16, "who are you?");
  script.wait(5s);
  REQUIRE(script.asked.size() == 2);
  CHECK(script.asked[1].reason == TokenReason::refused);
  CHECK_FALSE(script.streaming(0));
  script.give_token("two");
  CHECK(script.stream_token(0) == "Bearer two");
  CHECK(script.session().cluster()->nodes[0].health == NodeHealth::up);  // it spoke
}

TEST_CASE("A token that a server echoes is redacted") {
  Script script{with_tokens(watched_nodes(1))};
  script.give_token("abcdefghijkl", 10s);
  const auto write = script.put(0, {.timeout = 20s});
  script.answer(script.expect(a_get), missing());
  const OnWire request = script.expect(a_put);
  script.wait(6s);
  static_cast<void>(script.get(0));  // the token is renewed; the write still carries the one before
  script.give_token("mnopqrstuvwx", 10s);
  script.answer(request, status(3, "Bearer abcdefghijkl and mnopqrstuvwx are bad, abcdefgh"));
  REQUIRE(write.failed_with(ErrorCode::invalid_argument));
  CHECK(write.error().message == "Bearer <token> and <token> are bad, <token>");
  for (const Attempt& attempt : write.error().attempts) CHECK(attempt.detail.find("abcdefgh") == std::string::npos);
  CHECK(write.error().describe().find("abcdefgh") == std::string::npos);

  script.end_stream(0, 7, "who is mnopqrstuvwx?");
  CHECK(script.connections.back().detail == "who is <token>?");
}

// No part of a token may appear in an error, wherever a long text is cut.
TEST_CASE("A token is redacted even if the server's text is truncated inside it") {
  Running script{"abcdefghijkl"};
  for (std::size_t before = 180; before <= 200; ++before) {
    const auto read = script.get(1);
    script.answer(script.expect(a_get), status(3, std::string(before, '.') + "abcdefghijkl"));
    REQUIRE(read.failed_with(ErrorCode::invalid_argument));
    CHECK(read.error().describe().find("abcd") == std::string::npos);
  }
}

TEST_CASE("Redacting a token does not change how the server's message is classified") {
  Script script{with_tokens(watched_nodes(2))};
  script.give_token("leader", 10s);
  const auto get = script.get(0);
  const OnWire first = script.expect(a_get);
  script.answer(first, not_leader());
  const OnWire second = script.expect(a_get);
  CHECK(second.node != first.node);
  script.answer(second, missing());
  CHECK(get.succeeded());
}

TEST_CASE("An operation that is cancelled or closed while it waits for a token ends once, and leaves nothing") {
  Script script{with_tokens(nodes(1))};
  const auto cancelled = script.put(1);
  const auto closed = script.get(2);
  script.cancel(cancelled);
  CHECK(cancelled.failed_with(ErrorCode::cancelled));
  script.close();
  CHECK(closed.failed_with(ErrorCode::closed));
  CHECK(closed.error().phase == Phase::awaiting_token);
  script.give_token("late");
  CHECK(script.quiet());
  const core::Session::Held held = script.session().held();
  CHECK(held.operations == 0);
  CHECK(held.searches == 0);
  CHECK(held.timers == 0);
}

TEST_CASE("A token that comes within the grace of a close is still used") {
  Script script{with_tokens(watched_nodes(1))};
  const auto read = script.get(0);
  script.close(2s);
  script.give_token("abc");
  script.answer(script.expect(a_get), found("x"));
  CHECK(read.succeeded());
  CHECK_FALSE(script.streaming(0));
}

// A stream that will never be opened keeps no timer, which would come due again and again in one call.
TEST_CASE("A stream that waits for a token when the client closes is waited for no more") {
  Script script{with_tokens(watched_nodes(1))};
  script.close(2s);
  script.wait(1s);
  script.give_token("abc");
  script.wait(500ms);
  CHECK_FALSE(script.streaming(0));
  script.wait(10s);
  CHECK(script.session().held().timers == 0);
}

TEST_CASE("Writes of a shard that wait for a token keep their order") {
  Script script{with_tokens(nodes(1))};
  const auto first = script.put(1);
  const auto second = script.put(1);
  script.give_token("abc");
  script.answer(script.expect(a_get), missing());  // the search for the leader
  OnWire request = script.expect(a_put);
  CHECK(request.is_about(first));
  script.answer(request, written(1));
  request = script.expect(a_put);
  CHECK(request.is_about(second));
  CHECK(request.token == "Bearer abc");
  script.answer(request, written(2));
  CHECK(second.succeeded());
}

}  // namespace

TEST_CASE("A server that wants a token and says nothing else is explained") {
  Script script{nodes(1)};
  const auto get = script.get(4);
  script.answer(script.expect(a_get), status(16));
  REQUIRE(get.failed_with(ErrorCode::unauthenticated));
  CHECK(get.error().message == "the server wants a token, and none was sent");
}

TEST_CASE("An operation that ends waiting for a token says so, though no node was there before") {
  Script script{with_tokens(nodes(1))};
  const auto get = script.get(0, {.timeout = 3s, .consistency = Consistency::stale});
  script.give_token("short", 200ms);
  script.answer(script.expect(a_get), not_sent());
  while (get.pending()) {
    for (const OnWire& request : script.unanswered()) script.answer(request, not_sent());
    script.wait(100ms);
  }
  CHECK(get.failed_with(ErrorCode::deadline_exceeded));
  CHECK(get.error().phase == Phase::awaiting_token);
}

}  // namespace norikv::test::core_session_tokens_test
