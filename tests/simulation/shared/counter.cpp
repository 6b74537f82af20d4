#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "simulation/shared/situations.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

// Identical writes that arrive within this time can get the same index, which no client can see.
constexpr Duration distinguishable = 10ms;

class Counter {
 public:
  Counter(Deployment& deployment, Dice& dice)
      : deployment_(deployment),
        dice_(dice),
        key_(deployment.key_in(dice.chance(0.2) ? 0 : some_closed_shard(deployment.scenario().cluster, dice),
                               "counter")),
        writers_(dice.chance(0.3) ? 1 : dice.between(2, 4)) {}

  /// Each writer adds 1. Some of them are new programs.
  void run_round() {
    Duration delay{0};
    for (Deployment::Program*& writer : writers_) {
      deployment_.agenda().after(delay, [this, &writer] {
        if (writer != nullptr && dice_.chance(0.6)) return increment(*writer);
        if (writer != nullptr) deployment_.close(*writer);
        writer = &deployment_.start(some_number(dice_));
        increment(*writer);
      });
      delay += distinguishable + dice_.up_to(30ms);
    }
    pending_ = writers_.size();
    deployment_.await(10s, "the increments", [this] { return pending_ == 0; });
  }

  void check_total() {
    const std::uint64_t total = std::stoull(deployment_.stored(key_).value_or("0"));
    if (total >= stored_at_.size() && total <= succeeded_ + unknown_) return;
    throw Violation{
        Violation::Kind::guarantee, "counter",
        fmt::format("the counter is {} after {} successes and {} unknown outcomes", total, succeeded_, unknown_)};
  }

 private:
  void increment(Deployment::Program& program) {
    deployment_.submit(program, OperationKind::update, key_, [this, &program](const Deployment::Outcome& outcome) {
      --pending_;
      if (outcome.error)
        on_error(program, outcome);
      else
        on_success(program, outcome);
    });
  }

  void on_error(const Deployment::Program& program, const Deployment::Outcome& outcome) {
    const Error& error = *outcome.error;
    if (error.maybe_applied) ++unknown_;
    if (writers_.size() > 1) return;
    // The program before it can keep the lock for a turn of 3 s while it closes. The rest may be too short for a turn
    // and a measurement.
    if (error.code == ErrorCode::deadline_exceeded && has_other_held_lock(program, outcome.began + 2s)) return;
    deployment_.guarantees().fail("lone-writer", fmt::format("client {} fails: {}", program.index, error.describe()));
  }

  [[nodiscard]] bool has_other_held_lock(const Deployment::Program& program, TimePoint since) const {
    return std::ranges::any_of(deployment_.guarantees().requests(), [&](const SharedGuarantees::Request& each) {
      return each.client != program.index && each.value.contains("state=held;") && each.record->served >= since;
    });
  }

  void on_success(const Deployment::Program& program, const Deployment::Outcome& outcome) {
    ++succeeded_;
    TimePoint arrived{};
    for (const SharedGuarantees::Request& request : deployment_.guarantees().requests()) {
      if (request.client == program.index && request.writes && request.operation == outcome.operation)
        arrived = request.record->served.value_or(arrived);
    }
    const auto [other, is_first] = stored_at_.emplace(outcome.stored, arrived);
    if (is_first || std::chrono::abs(arrived - other->second) < distinguishable) return;
    deployment_.guarantees().fail("lost-increment", fmt::format("client {} is the second that succeeds in storing {}",
                                                                program.index, other->first));
  }

  Deployment& deployment_;
  Dice& dice_;
  const std::string key_;
  std::vector<Deployment::Program*> writers_;
  std::size_t pending_ = 0, succeeded_ = 0, unknown_ = 0;
  std::map<std::string, TimePoint> stored_at_;  // by value: when the first successful write of it arrived
};

}  // namespace

void run_counter(Deployment& deployment, Dice& dice) {
  Counter counter{deployment, dice};
  for (std::uint64_t rounds = dice.between(2, 8); rounds > 0; --rounds) {
    counter.run_round();
    deployment.pass(dice.up_to(dice.chance(0.7) ? 200ms : 3s));
    if (rounds == 1 || !dice.chance(0.25)) continue;
    const Duration down = 500ms + dice.up_to(500ms);
    deployment.restart_server(down);
    deployment.pass(down + dice.up_to(1s));
  }
  deployment.finish();
  counter.check_total();
}

}  // namespace norikv::simulation
