#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "simulation/shared/situations.hpp"
#include "util/own_keys.hpp"
#include "util/text.hpp"

namespace norikv::simulation {
namespace {

using namespace std::chrono_literals;

// What the lock may add to an operation nearby.
constexpr Duration cost_of_lock = 600ms;

struct Load {
  Duration took{};
  std::size_t shards = 0;
};

/// One operation, or a load in sequence or in bulk. The same dice give the same work.
Load run_load(Deployment& deployment, Dice dice) {
  deployment.pass(dice.up_to(1s));
  std::set<std::uint32_t> shards;
  std::vector<std::string> keys(dice.chance(0.5) ? 1 : dice.between(10, 24));
  for (std::size_t each = 0; each < keys.size(); ++each) {
    const std::uint32_t shard = some_closed_shard(deployment.scenario().cluster, dice);
    shards.insert(shard);
    keys[each] = deployment.key_in(shard, fmt::format("key-{}-", each));
  }
  const OperationKind kind = dice.chance(0.7) ? OperationKind::put : OperationKind::get;
  const TimePoint began = deployment.now();
  Deployment::Program& program = deployment.start(some_right_number(dice));
  if (keys.size() == 1 || dice.chance(0.5)) {
    for (const std::string& key : keys) deployment.expect_success(program, kind, key, "fails");
  } else {
    std::optional<Deployment::Outcome> outcome;
    deployment.put_many(program, keys, [&](const Deployment::Outcome& told) { outcome = told; });
    deployment.await(1min, "put_many", [&] { return outcome.has_value(); });
    if (outcome->error) deployment.guarantees().fail("fails", "put_many fails: " + outcome->error->describe());
  }
  const Load load{deployment.now() - began, shards.size()};
  deployment.finish();
  return load;
}

}  // namespace

void run_lone_program(Deployment& deployment, Deployment& reference, const Dice& dice) {
  const Load load = run_load(deployment, dice);
  const Duration without_lock = run_load(reference, dice).took;
  // A load pays at most for every third shard, beside its first one and a commit that it misses.
  const auto payments = static_cast<int>(load.shards == 1 ? 1 : 2 + load.shards / 3);
  if (load.took <= without_lock + payments * cost_of_lock) return;
  throw Violation{Violation::Kind::guarantee, "cost",
                  fmt::format("the work on {} shards takes {}, and {} without the lock", load.shards,
                              util::to_text(load.took), util::to_text(without_lock))};
}

void run_open_server(Deployment& deployment, Dice& dice) {
  const std::uint32_t total = deployment.scenario().cluster.total_shards;
  // One program opens all shards, or each is opened by a program that ends after its first result.
  const bool has_short_programs = dice.chance(0.5);
  const Deployment::Number number = some_right_number(dice);
  for (std::uint32_t shard = 1; shard < total; ++shard) {
    if (shard == 1 || has_short_programs) deployment.start(number);
    Deployment::Program& program = deployment.programs().back();
    deployment.expect_success(program, OperationKind::put, deployment.key_in(shard, "key"), "fails");
    if (has_short_programs || shard + 1 == total) deployment.close(program);
  }
  deployment.finish();
  deployment.pass(1s);

  // At a distance the first holder can release the lock before views have proven the number. The next program without
  // one records it.
  bool lacks_record = !recorded_in(deployment.stored(util::lock_key).value_or(""));
  for (int left = 4; left > 0; --left) {
    const std::deque<SharedGuarantees::Request>& requests = deployment.guarantees().requests();
    const auto before = std::ssize(requests);
    Deployment::Program& program = deployment.start(some_right_number(dice));
    deployment.expect_success(program, OperationKind::get, fmt::format("key{}", dice.below(1000)), "fails");
    deployment.finish();
    if (!program.scenario.options.total_shards && std::exchange(lacks_record, false)) continue;
    // These are the reads of the lock and of the key.
    if (const auto made = std::ssize(requests) - before; made > 2) {
      throw Violation{Violation::Kind::guarantee, "needless",
                      fmt::format("client {} makes {} requests on an open server", program.index, made)};
    }
  }
}

}  // namespace norikv::simulation
