#include "transport/tcp/resets.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "support/catch.hpp"
#include "util/random.hpp"

namespace norikv::transport::tcp::resets_test {
namespace {

using namespace std::chrono_literals;
using RequestId = ResetSchedule::RequestId;
using Urgency = ResetSchedule::Urgency;
using Ids = std::vector<RequestId>;

/// How long a server may send data after a pause until it answers, as docs/reference.md states it.
constexpr Duration latest_first_answer = 250ms;

/// Uses a schedule as a transport does, and records the resets.
struct Owner {
  void give_up(RequestId first, RequestId last, Urgency urgency = Urgency::low) {
    for (RequestId request = first; request <= last; ++request) {
      if (!schedule.try_postpone(request, urgency, now, received)) resets.push_back(request);
    }
  }

  /// Returns the resets since the last call.
  Ids wait(Duration time) {
    const TimePoint end = now + time;
    for (auto due = schedule.next_deadline(); due && *due <= end; due = schedule.next_deadline()) {
      now = std::max(now, *due);
      if (const auto request = schedule.take_due(now, received)) resets.push_back(*request);
    }
    now = end;
    return std::exchange(resets, {});
  }

  /// The same for a peer that sends data at the start of each interval.
  Ids wait_with_data(int intervals) {
    Ids all;
    for (int i = 0; i < intervals; ++i) {
      receive_data();
      std::ranges::copy(wait(ResetSchedule::interval), std::back_inserter(all));
    }
    return all;
  }

  void receive_data() {
    if (const auto request = schedule.take_due(now, ++received)) resets.push_back(*request);
  }

  ResetSchedule schedule;
  TimePoint now{1h};
  std::uint64_t received = 1;
  Ids resets;
};

TEST_CASE_METHOD(Owner, "A frozen peer gets ten urgent resets, and one that frees a stream") {
  give_up(1, 20);
  give_up(21, 40, Urgency::high);
  CHECK(wait(1min) == Ids{21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 1});
}

TEST_CASE_METHOD(Owner, "Data from the peer allows further urgent resets, but no others") {
  give_up(1, 15);
  give_up(16, 25, Urgency::high);
  REQUIRE(wait(0s).size() == 10);
  ++received;
  give_up(26, 30);
  give_up(31, 50, Urgency::high);
  CHECK(wait(0s) == Ids{31, 32, 33, 34, 35, 36, 37, 38, 39, 40});
}

TEST_CASE_METHOD(Owner, "Requests before an answered one are reset without a limit") {
  schedule.on_answer(101);
  give_up(1, 100);
  CHECK(resets.size() == 100);
}

TEST_CASE_METHOD(Owner, "An answer releases the postponed resets before it, except of ended streams") {
  give_up(6, 12);
  REQUIRE(wait(0s).empty());
  schedule.forget(7);
  schedule.on_answer(9);
  CHECK(wait(0s) == Ids{6, 8, 9});
}

// In a process that is short of CPU time, gRPC could send such a reset before its request.
TEST_CASE_METHOD(Owner, "No read is reset at once unless a later request was answered") {
  schedule.on_answer(10);
  give_up(11, 11);
  CHECK(wait(ResetSchedule::interval - 1ms).empty());
}

TEST_CASE_METHOD(Owner, "A peer that sends data but no answers gets one postponed reset in each interval") {
  give_up(1, 11);
  for (RequestId request = 1; request <= 11; ++request) {
    receive_data();
    REQUIRE(wait(ResetSchedule::interval - 1ms).empty());
    REQUIRE(wait(1ms) == Ids{request});
  }
  CHECK_FALSE(schedule.next_deadline());
}

TEST_CASE_METHOD(Owner, "The postponed writes are reset, newest first, before a second stream is freed") {
  give_up(1, 20);
  give_up(21, 34, Urgency::high);
  give_up(35, 40);
  schedule.forget(32);
  REQUIRE(wait_with_data(1).size() == 11);
  CHECK(wait_with_data(1) == Ids{34, 33, 31, 2});
}

TEST_CASE_METHOD(Owner, "After two freed streams without an answer, only the resets of reads are postponed") {
  give_up(1, 20);
  REQUIRE_FALSE(wait_with_data(2).empty());
  give_up(21, 60, Urgency::high);
  CHECK(resets.size() == 40);
  give_up(61, 70);
  CHECK(wait(0s).size() == 40);
}

TEST_CASE_METHOD(Owner, "From the twelfth freed stream without an answer, all reads are reset, newest first") {
  give_up(1, 20);
  CHECK(wait_with_data(11).size() == 11);
  CHECK(wait_with_data(1) == Ids{20, 19, 18, 17, 16, 15, 14, 13, 12});
  give_up(21, 60);
  CHECK(resets.size() == 40);
}

TEST_CASE_METHOD(Owner, "After an answer, resets are postponed again") {
  give_up(1, 20);
  REQUIRE(wait_with_data(12).size() == 20);
  schedule.on_answer(21);
  give_up(22, 40);
  give_up(41, 60, Urgency::high);
  CHECK(wait(0s).size() == ResetSchedule::max_in_silence);
}

TEST_CASE_METHOD(Owner, "A server that pauses just after an answer and a freed stream makes no writes overdue") {
  give_up(2, 20);
  schedule.on_answer(1);
  REQUIRE(wait_with_data(2) == Ids{2, 3});
  give_up(21, 60, Urgency::high);
  CHECK(wait(1min).size() == ResetSchedule::max_in_silence);
}

TEST_CASE("The data that a server sends between a pause and its first answer releases no writes") {
  for (Duration pause = 10ms; pause < 3s; pause += 10ms) {
    CAPTURE(pause / 1ms);
    Owner owner;
    owner.give_up(1, 100, Urgency::high);
    std::size_t resets = owner.wait(pause).size();
    ++owner.received;
    resets += owner.wait(latest_first_answer - 1ms).size();
    REQUIRE(resets <= ResetSchedule::max_in_silence + 1);
  }
}

TEST_CASE_METHOD(Owner, "The number of postponed resets is bounded") {
  give_up(1, ResetSchedule::max_postponed + 100);
  CHECK(resets.size() == 100);
}

/// NoriKV's accept queue, in the worst case that the server reads each frame at once, but accepts streams much later.
struct AcceptQueue {
  static constexpr std::size_t max_resets = 20;

  void on_reset(RequestId request) {
    open.erase(request);
    if (request > accepted) reset_in_queue.insert(request);
    peak = std::max(peak, reset_in_queue.size());
  }

  void accept(std::uint64_t count) {
    accepted = std::min(newest, accepted + count);
    reset_in_queue.erase(reset_in_queue.begin(), reset_in_queue.upper_bound(accepted));
  }

  RequestId newest = 0;
  RequestId accepted = 0;
  std::set<RequestId> open;
  std::set<RequestId> reset_in_queue;
  std::size_t peak = 0;
};

/// A client that gives up requests at random, and a server that answers some in any order.
struct RandomLoad : Owner {
  static constexpr Duration step = 20ms;

  explicit RandomLoad(std::uint64_t seed) : random(seed) {}

  /// One of the first few, because old requests are the likeliest to end.
  RequestId pick(const std::set<RequestId>& requests) {
    const std::uint64_t index = random.below(std::min<std::size_t>(requests.size(), 30));
    return *std::next(requests.begin(), static_cast<std::ptrdiff_t>(index));
  }

  void send_resets() {
    for (const RequestId request : wait(step)) {
      if (wanted.contains(request) || !server.open.contains(request)) ++needless_resets;
      server.on_reset(request);
    }
  }

  void run_client(Urgency of_some = Urgency::low) {
    for (std::uint64_t count = random.below(8); count > 0; --count) {
      server.open.insert(++server.newest);
      wanted.insert(server.newest);
    }
    for (std::uint64_t count = random.below(7); count > 0 && !wanted.empty(); --count) {
      const RequestId request = wanted.extract(pick(wanted)).value();
      give_up(request, request, random.below(4) == 0 ? of_some : Urgency::low);
    }
    send_resets();
  }

  void run_server() {
    ++received;
    server.accept(random.below(6));
    if (server.open.empty() || random.below(2) == 0) return;
    const RequestId request = pick(server.open);
    if (request <= server.accepted) answer(request);
  }

  void answer(RequestId request) {
    server.open.erase(request);
    wanted.erase(request);
    schedule.on_answer(request);
    schedule.forget(request);
  }

  /// The server sends data, and then answers one request in time. Without an answer, it would look like a hung proxy.
  void run_until_first_answer() {
    for (std::uint64_t steps = random.below(latest_first_answer / step); steps > 0; --steps) {
      ++received;
      run_client();
    }
    if (server.open.empty()) server.open.insert(++server.newest);
    const RequestId oldest = *server.open.begin();
    if (oldest > server.accepted) server.accept(oldest - server.accepted);
    answer(oldest);
  }

  /// The server pauses, and then sends data for up to two seconds while its queue is long. Writes are given up only in
  /// the pause, because urgent resets may exceed the limit of a server that sends data.
  void run_pause(Urgency of_some) {
    for (std::uint64_t steps = random.below(3s / step); steps > 0; --steps) run_client(of_some);
    if (of_some == Urgency::high) run_until_first_answer();
    for (std::uint64_t steps = random.below(2s / step); steps > 0; --steps) {
      run_server();
      run_client();
    }
    server.accept(server.newest);
  }

  util::Random random;
  AcceptQueue server;
  std::set<RequestId> wanted;
  int needless_resets = 0;
};

TEST_CASE("Random loads stay below the limit of the server's accept queue, and lose no reset") {
  const Urgency of_some = GENERATE(Urgency::low, Urgency::high);
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(of_some, seed);
    RandomLoad load(seed);
    for (int pause = 0; pause < 6; ++pause) load.run_pause(of_some);
    load.schedule.on_answer(load.server.newest + 1);
    load.send_resets();
    REQUIRE(load.server.peak <= AcceptQueue::max_resets);
    REQUIRE(load.server.open == load.wanted);
    REQUIRE(load.needless_resets == 0);
    REQUIRE_FALSE(load.schedule.next_deadline());
  }
}

}  // namespace
}  // namespace norikv::transport::tcp::resets_test
