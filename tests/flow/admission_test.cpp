#include "flow/admission.hpp"

#include <thread>
#include <vector>

#include "flow/room_waiters.hpp"
#include "support/catch.hpp"

namespace norikv::core_admission_test {

using namespace norikv::core;
using namespace norikv::flow;

namespace {

LimitOptions limits(std::size_t operations, std::size_t bytes) {
  LimitOptions options;
  options.operations = operations;
  options.bytes = bytes;
  return options;
}

const LeaderTable nobody{1};

/// The waiters of an admission, with a session to deliver their callbacks.
class Waiting {
 public:
  Waiting(Admission& admission, const LimitOptions& limits) : waiters(limits, session_, admission, clock_) {}

  void add(std::size_t operations) {
    waiters.add(operations, std::nullopt,
                [this, operations](const Result<void>& room) { (room ? woken_ : failed).push_back(operations); });
  }
  /// What the waiters have asked for that are woken now.
  std::vector<std::size_t> wake() {
    waiters.wake();
    for (auto& deliveries = session_.deliveries(); !deliveries.empty(); deliveries.pop_front()) {
      if (auto* const deferred = std::get_if<Deferred>(&deliveries.front())) deferred->task();
      if (auto* const ready = std::get_if<ReadyResult>(&deliveries.front())) ready->callback(ready->result);
    }
    return std::exchange(woken_, {});
  }
  bool wakes_one() { return wake().size() == 1; }

 private:
  Session session_{{.nodes = {"a:7447"}}, 1};
  const Clock clock_ = [] { return TimePoint{}; };
  std::vector<std::size_t> woken_;

 public:
  RoomWaiters waiters;
  std::vector<std::size_t> failed;
};

}  // namespace

TEST_CASE("Operations are admitted up to the limit") {
  Admission admission{limits(2, 1000), nobody, 1};
  CHECK(admission.try_admit(1, 0));
  CHECK(admission.try_admit(1, 0));
  CHECK_FALSE(admission.has_room());
  CHECK_FALSE(admission.try_admit(1, 0));
  CHECK(admission.operations() == 2);
  admission.release({1});
  CHECK(admission.has_room());
  CHECK(admission.try_admit(1, 0));
}

TEST_CASE("Room ends with the longest queue of a shard or key") {
  Admission admission{limits(100, 1000), nobody, 1};
  const bool one_key = GENERATE(false, true), by_key = GENERATE(false, true), combined = GENERATE(false, true);
  admission.set_write_depth({.of_shard = 4, .of_key = 2, .by_key = 6, .combined = combined});
  const bool combinable = GENERATE(false, true);
  const auto write = [&](const Place& place) {
    Ticket ticket = admission.try_admit(1, 0, Effect::write).value();
    admission.add_to_backlog(ticket, {place, combinable});
    return ticket;
  };
  for (std::uint32_t shard = 1; shard <= 10; ++shard) write({shard, 100 + shard});
  std::vector<Ticket> tickets;
  while (admission.has_room()) tickets.push_back(write({0, one_key ? 0 : tickets.size(), by_key}));
  if (one_key)
    CHECK(tickets.size() == (combined && combinable ? 90 : 2));
  else
    CHECK(tickets.size() == (by_key && !combined ? 6 : 4));
  CHECK_FALSE(admission.has_recovered());
  admission.release(tickets[0]);
  CHECK(admission.has_room());
}

TEST_CASE("A client that is full of writes admits some reads") {
  Admission admission{limits(16, 1000), nobody, 1};
  for (std::uint64_t key = 0; key < 16; ++key) REQUIRE(admission.try_admit(1, 0, Effect::write));
  CHECK_FALSE(admission.try_admit(1, 0, Effect::write));
  const auto read = admission.try_admit(1, 0);
  REQUIRE(read);
  CHECK(admission.try_admit(1, 0));
  CHECK_FALSE(admission.try_admit(1, 0));
  admission.release(*read);
  CHECK_FALSE(admission.try_admit(1, 0, Effect::write));
  CHECK(admission.try_admit(1, 0));
}

TEST_CASE("Room is reserved until its thread uses it, waits again, or takes too long") {
  Reservations reservations;
  for (Reservations::Caller caller = 1; caller <= 3; ++caller) reservations.add(caller, 2, TimePoint{Duration{caller}});
  reservations.use(1);
  reservations.use(4);
  CHECK(reservations.total() == 5);
  reservations.cancel(2);
  CHECK(reservations.total() == 3);
  reservations.expire(*reservations.next_expiry());
  CHECK(reservations.total() == 2);
}

TEST_CASE("Bytes are admitted up to the limit, and a rejection reserves nothing") {
  Admission admission{limits(100, 10), nobody, 1};
  CHECK(admission.try_admit(6, 0));
  CHECK_FALSE(admission.try_admit(5, 0));
  CHECK(admission.bytes() == 6);
  CHECK(admission.operations() == 1);
  CHECK(admission.try_admit(4, 0));
  CHECK_FALSE(admission.has_room());
}

TEST_CASE("An operation larger than the limit is never admitted") {
  Admission admission{limits(100, 10), nobody, 1};
  CHECK_FALSE(admission.try_admit(11, 0));
  CHECK(admission.try_admit(10, 0));
}

TEST_CASE("A client is free again at three quarters of both limits") {
  Admission admission{limits(8, 800), nobody, 1};
  for (int i = 0; i < 8; ++i) REQUIRE(admission.try_admit(1, 0));
  admission.release({1});
  CHECK_FALSE(admission.has_recovered());
  admission.release({1});
  CHECK(admission.has_recovered());
  REQUIRE(admission.try_admit(700, 0));
  CHECK_FALSE(admission.has_recovered());
}

TEST_CASE("A client of one operation is free again when it holds none") {
  Admission admission{limits(1, 100), nobody, 1};
  REQUIRE(admission.try_admit(1, 0));
  CHECK_FALSE(admission.has_recovered());
  admission.release({1});
  CHECK(admission.has_recovered());
}

TEST_CASE("Waiters for room are served first come, first served") {
  Admission admission{limits(4, 1000), nobody, 1};
  for (int i = 0; i < 4; ++i) REQUIRE(admission.try_admit(1, 0));
  Waiting waiting{admission, limits(4, 1000)};
  waiting.add(3);
  waiting.add(1);
  admission.release({1});
  CHECK(waiting.wake().empty());  // the first one needs three
  admission.release({1});
  admission.release({1});
  CHECK(waiting.wake() == std::vector<std::size_t>{3, 1});
  CHECK(waiting.waiters.empty());
}

TEST_CASE("A waiter for more than the limit waits for the whole capacity") {
  Admission admission{limits(2, 1000), nobody, 1};
  REQUIRE(admission.try_admit(1, 0));
  Waiting waiting{admission, limits(2, 1000)};
  waiting.add(100);
  CHECK_FALSE(waiting.wakes_one());
  admission.release({1});
  CHECK(waiting.wakes_one());
}

TEST_CASE("After a rejection a waiter waits for an operation to end, although the client has room") {
  LeaderTable leaders{2};
  leaders.set(0, 0);
  leaders.set(1, 1);
  LimitOptions options = limits(100, 1000);
  options.in_flight_per_node = 1;
  options.queued_per_node = 0;
  Admission admission{options, leaders, 2};
  const Ticket hanging = admission.try_admit(1, 0).value();
  const Ticket other = admission.try_admit(1, 1).value();
  REQUIRE_FALSE(admission.try_admit(1, 0));
  CHECK(admission.has_room());
  Waiting waiting{admission, options};
  waiting.add(1);
  CHECK_FALSE(waiting.wakes_one());
  admission.release(other);
  CHECK(waiting.wakes_one());

  REQUIRE_FALSE(admission.try_admit(1, 0));  // the same producer tries again: once for each that ends
  waiting.add(1);
  CHECK_FALSE(waiting.wakes_one());
  admission.release(hanging);
  CHECK(waiting.wakes_one());
  CHECK(admission.try_admit(1, 0));
}

TEST_CASE("After a rejection by a write queue a waiter waits for another operation to end") {
  Admission admission{limits(10, 1000), nobody, 1};
  const Ticket first = *admission.try_admit(1, 0);
  Ticket second = *admission.try_admit(1, 0);
  second.refused = true;
  Waiting waiting{admission, limits(10, 1000)};
  waiting.add(1);
  admission.release(second);
  CHECK_FALSE(waiting.wakes_one());
  admission.release(first);
  CHECK(waiting.wakes_one());
}

TEST_CASE("After a rejection for size a waiter waits for an operation to end") {
  Admission admission{limits(100, 10), nobody, 1};
  REQUIRE(admission.try_admit(1, 0));
  REQUIRE(admission.try_admit(1, 0));
  REQUIRE_FALSE(admission.try_admit(9, 0));
  CHECK(admission.has_room());  // for another small one
  Waiting waiting{admission, limits(100, 10)};
  waiting.add(1);
  CHECK_FALSE(waiting.wakes_one());
  admission.release({1});
  CHECK(waiting.wakes_one());
}

TEST_CASE("A waiter does not wait if no operation is pending") {
  Admission admission{limits(100, 10), nobody, 1};
  REQUIRE_FALSE(admission.try_admit(11, 0));
  Waiting waiting{admission, limits(100, 10)};
  waiting.add(1);
  CHECK(waiting.wakes_one());
}

TEST_CASE("At close all waiters are called, with or without room") {
  Admission admission{limits(2, 1000), nobody, 1};
  REQUIRE(admission.try_admit(1, 0));
  Waiting waiting{admission, limits(2, 1000)};
  for (const std::size_t operations : {1, 2, 1}) waiting.add(operations);
  waiting.waiters.close({});
  CHECK(waiting.wake() == std::vector<std::size_t>{1});
  CHECK(waiting.failed == std::vector<std::size_t>{2, 1});
}

TEST_CASE("A job that a node's quota refuses is admitted within the client's limit") {
  LeaderTable leaders{1};
  leaders.set(0, 0);
  Admission admission{{.operations = 2, .in_flight_per_node = 1, .queued_per_node = 0}, leaders, 2};
  REQUIRE(admission.try_admit(1, 0));
  REQUIRE_FALSE(admission.try_admit(1, 0));
  CHECK(admission.try_admit_without_quota(1, Effect::write));
  CHECK_FALSE(admission.try_admit_without_quota(1, Effect::write));
}

TEST_CASE("Competing threads never exceed the capacity") {
  Admission admission{limits(3, 1000), nobody, 1};
  std::atomic<int> held{0};
  std::atomic<bool> exceeded{false};
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (int turn = 0; turn < 20'000; ++turn) {
        if (!admission.try_admit(1, 0)) continue;
        if (held.fetch_add(1) + 1 > 3) exceeded = true;
        held.fetch_sub(1);
        admission.release({1});
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  CHECK_FALSE(exceeded);
  CHECK(admission.operations() == 0);
  CHECK(admission.bytes() == 0);
}

TEST_CASE("There is room only for one more that is as large as the largest so far") {
  Admission admission{limits(100, 1000), nobody, 1};
  CHECK(admission.has_room());
  REQUIRE(admission.try_admit(400, 0));
  REQUIRE(admission.try_admit(400, 0));
  CHECK_FALSE(admission.has_room());
  CHECK_FALSE(admission.try_admit(400, 0));
  admission.release({400});
  CHECK(admission.has_room());
  CHECK_FALSE(admission.has_room(2));
}

TEST_CASE("Operations above a node's limit do not use the client's capacity, and have their own limit") {
  LeaderTable leaders{2};
  leaders.set(0, 7);
  leaders.set(1, 3);
  LimitOptions options = limits(4, 1000);
  options.in_flight_per_node = 2;
  options.queued_per_node = 3;
  Admission admission{options, leaders, 2};
  std::vector<Ticket> hanging;
  for (int i = 0; i < 5; ++i) hanging.push_back(admission.try_admit(1, 0).value());
  CHECK(admission.operations() == 5);
  const auto refused = admission.try_admit(1, 0);
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Admission::Full::node);
  CHECK(admission.has_room(2));
  REQUIRE(admission.try_admit(1, 1));
  REQUIRE(admission.try_admit(1, 1));
  for (const Ticket& ticket : hanging) admission.release(ticket);
  CHECK(admission.operations() == 2);
  CHECK(admission.bytes() == 2);
}

TEST_CASE("One node of several takes at most half of the bytes, but any single operation") {
  LeaderTable leaders{2};
  leaders.set(0, 0);
  Admission several{limits(100, 1000), leaders, 2};
  REQUIRE(several.try_admit(500, 0));
  CHECK_FALSE(several.try_admit(1, 0));
  CHECK(several.try_admit(500, 1));
  Admission empty{limits(100, 1000), leaders, 2};
  CHECK(empty.try_admit(900, 0));
  Admission alone{limits(100, 1000), leaders, 1};
  REQUIRE(alone.try_admit(500, 0));
  CHECK(alone.try_admit(500, 0));
}

// Otherwise a waiter would starve behind a steady flow of small operations.
TEST_CASE("The size estimate for waiters forgets a large operation") {
  Admission admission{limits(1000, 64 << 20), nobody, 1};
  admission.release(*admission.try_admit(1 << 20, 0));
  int told = 0;
  Waiting waiting{admission, limits(1000, 64 << 20)};
  waiting.add(100);
  auto ticket = admission.try_admit(10, 0);
  for (int i = 0; i < 2000; ++i) {
    auto next = admission.try_admit(10, 0);
    admission.release(*ticket);
    ticket = next;
    if (waiting.wakes_one()) ++told;
  }
  CHECK(told == 1);
}

TEST_CASE("At most queued_per_node operations of a node are exempt from the client's limit") {
  LeaderTable leaders{1};
  leaders.set(0, 0);
  Admission admission{{.operations = 2, .in_flight_per_node = 2, .queued_per_node = 2}, leaders, 2};
  const Ticket first = admission.try_admit(1, 0).value();
  const Ticket second = admission.try_admit(1, 0).value();
  for (int i = 0; i < 2; ++i) REQUIRE(admission.try_admit(1, 0).value().beyond);
  admission.release(first);
  admission.release(second);
  for (int i = 0; i < 2; ++i) CHECK_FALSE(admission.try_admit(1, 0).value().beyond);
  CHECK_FALSE(admission.has_room());
}

}  // namespace norikv::core_admission_test
