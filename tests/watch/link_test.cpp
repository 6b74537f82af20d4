#include <algorithm>
#include <map>

#include "support/catch.hpp"
#include "watch/poller.hpp"

namespace norikv::watch_link_test {

using namespace std::chrono_literals;
using watch::Poller;

constexpr Duration narrow = 800ns;  // per byte: 10 Mbit/s
constexpr Duration wide = 8ns;

/// The worst that has happened in one `Link::run`. Times are milliseconds.
struct Seen {
  std::map<std::size_t, std::int64_t> gap;  // between two polls of a key, by the size of its value
  std::int64_t queue = 0;                   // how long the answer of another operation would have waited
  int probes = 0;
};

/// A poller on a virtual clock, whose answers pass one after the other through a link of limited speed.
class Link final : watch::Server {
 public:
  Link(Duration trip, Duration byte_time) : round_trip(trip), per_byte(byte_time) {}

  void watch(int keys, std::size_t size) {
    for (int i = 0; i < keys; ++i) {
      const std::string name = std::to_string(keys_.size());
      keys_[name] = {size, now_};
      REQUIRE(poller_.try_subscribe(name, keys_.size(), 1s, watch::Start::at_random, now_));
    }
  }

  Seen run(Duration time) {
    seen_ = {};
    for (const TimePoint end = now_ + time; now_ < end;) {
      while (Poller::Key* const key = poller_.try_start(limit, now_)) poll(*key);
      const TimePoint deadline = poller_.next_deadline(limit).value_or(end);
      if (deadline <= now_) FAIL("the poller would keep the loop busy");
      if (!answers_.empty() && answers_.begin()->first <= deadline) {
        deliver_next();
      } else {
        now_ = deadline;
      }
    }
    for (const auto& [name, key] : keys_) record_gap(key);
    return seen_;
  }

  Duration round_trip;
  Duration per_byte;
  Duration jitter{1};
  std::size_t unanswered_size = 0;  // polls of such values hang

 private:
  static constexpr std::size_t limit = 128;
  struct Watched {
    std::size_t size = 0;
    TimePoint polled;
  };

  [[nodiscard]] bool awaits_listing(std::uint64_t /*hash*/) const override { return false; }
  [[nodiscard]] std::uint32_t total_shards() const override { return 1; }
  [[nodiscard]] std::uint64_t progress() const override { return 0; }
  [[nodiscard]] std::optional<Error> failure_of(const Poller::Key& /*key*/) const override { return std::nullopt; }
  void test(Duration /*timeout*/, TimePoint /*now*/) override {
    ++seen_.probes;
    send(nullptr, 0);
  }

  void record_gap(const Watched& key) {
    seen_.gap[key.size] = std::max<std::int64_t>(seen_.gap[key.size], (now_ - key.polled) / 1ms);
  }
  void poll(Poller::Key& key) {
    Watched& watched = keys_.at(key.name());
    record_gap(watched);
    watched.polled = now_;
    if (watched.size != unanswered_size) send(&key, watched.size);
  }
  void send(Poller::Key* key, std::size_t size) {
    busy_until_ = std::max(busy_until_, now_) + per_byte * static_cast<std::int64_t>(size);
    seen_.queue = std::max<std::int64_t>(seen_.queue, (busy_until_ - now_) / 1ms);
    answers_.emplace(busy_until_ + round_trip + random_.jitter(jitter), key);
  }
  void deliver_next() {
    const auto [arrival, key] = *answers_.begin();
    answers_.erase(answers_.begin());
    now_ = arrival;
    if (key == nullptr) return poller_.on_test_result(std::nullopt, now_);
    poller_.on_result(*key, Entry{std::string(keys_.at(key->name()).size, 'x'), {0, 1}}, now_);
  }

  Poller poller_{*this, 1};
  util::Random random_{1};
  TimePoint now_ = TimePoint{} + 1h;
  TimePoint busy_until_{};
  std::map<std::string, Watched> keys_;
  std::multimap<TimePoint, Poller::Key*> answers_;  // null for a probe
  Seen seen_;
};

TEST_CASE("A small key keeps its interval beside large values that are late") {
  Link link{200ms, GENERATE(+wide, +narrow)};
  link.watch(1, 10);
  link.watch(20, 70'000);
  link.run(3s);
  CHECK(link.run(20s).gap.at(10) <= 1000);
}

TEST_CASE("On a wide and distant link large values are late by no more than the wait for a probe") {
  const auto [keys, size] =
      GENERATE(table<int, std::size_t>({{20, 70'000}, {100, 120'000}, {300, 5'000}, {10, 1'000'000}}));
  Link link{200ms, wide};
  link.jitter = GENERATE(1ms, 40ms);
  CAPTURE(keys, size, link.jitter);
  link.watch(keys, size);
  link.run(6s);
  const Seen seen = link.run(10s);
  CHECK(seen.gap.at(size) <= 1400);
  CHECK(seen.probes <= 6);
}

TEST_CASE("On a narrow link the queue of polled values stays short, however long it is overloaded") {
  Link link{GENERATE(1ms, 200ms), narrow};
  link.watch(240, 10'000);
  link.run(5s);
  const Seen seen = link.run(60s);
  // After a probe the whole window is sent at once.
  CHECK(seen.queue <= (110ms + link.round_trip * 3 / 2) / 1ms);
  CHECK(seen.gap.at(10'000) <= 3000);  // the link needs 1.9 s for all values
}

TEST_CASE("Values that take long on a narrow link are polled one at a time, also at a distance") {
  Link link{GENERATE(1ms, 50ms, 200ms), narrow};
  link.watch(20, 120'000);
  link.run(5s);
  CHECK(link.run(30s).queue <= 100);
}

TEST_CASE("Polls adapt within seconds when the link changes") {
  Link link{200ms, wide};
  link.watch(20, 120'000);
  link.run(10s);

  link.round_trip = 1ms;
  link.per_byte = narrow;
  link.run(6s);
  CHECK(link.run(10s).queue <= 110);

  link.round_trip = 200ms;
  link.per_byte = wide;
  link.run(6s);
  CHECK(link.run(10s).gap.at(120'000) <= 1400);
}

TEST_CASE("Polls that keep their interval on a near link cause no probes") {
  Link link{1ms, wide};
  link.watch(20, 70'000);
  CHECK(link.run(10s).probes == 0);
}

TEST_CASE("A poll that hangs does not stop the others while they wait for a probe") {
  Link link{1ms, narrow};
  link.unanswered_size = 2'000;
  link.watch(1, 2'000);
  link.watch(20, 100'000);
  link.run(5s);
  CHECK(link.run(20s).gap.at(100'000) <= 2500);
}

}  // namespace norikv::watch_link_test
