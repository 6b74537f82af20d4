#include <functional>
#include <thread>

#include "client/guest.hpp"
#include "support/write_modes.hpp"

namespace norikv::blocked_loop_test {

// The program blocks its own loop: a long callback, a garbage collection, a suspended machine. Uses real time, because
// the order in which libuv serves timers and sockets matters.
using namespace norikv::test;
using testing::Fault;

namespace {

/// Reads again and again, some at a time, and blocks in one callback.
struct Reader {
  Guest& guest;
  Duration blocked_for;
  bool asks_first;  // the next read is submitted before the callback blocks
  int left = 200;
  int ok = 0, ended = 0;

  void next() {
    if (left == 0) return;
    const bool blocks = --left == 100;
    guest->get("key", [this, blocks](const Result<std::optional<Entry>>& entry) {
      ++ended;
      ok += entry.has_value() ? 1 : 0;
      if (asks_first) next();
      if (blocks) std::this_thread::sleep_for(blocked_for);
      if (!asks_first) next();
    });
  }
};

}  // namespace

TEST_CASE("A loop that was blocked for longer than attempts may take repeats no read") {
  const Cluster cluster = start();
  const bool asks_first = GENERATE(false, true);
  CAPTURE(asks_first);
  ClientOptions options = cluster.client_options();
  options.retry.attempt_timeout = 200ms;
  options.timeout = 600ms;
  Guest guest{std::move(options)};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  const std::uint64_t retries = guest->stats().retries;

  Reader reader{guest, 400ms, asks_first};
  for (int i = 0; i < 16; ++i) reader.next();
  REQUIRE(guest.loop().run_until([&] { return reader.ended == 200; }));
  CHECK(reader.ok == 200);
  CHECK(guest->stats().retries == retries);
}

TEST_CASE("A put that a full client refuses names the slow loop that has filled the client") {
  const Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.writes = test::pipelined_writes;
  options.writes.spacing = 10ms;
  options.timeout = 1h;
  options.limits.operations = 100;
  Guest guest{std::move(options)};
  REQUIRE(ended(guest.put(key_of(0), "value")) == "ok");
  const std::vector<std::string> keys = keys_of(0, 300);
  std::string message;
  const auto keep_refusal = [&](const Result<Written>& written) {
    if (!written && written.error().code == ErrorCode::overloaded) message = written.error().message;
  };
  for (std::size_t index = 0; index < keys.size() && message.empty(); ++index) {
    guest->put(keys[index], "value", keep_refusal);
    if (index % 10 != 9) continue;
    uv_run(guest.loop().loop(), UV_RUN_NOWAIT);
    std::this_thread::sleep_for(50ms);
  }
  REQUIRE(guest.close());
  INFO(message);
  CHECK(message.contains("the client is full"));
  CHECK(message.contains("loop is slow"));
}

TEST_CASE("Answers that came while the loop was blocked count, also after the deadline") {
  Cluster cluster = start();
  // Sending and answering must each fit into a third of it on a busy machine.
  const Duration timeout = 4s * static_cast<int>(patience());
  ClientOptions options = cluster.client_options();
  options.retry.attempt_timeout = timeout;
  Guest guest{std::move(options)};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  const Fault slow = cluster.delay(timeout / 3);
  const TimePoint deadline = std::chrono::steady_clock::now() + timeout;
  std::vector<GetOutcome> reads(600);  // more than one turn can process
  for (const GetOutcome& read : reads) guest->get("key", {.timeout = timeout, .deadline = deadline}, read.callback());
  REQUIRE(guest.loop().run_until([&] { return slow.hits() >= reads.size(); }));
  REQUIRE_FALSE(reads.back().came());
  std::this_thread::sleep_until(deadline + 200ms);
  REQUIRE(guest.wait(reads));
  for (const GetOutcome& read : reads) CHECK(ended(read) == "ok");
}

TEST_CASE("An operation that ran out of time on a blocked loop says so") {
  Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  const Fault silence = cluster.isolate(0);  // with newer gRPC a frozen node answers at the deadline
  const GetOutcome read;
  guest->get("key", {.timeout = 100ms}, read.callback());
  guest.loop().run_for(20ms);
  std::this_thread::sleep_for(400ms);
  REQUIRE(guest.wait(read));
  REQUIRE(ended(read) == "deadline_exceeded");
  CHECK(read.result().error().message.contains("the event loop was blocked"));
}

}  // namespace norikv::blocked_loop_test
