#include "batch/turns.hpp"

#include <deque>
#include <map>
#include <set>

#include "batch/schedule.hpp"
#include "support/catch.hpp"

namespace norikv::turns_test {

using namespace std::chrono_literals;
using batch::Schedule;

namespace {

/// Many calls that begin together, in virtual time. Each shard serves `rate` entries a second.
struct Calls {
  std::size_t count = 0, entries = 2;
  std::uint32_t shards = 4, dead_shards = 0;
  int rate = 100;

  batch::Turns turns{batch::share_of({}, batch::Access::write)};
  std::deque<Schedule> schedules{};
  struct Running {
    std::size_t call;
    std::uint64_t index;
    bool succeeds;
  };
  std::multimap<TimePoint, Running> running{};
  std::set<std::pair<TimePoint, std::size_t>> wakes{};
  std::map<std::uint32_t, TimePoint> free{};
  TimePoint now{};
  Duration longest{};
  std::size_t ended = 0, succeeded = 0, most_running = 0;

  void run() {
    for (std::size_t call = 0; call < count; ++call) {
      Schedule& schedule = schedules.emplace_back(batch::Access::write, LimitOptions{}, 5s, 100);
      schedule.take_turns(turns, call);
      for (std::size_t n = 0; n < entries; ++n) schedule.add({std::to_string(n), ""}, (call + n) % shards, now);
      schedule.end_source();
    }
    for (std::size_t call = 0; call < count; ++call) step(call);
    while (ended < count) {
      if (running.empty()) FAIL("calls wait although nothing runs");
      if (!wakes.empty() && wakes.begin()->first < running.begin()->first) {
        now = wakes.begin()->first;
        step(wakes.extract(wakes.begin()).value().second);
      } else {
        end_entry();
      }
    }
  }

  void end_entry() {
    now = running.begin()->first;
    const Running entry = running.extract(running.begin()).mapped();
    Schedule& schedule = schedules[entry.call];
    schedule.on_result(entry.index, entry.succeeds ? Result<void>{} : tl::make_unexpected(Error{}), now);
    if (schedule.done()) {
      ++ended;
      succeeded += schedule.take_result().succeeded;
    }
    step(entry.call);
    for (const batch::Turns::Call call : turns.take_woken()) {
      schedules[call].resume();
      step(call);
    }
  }

  void step(std::size_t call) {
    while (const Schedule::Item* item = schedules[call].try_start(std::max<std::size_t>(count - ended, 1), now)) {
      const bool lives = item->shard >= dead_shards;
      TimePoint& sent = free[item->shard];
      sent = std::max(sent, now) + Duration{1s} / rate;
      if (lives) longest = std::max(longest, sent - now);
      running.emplace(lives ? sent + 150ms : now + 5s, Running{call, item->index, lives});
    }
    most_running = std::max(most_running, running.size());
    if (const std::optional<TimePoint> wake = schedules[call].next_deadline()) wakes.emplace(*wake, call);
  }
};

}  // namespace

TEST_CASE("Many small bulk calls keep the shards busy at any pace, with short queues") {
  Calls calls{.count = GENERATE(100U, 1500U), .entries = GENERATE(1U, 4U), .rate = GENERATE(20, 500)};
  calls.run();
  CHECK(calls.succeeded == calls.count * calls.entries);
  CHECK(calls.longest < 2500ms);
  CHECK(calls.now < TimePoint{Duration{1s} * calls.succeeded / calls.shards / calls.rate + 1s});
}

TEST_CASE("Bulk calls for many shards together use at most their share of the client") {
  Calls calls{.count = 3000, .shards = 1024};
  calls.run();
  CHECK(calls.succeeded == 6000);
  CHECK(calls.most_running == batch::share_of({}, batch::Access::write));
}

TEST_CASE("Bulk calls that wait for a dead shard end together, and those of other shards succeed") {
  Calls calls{.count = 800, .entries = 1, .dead_shards = GENERATE(1U, 4U)};
  calls.run();
  CHECK(calls.succeeded == std::size_t{200} * (4 - calls.dead_shards));
  CHECK(calls.now == TimePoint{7500ms});
}

TEST_CASE("A bulk call that has ended is not woken, and passes on a turn that it has not used") {
  batch::Turns turns{1};
  REQUIRE_FALSE(turns.take_or_wait(1, 0, 5s, {}));
  for (const batch::Turns::Call call : {4, 3, 2}) REQUIRE(turns.take_or_wait(call, 0, 5s, {}));
  turns.stop_waiting(2, 0);
  turns.give_back(0);
  CHECK(turns.take_woken() == std::vector<batch::Turns::Call>{3});
  turns.stop_waiting(3, 0);
  CHECK(turns.take_woken() == std::vector<batch::Turns::Call>{4});
}

TEST_CASE("A bulk call that has waited long for a turn still repeats a refused entry") {
  batch::Turns turns{1};
  Schedule schedule{batch::Access::write, {}, 5s, 100};
  schedule.take_turns(turns, 2);
  for (const std::uint32_t shard : {0U, 1U}) schedule.add({std::to_string(shard), ""}, shard, {});
  schedule.on_result(schedule.try_start(1000, {})->index, {}, {});
  REQUIRE_FALSE(turns.take_or_wait(1, 1, 5s, {}));
  REQUIRE(schedule.try_start(1000, {}) == nullptr);
  turns.give_back(1);
  const TimePoint later{10s};
  Error refusal;
  refusal.code = ErrorCode::overloaded;
  schedule.on_result(schedule.try_start(1000, later)->index, tl::make_unexpected(refusal), later);
  CHECK(schedule.progress().failed == 0);
}

}  // namespace norikv::turns_test
