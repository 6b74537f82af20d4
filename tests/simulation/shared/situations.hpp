#pragma once

#include <chrono>
#include <cstdint>

#include "simulation/shared/deployment.hpp"

// The situations of the shared scenario. Each throws a `Violation` if a check fails.
namespace norikv::simulation {

/// The longest opening with which operations must succeed within the default timeout although they take turns.
inline constexpr Duration quick_opening = std::chrono::milliseconds{200};

[[nodiscard]] inline Deployment::Number some_right_number(Dice& dice) {
  if (dice.chance(0.6)) return Deployment::Number::none;
  return dice.chance(0.6) ? Deployment::Number::hint : Deployment::Number::pinned;
}

[[nodiscard]] inline Deployment::Number some_number(Dice& dice) {
  if (dice.chance(0.8)) return some_right_number(dice);
  return dice.chance(0.5) ? Deployment::Number::wrong_hint : Deployment::Number::wrong_pin;
}

[[nodiscard]] inline std::uint32_t some_closed_shard(const testing::ClusterConfig& cluster, Dice& dice) {
  return static_cast<std::uint32_t>(dice.between(1, cluster.total_shards - 1));
}

// crowd.cpp
enum class Trouble : std::uint8_t { none, restarts, failing_clients };
/// Up to 16 programs need the same few shards: in sequence, at once, in bulk, or only until their first result. All
/// work must end.
///
/// If a shard opens within `quick_opening`, no writer's operation that begins after the last fault may fail. That holds
/// for 16 nearby programs on up to 32 shards, and for two that are either nearby or on so few shards. A record above 32
/// counts as a larger server. If the server has started with a record, programs that need not stay may fail with the
/// cause `shard_opening`.
void run_crowd(Deployment& deployment, Trouble trouble, Dice& dice);
/// A new program finds the lock taken by one that is dead or frozen, also after a restart. Its operation must succeed
/// within the default timeout. With a timeout of 1 s, that of the second program must.
void run_dead_holder(Deployment& deployment, Dice& dice);
/// A service whose timeout is too short for an opening reads one key each second. The fifth read must succeed.
void run_short_timeouts(Deployment& deployment, Dice& dice);
/// A program that may not write needs a closed shard, beside a service that uses another one. Its read must time out
/// while the service is young, and succeed once that is 10 s old.
void run_denied_reader(Deployment& deployment, Dice& dice);

// costs.cpp
/// One program, compared with the same one in `reference`, where it has no lock. One operation may take at most 0.6 s
/// longer. A load may pay that twice, and for every third shard.
void run_lone_program(Deployment& deployment, Deployment& reference, const Dice& dice);
/// New programs on a server whose shards are all open. Each may read only the lock and its key. If the lock has no
/// record yet, one of them may add it.
void run_open_server(Deployment& deployment, Dice& dice);

// counter.cpp
/// Up to four programs add 1 to a plain number, so that they write identical values. Two increments to the same number
/// may succeed only if they arrived within 10 ms. A lone writer gets no error, except a timeout if the program before
/// it keeps the lock for more than 2 s of its time.
void run_counter(Deployment& deployment, Dice& dice);

}  // namespace norikv::simulation
