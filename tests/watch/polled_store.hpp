#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <norikv/routing.hpp>

#include "watch/poller.hpp"

namespace norikv::test {

using namespace std::chrono_literals;

/// A poller and a store on a virtual clock, in steps of 1 ms. A poll is answered in the next step, unless its shard
/// has stalled. It then counts as failing after 1 s and fails after 5 s, as a get with default options does.
class PolledStore : public watch::Server {
 public:
  PolledStore(std::uint32_t shards, std::uint64_t seed) : poller(*this, seed), shards_(shards) {}
  PolledStore(const PolledStore&) = delete;
  PolledStore& operator=(const PolledStore&) = delete;
  virtual ~PolledStore() = default;

  void run(Duration time) {
    for (const TimePoint end = now + time; now < end;) step();
  }
  [[nodiscard]] bool is_stalled(const std::string& key) const { return stalled.contains(shard_of(key, shards_)); }

  watch::Poller poller;
  TimePoint now{1h};
  std::size_t limit = 128;
  std::map<std::string, std::string> values;
  std::set<std::uint32_t> stalled;
  bool lists_shards = true;
  std::size_t most_in_flight = 0;
  std::vector<std::pair<TimePoint, std::string>> started;

 protected:
  virtual void on_notice(const watch::Notice& notice) = 0;
  /// After the answers of a step, and before its polls start.
  virtual void on_turn() {}

 private:
  void step() {
    now += 1ms;
    std::erase_if(polls_, [this](const auto& poll) { return try_answer(*poll.first, poll.second); });
    pass_notices();
    on_turn();
    while (watch::Poller::Key* const key = poller.try_start(limit, now)) {
      polls_.emplace_back(key, now);
      started.emplace_back(now, key->name());
    }
    most_in_flight = std::max(most_in_flight, polls_.size());
    pass_notices();
  }
  void pass_notices() {
    for (const watch::Notice& notice : poller.take_notices()) on_notice(notice);
  }
  [[nodiscard]] bool try_answer(watch::Poller::Key& key, TimePoint began) {
    if (is_stalled(key.name())) {
      if (now < began + 5s) return false;
      poller.on_result(key, tl::make_unexpected(timeout()), now);
      return true;
    }
    const auto found = values.find(key.name());
    poller.on_result(key, found == values.end() ? std::nullopt : std::optional{Entry{found->second, {}}}, now);
    return true;
  }
  [[nodiscard]] static Error timeout() {
    Error error;
    error.code = ErrorCode::unavailable;
    return error;
  }

  [[nodiscard]] bool awaits_listing(std::uint64_t /*hash*/) const override { return !lists_shards; }
  [[nodiscard]] std::uint32_t total_shards() const override { return shards_; }
  [[nodiscard]] std::uint64_t progress() const override { return 0; }
  [[nodiscard]] std::optional<Error> failure_of(const watch::Poller::Key& key) const override {
    const auto poll = std::ranges::find(polls_, &key, &std::pair<watch::Poller::Key*, TimePoint>::first);
    return now >= poll->second + 1s ? std::optional{timeout()} : std::nullopt;
  }
  void test(Duration /*timeout*/, TimePoint /*now*/) override {}

  const std::uint32_t shards_;
  std::vector<std::pair<watch::Poller::Key*, TimePoint>> polls_;
};

}  // namespace norikv::test
