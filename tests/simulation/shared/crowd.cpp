#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "simulation/shared/situations.hpp"
#include "util/own_keys.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

/// What all programs of a crowd do.
struct Plan {
  std::vector<std::uint32_t> shards;  ///< Each program has a key in each.
  std::size_t programs = 0;
  TimePoint until{};        ///< No round begins later.
  std::size_t fitting = 0;  ///< The turns of so many programs fit into the default timeout, so no operation may fail.
  std::size_t fitting_apart = 0;  ///< The same if each of them needs a turn of its own.
  bool has_readers = false;       ///< Some programs may not write, and one further program does.

  [[nodiscard]] std::size_t all_programs() const { return programs + (has_readers ? 1 : 0); }
  [[nodiscard]] bool turns_fit() const { return all_programs() <= fitting; }
};

/// The user of one program. In each round it uses each of its keys, and repeats what fails.
class Worker {
 public:
  enum class Style : std::uint8_t { one_result, in_sequence, at_once, in_bulk };

  Worker(Deployment& deployment, const Plan& plan, Deployment::Access access, Dice& dice,
         std::optional<Style> style = {})
      : deployment_(deployment),
        dice_(dice),
        program_(deployment.start(some_number(dice), access)),
        style_(style.value_or(static_cast<Style>(dice.below(access == Deployment::Access::writes ? 4 : 3)))),
        plan_(plan) {
    const std::vector<std::uint32_t>& shards = plan.shards;
    const std::size_t first = dice.below(shards.size());
    for (std::size_t each = 0; each < shards.size(); ++each) {
      const std::string prefix = fmt::format("key-{}-{}-", program_.index, each);
      keys_.push_back(deployment.key_in(shards[(first + each) % shards.size()], prefix));
    }
    begin_round();
  }

  [[nodiscard]] bool is_done() const { return is_done_ || program_.state == Deployment::Program::State::ended; }

 private:
  void begin_round() {
    left_ = style_ == Style::in_bulk ? 1 : keys_.size();
    for (std::size_t key = 0; key < (style_ == Style::at_once ? keys_.size() : 1); ++key) use(key);
  }

  void use(std::size_t key) {
    const auto then = [this, key](const Deployment::Outcome& outcome) { on_outcome(key, outcome); };
    if (style_ == Style::in_bulk) return deployment_.put_many(program_, keys_, then);
    const bool puts = program_.scenario.may_write && dice_.chance(0.7);
    deployment_.submit(program_, puts ? OperationKind::put : OperationKind::get, keys_[key], then);
  }

  void on_outcome(std::size_t key, const Deployment::Outcome& outcome) {
    // A reader may have to wait for a writer to open its shard.
    const bool may_fail = !plan_.turns_fit() || !program_.scenario.may_write;
    if (outcome.error && !may_fail && !may_time_out(*outcome.error) && outcome.began >= deployment_.calm_since()) {
      deployment_.guarantees().fail("fails", fmt::format("operation {} of client {} fails: {}", outcome.operation,
                                                         program_.index, outcome.error->describe()));
    }
    if (style_ == Style::one_result) return deployment_.close(program_);
    if (outcome.error) return deployment_.agenda().after(dice_.up_to(100ms), [this, key] { use(key); });
    if (--left_ == 0) return end_round();
    if (style_ == Style::in_sequence) use(key + 1);
  }

  /// With a record, young programs open only their own shards, so each of them may need a turn.
  [[nodiscard]] bool may_time_out(const Error& error) const {
    if (plan_.all_programs() <= plan_.fitting_apart) return false;
    return !program_.scenario.stays && deployment_.record_at_start() && error.cause == ErrorCause::shard_opening;
  }

  void end_round() {
    is_done_ = deployment_.now() >= plan_.until;
    if (!is_done_) return deployment_.agenda().after(dice_.up_to(1s), [this] { begin_round(); });
    if (dice_.chance(0.5)) deployment_.close(program_);
  }

  Deployment& deployment_;
  Dice& dice_;
  Deployment::Program& program_;
  const Style style_;
  const Plan& plan_;
  std::vector<std::string> keys_;
  std::size_t left_ = 0;  // of this round's operations
  bool is_done_ = false;
};

/// Mostly the client that has last written the lock, which is the one whose fault matters.
Deployment::Program& some_victim(Deployment& deployment, Dice& dice) {
  std::size_t victim = dice.below(deployment.programs().size());
  if (dice.chance(0.2)) return deployment.programs()[victim];
  const std::optional<std::string> lock = deployment.stored(util::lock_key);
  for (const SharedGuarantees::Request& request : deployment.guarantees().requests()) {
    if (request.key == util::lock_key && request.value == lock) victim = request.client;
  }
  return deployment.programs()[victim];
}

void cause_trouble(Deployment& deployment, Trouble trouble, Dice& dice) {
  if (trouble == Trouble::restarts) return deployment.restart_server(500ms + dice.up_to(1500ms));
  if (deployment.programs().empty()) return;
  if (dice.chance(0.5)) return deployment.kill(some_victim(deployment, dice));
  deployment.freeze(some_victim(deployment, dice), dice.up_to(dice.chance(0.5) ? 1s : 6s));
}

Plan draw_plan(const Deployment& deployment, TimePoint until, Dice& dice) {
  const Scenario& scenario = deployment.scenario();
  const testing::ClusterConfig& cluster = scenario.cluster;
  Plan plan{.shards = {}, .programs = dice.between(2, dice.chance(0.6) ? 4 : 16), .until = until};
  if (cluster.total_shards <= 16 && dice.chance(0.3)) {
    for (std::uint32_t shard = 0; shard < cluster.total_shards; ++shard) plan.shards.push_back(shard);
  } else {
    for (std::uint64_t left = dice.between(1, cluster.opening > 5s ? 2 : 4); left > 0; --left)
      plan.shards.push_back(some_closed_shard(cluster, dice));
    if (dice.chance(0.3)) plan.shards.push_back(0);
  }
  // One turn opens all shards of a small server. On a larger one each program may need a turn of 3 s. A wrong record
  // makes a server look large until views have disproved it.
  const bool is_near = scenario.latency < 1ms;
  plan.fitting_apart = is_near ? 2 : 1;
  std::size_t fitting = plan.fitting_apart;
  if (std::max(cluster.total_shards, deployment.record_at_start().value_or(0)) <= 32) fitting = is_near ? 16 : 2;
  if (cluster.opening <= quick_opening) plan.fitting = fitting;
  return plan;
}

/// A probe is a short program with a timeout of 1 s, which is less than the lease.
void expect_second_probe_to_work(Deployment& deployment, const std::string& key, Dice& dice) {
  Deployment::Program& first = deployment.start(some_number(dice), Deployment::Access::writes, 1s);
  static_cast<void>(deployment.run(first, OperationKind::get, key));
  deployment.close(first);
  deployment.await(10s, "the probe to end", [&] { return first.state == Deployment::Program::State::ended; });
  deployment.pass(1s);
  Deployment::Program& second = deployment.start(some_number(dice), Deployment::Access::writes, 1s);
  deployment.expect_success(second, OperationKind::get, key, "dead-holder");
}

}  // namespace

void run_crowd(Deployment& deployment, Trouble trouble, Dice& dice) {
  const testing::ClusterConfig& cluster = deployment.scenario().cluster;
  const Duration troubled = trouble == Trouble::none ? 0s : dice.up_to(dice.chance(0.5) ? 2s : 8s);
  Plan plan = draw_plan(deployment, deployment.now() + (trouble == Trouble::restarts ? troubled + 2s : 0s), dice);
  const Duration spread = dice.chance(0.4) ? dice.up_to(5ms) : dice.up_to(troubled + 2s);
  plan.has_readers = dice.chance(0.2);
  const double readers = plan.has_readers ? 0.3 : 0;
  std::deque<Worker> workers;
  for (std::size_t each = 0; each < plan.programs; ++each) {
    const auto access = dice.chance(readers) ? Deployment::Access::reads : Deployment::Access::writes;
    deployment.agenda().after(dice.up_to(spread),
                              [&, access] { workers.emplace_back(deployment, plan, access, dice); });
  }
  for (std::uint64_t left = trouble == Trouble::none ? 0 : dice.between(1, 2); left > 0; --left)
    deployment.agenda().after(dice.up_to(troubled), [&] { cause_trouble(deployment, trouble, dice); });
  deployment.pass(std::max(spread, troubled));

  // Readers depend on a writer, and all others may have ended or been killed.
  if (plan.has_readers)
    workers.emplace_back(deployment, plan, Deployment::Access::writes, dice, Worker::Style::at_once);

  // The search for the number of shards opens some too.
  constexpr int most_openings_in_a_row = 20;
  deployment.await(most_openings_in_a_row * (cluster.opening + 2s), "the programs to finish their work",
                   [&] { return std::ranges::all_of(workers, &Worker::is_done); });
  deployment.finish();
}

void run_dead_holder(Deployment& deployment, Dice& dice) {
  const testing::ClusterConfig& cluster = deployment.scenario().cluster;
  const std::uint32_t shard = some_closed_shard(cluster, dice);
  Deployment::Program& holder = deployment.start(some_number(dice));
  deployment.submit(holder, OperationKind::put, deployment.key_in(shard, "holder"), [](const auto&) {});
  deployment.pass(dice.up_to(700ms));
  if (dice.chance(0.3))
    deployment.freeze(holder, 20s + dice.up_to(3s));  // one that returns earlier takes its turn first
  else
    deployment.kill(holder);
  if (dice.chance(0.4)) {
    deployment.restart_server(500ms);
    deployment.pass(500ms);
  }
  const std::string key = deployment.key_in(dice.chance(0.5) ? shard : some_closed_shard(cluster, dice), "next");
  if (cluster.opening <= quick_opening && cluster.total_shards <= 32 && dice.chance(0.6)) {
    deployment.pass(dice.up_to(8s));
    expect_second_probe_to_work(deployment, key, dice);
  } else {
    deployment.pass(dice.up_to(500ms));
    deployment.expect_success(deployment.start(some_number(dice)),
                              dice.chance(0.6) ? OperationKind::put : OperationKind::get, key, "dead-holder");
  }
  deployment.finish();
}

void run_short_timeouts(Deployment& deployment, Dice& dice) {
  const Duration timeout = 100ms + 6 * deployment.scenario().latency;
  Deployment::Program& service = deployment.start(some_number(dice), Deployment::Access::writes, timeout);
  const std::string key = deployment.key_in(some_closed_shard(deployment.scenario().cluster, dice), "key");
  for (int second = 0; second < 4; ++second) {
    static_cast<void>(deployment.run(service, OperationKind::get, key));
    deployment.pass(1s);
  }
  deployment.expect_success(service, OperationKind::get, key, "short-timeout");
  deployment.finish();
}

void run_denied_reader(Deployment& deployment, Dice& dice) {
  constexpr Duration old_age = 10s;  // as the manual says
  const std::uint32_t total = deployment.scenario().cluster.total_shards;
  const std::uint32_t of_service = some_closed_shard(deployment.scenario().cluster, dice);
  const std::string key = deployment.key_in(1 + (of_service % (total - 1)), "reader");
  deployment.add_record(total);

  const TimePoint is_old_at = deployment.now() + old_age;
  Deployment::Program& service = deployment.start(some_right_number(dice));
  deployment.expect_success(service, OperationKind::put, deployment.key_in(of_service, "service"), "fails");
  Deployment::Program& reader = deployment.start(some_right_number(dice), Deployment::Access::reads);
  const std::optional<Error> error = deployment.run(reader, OperationKind::get, key).error;
  if (!error || error->cause != ErrorCause::shard_opening)
    deployment.guarantees().fail("denied-reader", "the reader does not wait for its shard beside a young service");

  deployment.pass(is_old_at - deployment.now());
  deployment.expect_success(reader, OperationKind::get, key, "denied-reader");
  deployment.finish();
}

}  // namespace norikv::simulation
