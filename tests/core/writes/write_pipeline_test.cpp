#include "core/writes/write_pipeline.hpp"

#include <deque>
#include <optional>

#include "support/catch.hpp"
#include "support/write_modes.hpp"
#include "util/random.hpp"

namespace norikv::core_write_pipeline_test {

using namespace norikv::core;
using namespace std::chrono_literals;

namespace {

using Enter = WritePipeline::Entry;
using Leave = WritePipeline::Leave;
using Started = std::vector<OpId>;

constexpr TimePoint start{1h};
constexpr TimePoint never = TimePoint::max();

OpId op(std::uint64_t number) { return OpId{number}; }

/// The writes of lane 1. Each has a key of its own, its number, unless it is given one.
class Writes {
 public:
  /// Several in flight start together.
  explicit Writes(WriteOptions options = test::ordered_writes)
      : pipeline{(options.confirm = Confirm::never, options), timers, capacity} {}
  struct Paced {
    WriteOptions options;
  };
  explicit Writes(const Paced& paced) : pipeline{paced.options, timers, capacity} {}

  Enter enter(std::uint64_t write, TimePoint now, TimePoint deadline = never) {
    return pipeline.enter({op(write), {1, write}, deadline}, now);
  }
  Enter enter_key(std::uint64_t key, std::uint64_t write, TimePoint now) {
    return pipeline.enter({op(write), {1, key}}, now);
  }
  Enter enter_exclusively(std::uint64_t write, TimePoint now) {
    return pipeline.enter({op(write), {1, write}, never, true}, now);
  }
  void leave(std::uint64_t key, TimePoint now, Leave how = Leave::at_once) { pipeline.leave({1, key}, how, now); }
  Started ready(TimePoint now) { return pipeline.take_ready(1, now).started; }
  /// Two writes in a row take so long, which makes it the estimate.
  void measure(Duration duration) {
    for (int i = 0; i < 2; ++i) pipeline.on_acknowledged(1, std::exchange(sent, sent + duration), duration);
  }

  TimePoint sent = start;
  TimerQueue timers;
  Capacity capacity{{}};
  WritePipeline pipeline;
};

}  // namespace

TEST_CASE("The writes of a shard follow each other in the order of submission") {
  Writes writes;
  CHECK(writes.enter(1, start) == Enter::started);
  CHECK(writes.enter(2, start) == Enter::queued);
  CHECK(writes.enter(3, start) == Enter::queued);
  CHECK(writes.ready(start).empty());
  CHECK_FALSE(writes.pipeline.next_ready(1));
  writes.leave(1, start);
  CHECK(writes.enter(4, start) == Enter::queued);  // the place is for those who wait
  CHECK(writes.ready(start) == Started{op(2)});
  CHECK(writes.pipeline.queued(1) == 2);
  CHECK(writes.pipeline.taken(1) == 1);
  CHECK(writes.pipeline.enter({op(5), {2, 5}}, start) == Enter::started);  // another shard
}

TEST_CASE("With more than one in flight the writes of a key follow each other, and no others") {
  const std::uint32_t in_flight = GENERATE(0, 8);
  Writes writes{{.in_flight_per_shard = in_flight}};
  CHECK(writes.enter_key(7, 1, start) == Enter::started);
  CHECK(writes.enter_key(7, 2, start) == Enter::queued);
  CHECK(writes.enter_key(7, 3, start) == Enter::queued);
  CHECK(writes.enter_key(8, 4, start) == Enter::started);
  CHECK(writes.ready(start).empty());
  writes.leave(7, start);
  CHECK(writes.ready(start) == Started{op(2)});
  writes.leave(7, start, Leave::settle);
  CHECK(writes.enter_key(9, 5, start) == Enter::started);  // only this key has to settle
  CHECK(writes.pipeline.next_ready(1) == start + 500ms);
  CHECK(writes.ready(start + 499ms).empty());
  CHECK(writes.ready(start + 500ms) == Started{op(3)});
}

TEST_CASE("Writes whose keys are free start in the order of submission, as many as may be in flight") {
  Writes writes{{.in_flight_per_shard = 2}};
  static_cast<void>(writes.enter_key(1, 1, start));
  static_cast<void>(writes.enter_key(2, 2, start));
  CHECK(writes.enter_key(1, 3, start) == Enter::queued);
  CHECK(writes.enter_key(4, 4, start) == Enter::queued);
  CHECK(writes.enter_key(5, 5, start) == Enter::queued);
  writes.leave(1, start);
  CHECK(writes.ready(start) == Started{op(3)});
  writes.leave(2, start);
  writes.leave(1, start);
  CHECK(writes.ready(start) == Started{op(4), op(5)});
}

TEST_CASE("A write that is ordered by key overtakes those of its shard, but not those of its key") {
  Writes writes;
  writes.pipeline.set_paced(false);
  const auto by_key = [&](std::uint64_t key, std::uint64_t write) {
    return writes.pipeline.enter({op(write), {1, key, true}}, start);
  };
  CHECK(writes.enter_key(7, 1, start) == Enter::started);
  CHECK(writes.enter_key(8, 2, start) == Enter::queued);
  CHECK(by_key(8, 3) == Enter::queued);
  CHECK(by_key(9, 4) == Enter::started);
  CHECK(writes.enter_key(9, 5, start) == Enter::queued);
  CHECK(writes.enter_key(6, 6, start) == Enter::queued);
  writes.leave(7, start);
  CHECK(writes.ready(start) == Started{op(2)});
  writes.leave(8, start);
  CHECK(writes.ready(start) == Started{op(3)});  // 5 waits for 4, and 6 for 5
  SECTION("until it ends") {
    writes.pipeline.leave({1, 9, true}, Leave::at_once, start);
    CHECK(writes.ready(start) == Started{op(5)});
  }
  SECTION("or gives up") {
    writes.pipeline.abandon({1, 9}, op(5), start);
    CHECK(writes.ready(start) == Started{op(6)});
    CHECK(writes.pipeline.queued(1) == 0);
  }
}

TEST_CASE("Writes that are ordered by key are paced, and leave the queue to the others") {
  Writes writes{{.in_flight_per_shard = 1, .queued_per_shard = 1}};
  for (std::uint64_t i = 0; i < 100; ++i) CHECK(writes.pipeline.enter({op(i), {1, i, true}}, start) != Enter::full);
  CHECK(writes.pipeline.next_ready(1) == start + 10ms);
  CHECK(writes.enter(100, start) == Enter::queued);
  CHECK(writes.enter(101, start) == Enter::full);
}

TEST_CASE("No write starts while started ones have long waited for their interval") {
  Writes writes{Writes::Paced{test::pipelined_writes}};
  for (std::uint64_t i = 0; i < 2; ++i) static_cast<void>(writes.enter(i, start));
  writes.pipeline.sent(1, start + 5ms);
  writes.pipeline.on_send_delayed(1, {}, 10ms);
  CHECK(writes.pipeline.next_ready(1) == start + 10ms);
  writes.pipeline.on_send_delayed(1, {}, 40ms);
  CHECK(writes.pipeline.next_ready(1) == start + 25ms);
}

TEST_CASE("Writes that came shortly before a commit do not deepen a queue, but a server without commits does") {
  Writes writes;
  static_cast<void>(writes.enter(1, start));
  writes.measure(50ms);
  CHECK(writes.pipeline.depth(4500ms).of_shard == 10);
  writes.measure(30ms);
  CHECK(writes.pipeline.depth(4500ms).of_shard == 50);
}

TEST_CASE("The depth of a queue is what drains in a third of the timeout") {
  Writes writes;
  CHECK(writes.pipeline.depth(4500ms).of_shard == 10);
  CHECK(writes.pipeline.depth(1h).of_shard == 64);
  static_cast<void>(writes.enter(1, start));
  writes.measure(500ms);
  CHECK(writes.pipeline.depth(4500ms).of_shard == 3);
  const WriteBacklog::Depth paced = Writes{Writes::Paced{test::pipelined_writes}}.pipeline.depth(4500ms);
  CHECK(paced.of_key == 10);
  CHECK(paced.of_shard == 33);
}

TEST_CASE("Slow writes of some seconds ago no longer hold back other writes") {
  Writes writes{{.in_flight_per_shard = 1}};
  static_cast<void>(writes.enter(1, start));
  writes.measure(500ms);
  const TimePoint later = start + 10s;
  SECTION("A queued write is sent although it has less time than they took") {
    REQUIRE(writes.enter(2, start, later + 400ms) == Enter::queued);
    writes.leave(1, later);
    CHECK(writes.ready(later) == Started{op(2)});
  }
  SECTION("The queues of other shards regain their depth") {
    static_cast<void>(writes.pipeline.enter({op(2), {2, 2}}, later));
    CHECK(writes.pipeline.depth(4500ms).of_shard == 10);
  }
}

TEST_CASE("A slow write without a queue lowers the depth to that of a new client, and no further") {
  Writes writes;
  const std::size_t initial = writes.pipeline.depth(4500ms).of_key;
  static_cast<void>(writes.enter(1, start));
  // On a slow loop, the time for which a reply may have waited does not count, so the server can seem this fast.
  writes.measure(1ms);
  REQUIRE(writes.pipeline.depth(4500ms).of_key > initial);
  writes.leave(1, start + GENERATE(300ms, 1200ms));
  CHECK(writes.pipeline.depth(4500ms).of_key == initial);
}

TEST_CASE("A write that gave up is not waited for") {
  Writes writes;
  for (std::uint64_t i = 1; i <= 4; ++i) static_cast<void>(writes.enter(i, start));
  writes.pipeline.abandon({1, 2}, op(2), start);
  writes.pipeline.abandon({1, 9}, op(9), start);
  writes.pipeline.abandon({7, 1}, op(1), start);
  writes.leave(1, start);
  // The next one has its turn, and gives up before it is started: then it is the turn of the one behind it.
  writes.pipeline.abandon({1, 3}, op(3), start);
  CHECK(writes.ready(start) == Started{op(4)});
  writes.leave(4, start);
  CHECK(writes.pipeline.places() == 0);
}

TEST_CASE("Any number of writes may wait for their key, and keeps no others from waiting for the shard") {
  Writes writes{{.in_flight_per_shard = 2, .queued_per_shard = 1}};
  static_cast<void>(writes.enter_key(1, 1, start));
  for (std::uint64_t i = 2; i < 10; ++i) CHECK(writes.enter_key(1, i, start) == Enter::queued);
  CHECK(writes.enter_key(2, 10, start) == Enter::started);
  CHECK(writes.enter_key(3, 11, start) == Enter::queued);
  CHECK(writes.enter_key(4, 12, start) == Enter::full);
  CHECK(writes.pipeline.places() == 3);
}

TEST_CASE("A write is refused if those before it take longer than it has, as writes took lately") {
  Writes writes;
  static_cast<void>(writes.enter(1, start));
  writes.measure(100ms);
  CHECK(writes.enter(2, start, start + 1ms) == Enter::queued);  // the one under way may end at any moment
  CHECK(writes.enter(3, start, start + 100ms) == Enter::misses_deadline);
  CHECK(writes.enter(4, start, start + 101ms) == Enter::queued);
  CHECK(writes.enter(5, start, start + 200ms) == Enter::misses_deadline);
  SECTION("and the estimate follows what they take") {
    writes.measure(10ms);
    CHECK(writes.enter(5, start, start + 20ms) == Enter::misses_deadline);
    CHECK(writes.enter(6, start, start + 24ms) == Enter::queued);
  }
  SECTION("in their shard") {
    static_cast<void>(writes.pipeline.enter({op(7), {2, 7}}, start));
    static_cast<void>(writes.pipeline.enter({op(8), {2, 8}}, start));
    CHECK(writes.pipeline.enter({op(9), {2, 9}, start + 1ms}, start) == Enter::queued);
  }
}

TEST_CASE("No write is refused because of a settling one that has moved to another lane") {
  Writes writes{{.in_flight_per_shard = 1, .lane_settle = 500ms}};
  for (std::uint64_t i = 1; i <= 3; ++i) static_cast<void>(writes.enter(i, start));
  writes.leave(1, start, Leave::settle);
  REQUIRE(writes.enter(4, start, start + 400ms) == Enter::misses_deadline);
  writes.pipeline.move_settling(16);
  CHECK(writes.enter(4, start, start + 400ms) == Enter::queued);
}

TEST_CASE("More writes in flight shorten the estimate") {
  Writes writes{{.in_flight_per_shard = 4, .confirm = Confirm::never}};
  for (std::uint64_t i = 0; i < 8; ++i) static_cast<void>(writes.enter(i, start));
  writes.measure(100ms);
  CHECK(writes.enter(8, start, start + 100ms) == Enter::misses_deadline);
  CHECK(writes.enter(8, start, start + 101ms) == Enter::queued);
}

TEST_CASE("Without an idea how long writes take none is refused") {
  Writes writes;
  for (std::uint64_t i = 0; i < 10; ++i) CHECK(writes.enter(i, start, start + 1ns) != Enter::misses_deadline);
}

TEST_CASE("An exclusive operation waits for every write before it, and every write after it waits for it") {
  const std::uint32_t in_flight = GENERATE(0, 1, 3);
  INFO(in_flight << " in flight");
  Writes writes{{.in_flight_per_shard = in_flight}};
  static_cast<void>(writes.enter(1, start));
  CHECK(writes.enter_exclusively(2, start) == Enter::queued);
  CHECK(writes.enter(3, start) == Enter::queued);
  CHECK(writes.ready(start).empty());
  CHECK_FALSE(writes.pipeline.next_ready(1));
  SECTION("to be answered") {
    writes.leave(1, start);
    CHECK(writes.ready(start) == Started{op(2)});
    CHECK(writes.enter(4, start) == Enter::queued);
    CHECK(writes.ready(start + 1h).empty());
    writes.leave(2, start);
    const Started after = writes.ready(start);
    CHECK(after.front() == op(3));
    CHECK(after.size() == (in_flight == 1 ? 1 : 2));
  }
  SECTION("to settle") {
    writes.leave(1, start, Leave::settle);
    CHECK(writes.ready(start + 499ms).empty());
    CHECK(writes.ready(start + 500ms) == Started{op(2)});
    writes.leave(2, start + 500ms, Leave::settle);
    CHECK(writes.ready(start + 999ms).empty());
    CHECK(writes.ready(start + 1s) == Started{op(3)});
  }
}

TEST_CASE("A write that waits for its key goes before an exclusive operation that came after it") {
  Writes writes{{.in_flight_per_shard = 0}};
  static_cast<void>(writes.enter_key(1, 1, start));
  static_cast<void>(writes.enter_key(1, 2, start));
  static_cast<void>(writes.enter_exclusively(3, start));
  writes.leave(1, start);
  CHECK(writes.ready(start) == Started{op(2)});
  writes.leave(1, start);
  CHECK(writes.ready(start) == Started{op(3)});
}

TEST_CASE("The starts of writes are spaced, and so are their requests") {
  Writes writes{{.in_flight_per_shard = 8, .spacing = 25ms}};
  CHECK(writes.enter(1, start) == Enter::started);
  CHECK(writes.enter(2, start) == Enter::queued);
  CHECK(writes.enter(3, start) == Enter::queued);
  CHECK(writes.pipeline.next_ready(1) == start + 25ms);
  CHECK(writes.ready(start + 24ms).empty());
  CHECK(writes.ready(start + 30ms) == Started{op(2)});
  CHECK(writes.pipeline.next_ready(1) == start + 55ms);
  CHECK(writes.pipeline.enter({op(4), {2, 4}}, start) == Enter::started);  // another shard
  // An abandoned write leaves no gap.
  writes.pipeline.abandon({1, 3}, op(3), start + 30ms);
  CHECK(writes.enter(5, start + 55ms) == Enter::started);
  CHECK(writes.pipeline.next_send(1) <= start);
  writes.pipeline.sent(1, start);
  CHECK(writes.pipeline.next_send(1) == start + 25ms);
}

TEST_CASE("A write whose start by spacing is past its deadline behind another one is refused") {
  Writes writes{{.in_flight_per_shard = 8, .spacing = 100ms}};
  static_cast<void>(writes.enter(1, start));
  CHECK(writes.enter(2, start, start + 1ms) == Enter::queued);  // behind nobody that waits
  CHECK(writes.enter(3, start, start + 200ms) == Enter::misses_deadline);
  CHECK(writes.enter(3, start, start + 201ms) == Enter::queued);
}

TEST_CASE("Writes in flight together keep an interval that grows when some are lost and shrinks when they are kept") {
  Writes writes{Writes::Paced{test::pipelined_writes}};
  TimePoint now = start;
  std::uint64_t next = 0;
  const auto send_interval = [&] {
    now += 200ms;
    REQUIRE(writes.enter(++next, now) == Enter::started);
    writes.leave(next, now);
    const Enter entry = writes.enter(++next, now);
    const Duration apart = entry == Enter::started ? 0ms : *writes.pipeline.next_ready(1) - now;
    if (entry == Enter::queued) REQUIRE(writes.ready(now + apart) == Started{op(next)});
    writes.leave(next, now);
    return apart;
  };
  const Duration at_first = send_interval();
  CHECK(at_first == 10ms);
  for (int i = 0; i < 100; ++i) writes.pipeline.on_kept({1, 1}, false);
  const Duration closer = send_interval();
  CHECK(closer < at_first);
  for (int i = 0; i < 20; ++i) writes.pipeline.on_lost({1, 1}, start);
  CHECK(send_interval() > closer);
  SECTION("also when they are confirmed late, because the server or this client is busy") {
    for (int i = 0; i < 100; ++i) writes.pipeline.on_kept({1, 1}, false);
    CHECK(send_interval() < at_first);
    for (int i = 0; i < 100; ++i) writes.pipeline.on_kept({1, 1}, true);
    CHECK(send_interval() == at_first);
  }
  SECTION("and late confirmations of ordinary writes leave that rate as it is") {
    const Duration after_losses = send_interval();
    for (int i = 0; i < 1000; ++i) writes.pipeline.on_kept({1, 1}, true);
    CHECK(send_interval() == after_losses);
  }
  SECTION("and those of repeatable writes bring back only the initial rate") {
    for (int i = 0; i < 1000; ++i) writes.pipeline.on_kept({1, 1}, true, WritePace::Loss::cheap);
    CHECK(send_interval() == at_first);
  }
  SECTION("until the losses are a few seconds old") {
    CHECK(send_interval() > at_first);
    now += 3s;
    CHECK(send_interval() == at_first);
  }
  SECTION("within bounds") {
    for (int i = 0; i < 10'000; ++i) writes.pipeline.on_lost({1, 1}, start);
    CHECK(send_interval() == 50ms);
    for (int i = 0; i < 10'000; ++i) writes.pipeline.on_kept({1, 1}, false);
    CHECK(send_interval() == 1ms);
  }
  SECTION("and none with a server that loses no writes") {
    writes.pipeline.set_paced(false);
    CHECK(send_interval() == 0ms);
    writes.pipeline.on_kept({1, 1}, true);
    CHECK(send_interval() == 0ms);
    writes.pipeline.set_paced(true);
    CHECK(send_interval() > 0ms);
  }
}

TEST_CASE("The interval settles where few writes are lost") {
  // What a server was measured to lose: by the interval of the writes of a shard, in milliseconds.
  const auto lost_at = [](double interval) {
    return interval > 10 ? 0.0 : std::min(0.5, 0.09 / (interval * interval));
  };
  util::Random random{7};
  WritePace pace;
  const auto share_lost = [&](int writes) {
    int lost = 0;
    for (int i = 0; i < writes; ++i) {
      const double interval = std::chrono::duration<double, std::milli>(pace.send_interval()).count();
      if (random.unit() < lost_at(interval)) {
        ++lost;
        pace.on_lost();
      } else {
        pace.on_kept();
      }
    }
    return static_cast<double>(lost) / writes;
  };
  static_cast<void>(share_lost(2000));
  CHECK(share_lost(10'000) < 0.1);
  CHECK(pace.send_interval() < 3ms);
}

TEST_CASE("A place where somebody else writes too is contended for some seconds") {
  const std::uint32_t in_flight = GENERATE(1, 8);
  TimerQueue timers;
  Capacity capacity{{}};
  WritePipeline writes{{.in_flight_per_shard = in_flight}, timers, capacity};
  CHECK(writes.contention({1, 1}, start) == 0);
  const bool by_lost_write = GENERATE(false, true);
  if (by_lost_write)
    writes.on_lost({1, 1}, start);
  else
    writes.on_conflict({1, 1}, start);
  CHECK(writes.contention({1, 1}, start + 3s) == 1);
  // A lost write can have met one of another key.
  CHECK(writes.contention({1, 2}, start) == (by_lost_write && in_flight == 1 ? 1 : 0));
  CHECK(writes.contention({2, 1}, start) == 0);
  CHECK(writes.contention({1, 1}, start + 4s) == 0);
}

TEST_CASE("The backoff window grows with each conflict") {
  TimerQueue timers;
  Capacity capacity{{}};
  WritePipeline writes{{}, timers, capacity};
  for (int i = 0; i < 3; ++i) writes.on_conflict({1, 1}, start);
  CHECK(writes.contention({1, 1}, start) == 4);
  writes.on_kept({1, 1}, false);
  CHECK(writes.contention({1, 1}, start) == 2);
  for (int i = 0; i < 3; ++i) writes.on_kept({1, 1}, false);
  CHECK(writes.contention({1, 1}, start) == 1);
  for (int i = 0; i < 100; ++i) writes.on_conflict({1, 1}, start);
  CHECK(writes.contention({1, 1}, start) == 16);
  writes.on_conflict({1, 1}, start + 5s);
  CHECK(writes.contention({1, 1}, start + 5s) == 1);
}

TEST_CASE("Random inputs agree with a plain model of one lane") {
  const std::uint64_t seed = GENERATE(1, 2, 3, 4, 5, 6, 7, 8);
  INFO("seed " << seed);
  util::Random random{seed};
  const WriteOptions options{.in_flight_per_shard = static_cast<std::uint32_t>(random.below(4)),
                             .queued_per_shard = 5,
                             .lane_settle = Duration{50}};
  Writes writes{options};
  struct Write {
    std::uint64_t id = 0, key = 0;
    bool exclusive = false;
  };
  struct Settling {
    std::uint64_t key = 0;
    TimePoint end;
    bool exclusive = false;
  };
  std::deque<Write> queue, running;
  std::vector<Settling> settling;
  TimePoint now = start;

  const auto same_place = [&](const auto& one, const auto& other) {
    return options.in_flight_per_shard == 1 || one.key == other.key;
  };
  const auto next_to_start = [&] {  // the first in the queue that waits for no place
    auto write = queue.begin();
    const auto before = [&](const auto& other) { return same_place(*write, other); };
    for (; write != queue.end(); ++write) {
      if (std::none_of(running.begin(), running.end(), before) &&
          std::none_of(settling.begin(), settling.end(), before) && std::none_of(queue.begin(), write, before))
        break;
    }
    return write;
  };
  const auto lane_takes = [&](const Write& write) {
    if (!running.empty() && running.front().exclusive) return false;
    if (std::any_of(settling.begin(), settling.end(), [](const Settling& each) { return each.exclusive; }))
      return false;
    if (write.exclusive) return running.empty() && settling.empty();
    return options.in_flight_per_shard == 0 || running.size() < options.in_flight_per_shard;
  };
  for (std::uint64_t step = 1; step < 10'000; ++step) {
    std::erase_if(settling, [&](const Settling& each) { return each.end <= now; });
    switch (random.below(5)) {
      case 0:
      case 1: {
        const Write write{step, random.below(4), random.below(6) == 0};
        const Enter entry = writes.pipeline.enter({op(step), {1, write.key}, never, write.exclusive}, now);
        queue.push_back(write);
        if (const auto next = next_to_start(); next != queue.end() && next->id == step && lane_takes(write)) {
          REQUIRE(entry == Enter::started);
          running.push_back(write);
          queue.pop_back();
        } else if (entry == Enter::full) {
          REQUIRE(queue.size() > options.queued_per_shard);
          queue.pop_back();
        } else {
          REQUIRE(entry == Enter::queued);
        }
        break;
      }
      case 2:
        if (!running.empty()) {
          const auto one = running.begin() + static_cast<std::ptrdiff_t>(random.below(running.size()));
          const bool settles = random.below(2) == 0;
          writes.leave(one->key, now, settles ? Leave::settle : Leave::at_once);
          if (settles) settling.push_back({one->key, now + options.lane_settle, one->exclusive});
          running.erase(one);
        }
        break;
      case 3:
        if (!queue.empty()) {
          const auto one = queue.begin() + static_cast<std::ptrdiff_t>(random.below(queue.size()));
          writes.pipeline.abandon({1, one->key}, op(one->id), now);
          queue.erase(one);
        }
        break;
      default:
        if (const auto next = writes.pipeline.next_ready(1); next && random.below(2) == 0)
          now = *next;
        else
          now += Duration{static_cast<std::int64_t>(random.below(20))};
        std::erase_if(settling, [&](const Settling& each) { return each.end <= now; });
    }
    Started expected;
    for (auto next = next_to_start(); next != queue.end() && lane_takes(*next); next = next_to_start()) {
      expected.push_back(op(next->id));
      running.push_back(*next);
      queue.erase(next);
    }
    REQUIRE(writes.ready(now) == expected);
    REQUIRE(writes.pipeline.queued(1) == queue.size());
    const auto next = writes.pipeline.next_ready(1);
    if (next) REQUIRE(*next > now);
    if (!queue.empty() && running.empty()) REQUIRE(next);  // by time alone
  }
}

TEST_CASE("Repeatable writes keep a high rate while one in 6 is lost, and slow down with more losses") {
  const auto rate_with = [](int one_in) {
    WritePace pace;
    for (int write = 1; write <= 100'000; ++write) {
      if (write % one_in == 0)
        pace.on_lost(WritePace::Loss::cheap);
      else
        pace.on_kept();
    }
    return 1s / pace.send_interval();
  };
  CHECK(rate_with(6) > 990);
  CHECK(rate_with(4) < 400);
  CHECK(rate_with(2) < 125);
}

TEST_CASE("A fast start rises until the first loss, and further losses undo it") {
  WritePace pace;
  pace.allow_fast_start();
  for (int i = 0; i < 40; ++i) pace.on_kept(WritePace::Loss::cheap);
  const Duration reached = pace.send_interval();
  CHECK(reached < pace.steady_send_interval() / 3);
  pace.on_lost(WritePace::Loss::cheap);
  for (int i = 0; i < 40; ++i) pace.on_kept(WritePace::Loss::cheap);
  CHECK(pace.send_interval() > reached);
  for (int i = 0; i < 40; ++i) pace.on_lost(WritePace::Loss::cheap);
  CHECK(pace.send_interval() == pace.steady_send_interval());
}

TEST_CASE("A write that ends a fast start is spaced as if there had been none, and the next one waits for it") {
  Writes writes{Writes::Paced{test::pipelined_writes}};
  WritePace steady;
  const auto store_and_send = [&](std::uint64_t write, TimePoint now) {
    writes.enter(write, now);
    for (int i = 0; i < 50; ++i) {
      writes.pipeline.on_kept({1, write}, false, WritePace::Loss::cheap);
      steady.on_kept();
    }
    writes.pipeline.sent(1, now);
  };
  store_and_send(1, start);
  CHECK(writes.pipeline.next_send(1) < start + 2ms);
  writes.pipeline.end_fast_start(start);
  CHECK(writes.pipeline.next_send(1) == start + steady.send_interval());
  store_and_send(2, start + 200ms);
  CHECK(writes.pipeline.next_send(1) == start + 200ms + steady.send_interval());
  store_and_send(3, start + 10s);
  CHECK(writes.pipeline.next_send(1) < start + 10s + 2ms);
}

TEST_CASE("With an unknown shard count, requests of two lanes are spaced if they have one assumed shard") {
  Writes writes{Writes::Paced{test::pipelined_writes}};
  writes.pipeline.sent(1, start, 700);
  CHECK(writes.pipeline.next_send(2, 700) == start + 10ms);
  CHECK(writes.pipeline.next_send(1, 701) == start + 10ms);
  CHECK(writes.pipeline.next_send(2, 701) <= start);
  for (int i = 0; i < 500; ++i) writes.pipeline.on_kept({1, 1}, false);
  writes.pipeline.sent(1, start + 1s, 700);
  CHECK(writes.pipeline.next_send(1, 701) < start + 1s + 3ms);
  CHECK(writes.pipeline.next_send(2, 700) == start + 1s + 10ms);
}

}  // namespace norikv::core_write_pipeline_test
