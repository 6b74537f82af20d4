#include "batch/schedule.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "support/catch.hpp"
#include "util/random.hpp"

namespace norikv::schedule_test {

using namespace std::chrono_literals;
using batch::Schedule;

namespace {

Result<void> failure(ErrorCode code, bool maybe_applied = false) {
  Error error;
  error.code = code;
  error.maybe_applied = maybe_applied;
  return tl::make_unexpected(error);
}

struct Answer {
  Duration after;
  Result<void> result{};
};

/// Drives a schedule in virtual time. Keys are numbers; the value of an entry is its index.
struct Load {
  std::uint64_t entries;
  std::uint32_t shards = 4;
  std::size_t calls = 1, padding = 0;
  std::function<std::uint64_t(std::uint64_t)> key_of = [](std::uint64_t index) { return index; };
  Schedule schedule{batch::Access::write, {}, 5s, 10'000};
  TimePoint now{};
  std::uint64_t taken = 0, most_running = 0, most_ahead = 0;

  BulkResult run(const std::function<Answer(const Schedule::Item&)>& serve) {
    std::multimap<TimePoint, std::pair<std::uint64_t, Result<void>>> running;
    for (;;) {
      take();
      while (const Schedule::Item* item = schedule.try_start(calls, now)) {
        const Answer answer = serve(*item);
        running.insert({now + answer.after, {item->index, answer.result}});
      }
      most_running = std::max(most_running, running.size());
      if (schedule.stopped()) {
        for (const auto& [at, it] : running)
          schedule.on_result(it.first, failure(ErrorCode::cancelled, it.second || it.second.error().maybe_applied),
                             now);
        REQUIRE(schedule.done());
      }
      if (schedule.done()) return schedule.take_result();
      const TimePoint wake = schedule.next_deadline().value_or(TimePoint::max());
      now = running.empty() ? wake : std::min(wake, running.begin()->first);
      if (now == TimePoint::max()) FAIL("the schedule waits for nothing");
      if (now == wake) continue;
      const auto [index, result] = running.extract(running.begin()).mapped();
      schedule.on_result(index, result, now);
    }
  }

  void take() {
    for (; schedule.wants_more() && taken < entries; ++taken) {
      const std::uint64_t key = key_of(taken);
      schedule.add({std::to_string(key), std::to_string(taken) + std::string(padding, ' ')}, key % shards, now);
    }
    most_ahead = std::max(most_ahead, taken - schedule.progress().succeeded);
    if (schedule.wants_more()) schedule.end_source();
  }
};

}  // namespace

TEST_CASE("A bulk call keeps a shard busy at any pace, with a short queue") {
  const int rate = GENERATE(20, 100, 1000);
  Load load{.entries = std::uint64_t{15} * rate, .shards = 1};
  TimePoint free{};
  Duration longest{};
  CHECK(load.run([&](const auto&) {
    free = std::max(free, load.now) + Duration{1s} / rate;
    longest = std::max(longest, free - load.now);
    return Answer{free - load.now + 150ms};
  }));
  CHECK(load.now < TimePoint{16500ms});
  CHECK(longest < (rate == 20 ? 2000ms : 750ms));
}

TEST_CASE("Bulk calls share a quarter of the client, and read their sources only a little ahead") {
  const auto serve = [](const auto&) { return Answer{150ms}; };
  Load small{.entries = 6000, .shards = 1024, .calls = 4}, large{.entries = 300, .padding = 100'000};
  CHECK(small.run(serve));
  CHECK(small.most_running <= LimitOptions{}.operations / 4 / 4);
  CHECK(small.most_ahead == Schedule::entries_ahead);
  CHECK(large.run(serve));
  CHECK(large.most_ahead == Schedule::bytes_ahead / 100'000 + 1);
}

TEST_CASE("A bulk call ends about one timeout after the cluster has died") {
  const TimePoint dies{GENERATE(0ms, 700ms)};
  Load load{.entries = 1'000'000, .shards = GENERATE(4U, 1024U)};
  util::Random random{1};
  const BulkResult result = load.run([&](const auto&) {
    const Duration takes = 100ms + random.jitter(50ms);
    return load.now + takes < dies ? Answer{takes} : Answer{5s - random.jitter(500ms), failure(ErrorCode::unavailable)};
  });
  REQUIRE(result.stopped);
  CHECK(result.stopped->code == ErrorCode::unavailable);
  CHECK(load.now - dies <= 5s);
}

TEST_CASE("A dead shard does not keep a bulk call from writing to the others") {
  Load load{.entries = 10'000, .shards = 2};
  const BulkResult result = load.run([&](const Schedule::Item& item) {
    return item.shard == 0 ? Answer{1ms} : Answer{5s, failure(ErrorCode::deadline_exceeded)};
  });
  CHECK(result.succeeded == 5000);
  CHECK_FALSE(result.stopped);
  CHECK(load.now < TimePoint{6s});
}

TEST_CASE("A shard that has waited long for its turn is not skipped after one failure") {
  Load load{.entries = 300, .shards = 100, .calls = 1000};
  const BulkResult result = load.run([](const Schedule::Item& item) {
    return item.index == 100 ? Answer{150ms, failure(ErrorCode::aborted)} : Answer{150ms};
  });
  CHECK(result.succeeded == 299);
}

TEST_CASE("A refused entry is started again after pauses, for about one timeout") {
  Load load{.entries = 1};
  int starts = 0;
  const BulkResult result = load.run([&](const auto&) { return ++starts, Answer{0s, failure(ErrorCode::overloaded)}; });
  REQUIRE_FALSE(result);
  CHECK(result.error().code == ErrorCode::overloaded);
  CHECK(load.now == TimePoint{4s});
  CHECK(starts == 201);
}

TEST_CASE("The result of a bulk call describes a sequential run of its entries") {
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    util::Random random{seed};
    std::vector<std::uint64_t> keys(random.below(200));
    const std::uint64_t distinct = 1 + random.below(100), stop_at = random.below(200);
    for (std::uint64_t& key : keys) key = random.below(distinct);
    Schedule schedule{batch::Access::write, {.operations = 1 + random.below(100)}, 1s, 1 + random.below(150)};
    std::vector<Schedule::Item> running;
    std::map<std::uint64_t, std::uint64_t> stored;  // key, index
    std::uint64_t taken = 0;
    TimePoint now{};
    for (std::uint64_t step = 0; !schedule.done(); ++step) {
      if (step > 100'000) FAIL("the schedule does not end");
      now += random.jitter(random.below(100) == 0 ? 2s : 10ms);
      if (seed % 4 == 0 && step == stop_at) schedule.stop(failure(ErrorCode::cancelled).error());
      for (std::uint64_t n = random.below(4); n > 0 && schedule.wants_more(); --n, ++taken) {
        if (taken == keys.size())
          schedule.end_source();
        else if (random.below(30) == 0)
          schedule.add_invalid(std::to_string(keys[taken]), failure(ErrorCode::invalid_argument).error());
        else
          schedule.add({std::to_string(keys[taken]), std::to_string(taken)}, keys[taken] % 3, now);
      }
      while (const Schedule::Item* item = schedule.try_start(1, now)) running.push_back(*item);
      if (running.empty()) continue;
      std::swap(running[random.below(running.size())], running.back());
      const Schedule::Item item = running.back();
      running.pop_back();
      const std::uint64_t fate = random.below(12), key = std::stoul(item.key), value = std::stoul(item.value);
      const ErrorCode code = schedule.stopped() ? ErrorCode::cancelled : ErrorCode::aborted;
      if (fate >= 5) {
        REQUIRE((!stored.contains(key) || stored[key] < value));
        stored[key] = value;
      }
      schedule.on_result(item.index,
                         fate < 3   ? failure(ErrorCode::overloaded)
                         : fate < 6 ? failure(code, fate > 3)
                                    : Result<void>{},
                         now);
    }

    const BulkResult result = schedule.take_result();
    std::map<std::uint64_t, bool> maybe;  // of entries that have not succeeded
    for (const auto& it : result.failed) REQUIRE(maybe.emplace(it.index, it.error.maybe_applied).second);
    for (const auto& it : result.not_tried) REQUIRE(maybe.emplace(it.index, false).second);
    REQUIRE(running.empty());
    REQUIRE(result.succeeded + maybe.size() == (result.stopped ? result.taken : keys.size()));
    REQUIRE((!result || result.succeeded == keys.size()));
    std::vector<std::set<std::uint64_t>> possible(distinct, {keys.size()});  // that index stands for "missing"
    for (std::uint64_t index = 0; index < result.taken; ++index) {
      if (!maybe.contains(index)) possible[keys[index]].clear();
      if (!maybe.contains(index) || maybe[index]) possible[keys[index]].insert(index);
    }
    for (std::uint64_t key = 0; key < distinct; ++key)
      REQUIRE(possible[key].contains(stored.contains(key) ? stored[key] : keys.size()));
  }
}

}  // namespace norikv::schedule_test
