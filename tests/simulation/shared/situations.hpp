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
/// Up to 16 programs need the same few shards.
void run_crowd(Deployment& deployment, Trouble trouble, Dice& dice);
/// A new program finds the lock taken by one that is dead or frozen.
void run_dead_holder(Deployment& deployment, Dice& dice);
/// A service whose timeout is too short for an opening reads one key each second.
void run_short_timeouts(Deployment& deployment, Dice& dice);
/// A program that may not write needs a closed shard, beside a service that uses another one.
void run_denied_reader(Deployment& deployment, Dice& dice);

// costs.cpp
/// One program, compared with the same one in `reference`, where it has no lock.
void run_lone_program(Deployment& deployment, Deployment& reference, const Dice& dice);
/// A new program on a server whose shards are all open.
void run_open_server(Deployment& deployment, Dice& dice);

// counter.cpp
/// Programs add 1 to a plain number, so that they write identical values.
void run_counter(Deployment& deployment, Dice& dice);

}  // namespace norikv::simulation
