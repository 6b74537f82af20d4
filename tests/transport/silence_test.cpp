#include <atomic>
#include <chrono>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <norikv/testing/proxy.hpp>

#include "support/catch.hpp"
#include "support/lateness.hpp"
#include "transport/frames.hpp"
#include "transport/plain_kernel.hpp"
#include "transport/raw_peer.hpp"
#include "transport/test_client.hpp"

// Open but silent connections, with every transport. The tests use real time, because the kernel measures the silence.
namespace norikv::test::silence_test {
namespace {

using namespace frames;
using namespace std::chrono_literals;

void answer_until(RawConnection& connection, const std::atomic<bool>& silent) {
  if (!take_request(connection)) return;
  do {
    if (!silent) answer_ok(connection, connection.stream());
  } while (connection.read_until_frame(data));
}

TEST_CASE("a connection that was forgotten is replaced within two seconds of the first unanswered call, and reset") {
  std::atomic<int> connections{0};
  std::atomic<bool> forgotten{false}, reset{false};
  const std::atomic<bool> never{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    const bool first = connections++ == 0;
    answer_until(connection, first ? forgotten : never);
    if (first) reset = connection.was_reset();
  });
  TestClient client(each_kind(), {peer.address()});
  REQUIRE(client.call(peer.address()).status == 0);
  forgotten = true;

  const Lateness lateness;
  const TimePoint start = std::chrono::steady_clock::now();
  const core::CallId patient = client.start(peer.address(), {.timeout = 20s});
  REQUIRE(client.run_until([&] { return client.call(peer.address(), {.timeout = 100ms}).status == 0; }));
  CHECK(std::chrono::steady_clock::now() - start < 2s + 10 * lateness.worst());
  // A call that nobody will answer does not wait for its deadline, and may have been carried out.
  const core::Reply reply = client.reply_of(patient);
  CHECK(reply.status == 14);
  CHECK(reply.sent == core::Sent::unknown);
  CHECK(std::chrono::steady_clock::now() - start < 2s + 10 * lateness.worst());
  CHECK(client.run_until([&] { return reset.load(); }));
  CHECK(peer.accepted() <= 3);
}

TEST_CASE("without the kernel's statistics a forgotten connection is replaced within five seconds, and closed",
          "[slow]") {
  const PlainKernel kernel(GENERATE(PlainKernel::Sockets::known, PlainKernel::Sockets::unknown));
  std::atomic<int> connections{0};
  std::atomic<bool> forgotten{false};
  const std::atomic<bool> never{false};
  RawPeer peer(Form::ipv4,
               [&](RawConnection& connection) { answer_until(connection, connections++ == 0 ? forgotten : never); });
  TestClient client(each_kind(), {peer.address()});
  REQUIRE(client.call(peer.address()).status == 0);
  forgotten = true;

  const Lateness lateness;
  const TimePoint start = std::chrono::steady_clock::now();
  const core::WatchId stream = client.watch(peer.address());
  const core::Reply reply = client.call(peer.address(), {.timeout = 8s});
  CHECK(reply.status == 14);
  CHECK(reply.sent == core::Sent::unknown);
  CHECK(client.end_of(stream).status == 14);
  CHECK(client.call(peer.address()).status == 0);
  CHECK(std::chrono::steady_clock::now() - start < 5s + 10 * lateness.worst());
  CHECK(client.run_until([&] { return peer.finished() > 0; }));
}

// Without a reset the old requests could still arrive, and gRPC would keep their calls until then.
TEST_CASE("without the kernel's statistics a connection with a full send buffer is reset", "[slow]") {
  const PlainKernel kernel;
  std::atomic<int> connections{0};
  std::atomic<bool> reset{false};
  const std::atomic<bool> never{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    if (connections++ > 0) return answer_until(connection, never);
    if (!take_request(connection)) return;
    connection.write_frame(settings, 0, 0, std::string{"\0\x04\x40\0\0\0", 6});  // windows of 1 GiB
    connection.write_frame(window_update, 0, 0, std::string{"\x40\0\0\0", 4});
    answer_ok(connection, connection.stream());
    reset = connection.wait_for_reset(15s);
  });
  TestClient client(each_kind(), {peer.address()});
  REQUIRE(client.call(peer.address()).status == 0);

  CHECK(client.call(peer.address(), {.body = std::string(16 << 20, 'x'), .timeout = 8s}).status == 14);
  CHECK(client.run_until([&] { return reset.load(); }));
}

TEST_CASE("a load balancer that leads the first new connection nowhere costs one more second") {
  std::atomic<int> connections{0};
  std::atomic<bool> forgotten{false};
  const std::atomic<bool> never{false};
  RawPeer balancer(Form::ipv4, [&](RawConnection& connection) {
    const int number = ++connections;
    if (number == 2) return connection.read_to_end();
    answer_until(connection, number == 1 ? forgotten : never);
  });
  TestClient client(each_kind(), {balancer.address()});
  REQUIRE(client.call(balancer.address()).status == 0);
  forgotten = true;

  const Lateness lateness;
  const TimePoint start = std::chrono::steady_clock::now();
  const core::CallId patient = client.start(balancer.address(), {.timeout = 20s});
  CHECK(client.reply_of(patient).status == 14);
  CHECK(client.call(balancer.address()).status == 0);
  CHECK(std::chrono::steady_clock::now() - start < 3s + 10 * lateness.worst());
  CHECK(connections == 3);
}

// If calls that wait for a stream do not count as unanswered, no other connection is dialled after the first one.
TEST_CASE("a forgotten connection is replaced also when calls that ran out of time hold all of its streams") {
  std::atomic<int> connections{0};
  std::atomic<bool> forgotten{false};
  const std::atomic<bool> never{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    const int number = ++connections;
    if (number == 2 || number == 3) return connection.reset();  // the node is not back yet
    const std::string four_streams{"\0\x03\0\0\0\x04", 6};
    connection.write_frame(settings, 0, 0, four_streams);
    answer_until(connection, number == 1 ? forgotten : never);
  });
  TestClient client(each_kind(), {peer.address()});
  REQUIRE(client.call(peer.address()).status == 0);
  forgotten = true;
  // The first ones are reset, the next four keep their streams.
  for (int i = 0; i < 20; ++i) REQUIRE(client.call(peer.address(), {.timeout = 20ms}).status != 0);
  REQUIRE(client.run_until([&] { return peer.finished() > 0; }));

  CHECK(client.call(peer.address(), {.timeout = 8s}).status != 4);
  CHECK(client.call(peer.address(), {.timeout = 2s}).status == 0);
}

TEST_CASE("a peer that is frozen for a while keeps its connection and the calls on it", "[slow]") {
  std::optional<PlainKernel> kernel;
  if (GENERATE(false, true)) kernel.emplace();
  std::atomic<bool> frozen{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    const auto wait = [&] {
      while (frozen) std::this_thread::sleep_for(1ms);
    };
    wait();
    if (!take_request(connection)) return;
    do {
      wait();
      answer_ok(connection, connection.stream());
    } while (connection.read_until_frame(data));
  });
  TestClient client(each_kind(), {peer.address()});
  REQUIRE(client.call(peer.address()).status == 0);
  frozen = true;
  const core::CallId patient = client.start(peer.address(), {.timeout = 20s});
  const TimePoint thaw = std::chrono::steady_clock::now() + 4s;
  REQUIRE(client.run_until([&] {
    (void)client.call(peer.address(), {.timeout = 200ms});
    return std::chrono::steady_clock::now() > thaw;
  }));
  CHECK_FALSE(client.replied(patient));
  frozen = false;
  CHECK(client.reply_of(patient).status == 0);
  CHECK(client.call(peer.address()).status == 0);
  CHECK(peer.accepted() <= 3);  // the next one would follow after ten seconds
}

// With gRPC the guard is a grace period, which a longer pause of gRPC's threads defeats.
TEST_CASE("a call that ends right after its start is not reset before its headers, which would end the connection") {
  constexpr Duration grace = 25ms;  // `time_to_write_headers`
  std::atomic<TimePoint> began{};
  std::atomic<int> early_resets{0}, early_resets_after_grace{0};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) {
    connection.write_frame(settings, 0, 0);
    unsigned opened = 0;
    while (const std::optional<int> type = connection.read_frame()) {
      if (type == headers) opened = connection.stream();
      if (type == data && !connection.payload().empty()) answer_ok(connection, connection.stream());
      if (type != rst_stream || connection.stream() <= opened) continue;
      ++early_resets;
      if (std::chrono::steady_clock::now() - began.load() >= grace) ++early_resets_after_grace;
    }
  });
  const TransportKind kind = each_kind();
  TestClient client(kind, {peer.address()});
  REQUIRE(client.call(peer.address()).status == 0);
  const Lateness lateness;
  for (int round = 0; round < 5; ++round) {
    began = std::chrono::steady_clock::now();
    std::vector<core::CallId> calls;
    for (int i = 0; i < 16; ++i) {
      calls.push_back(client.start(peer.address(), {.body = "x"}));
      if (i % 2 == 1) client.transport().cancel(calls.back());
    }
    for (const core::CallId call : calls) client.reply_of(call);
  }
  const bool was_paused = is_grpc(kind) && 10 * lateness.worst() >= grace;
  CHECK(early_resets == (was_paused ? early_resets_after_grace.load() : 0));
}

// The peer sends nothing while it hangs. resets_test.cpp has peers that do.
TEST_CASE("a peer that hangs and then finds many requests reset ends the connection, so few are reset") {
  std::optional<PlainKernel> kernel;
  if (GENERATE(false, true)) kernel.emplace();
  const std::atomic<bool> never{false};
  RawPeer peer(Form::ipv4, [&](RawConnection& connection) { answer_until(connection, never); });
  testing::Proxy proxy = testing::Proxy::start(peer.address()).value();
  const std::string& address = proxy.address();
  TestClient client(each_kind(), {address});
  REQUIRE(client.call(address).status == 0);
  const testing::Fault limit = proxy.cut_after_resets(21);
  testing::Fault hang = proxy.hold();

  const core::CallId patient = client.start(address, {.timeout = 20s});
  std::vector<core::CallId> calls(60);
  for (core::CallId& call : calls) call = client.start(address, {.timeout = 300ms});
  for (const core::CallId id : calls) CHECK(client.reply_of(id).status == 4);
  const core::CallId last = client.start(address, {.timeout = 20s});
  for (int i = 0; i < 10; ++i) client.turn();
  hang.heal();
  CHECK(client.reply_of(patient).status == 0);
  CHECK(client.reply_of(last).status == 0);
  CHECK(proxy.counters().reset_streams > 0);
  CHECK(limit.hits() == 0);
}

}  // namespace
}  // namespace norikv::test::silence_test
