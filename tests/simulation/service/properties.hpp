#pragma once

#include <chrono>

#include "simulation/service/service.hpp"

// The three properties of docs/simulation.md. Each function throws a `Violation`.
namespace norikv::simulation {

/// The load of the service during the trouble.
inline constexpr int gets_per_second = 100;
inline constexpr int puts_per_second = 20;

/// Judges all requests that the service has sent since this time.
void check_bounded_load(Service& service, TimePoint since);

/// The time that a client gets after the conditions have settled.
inline constexpr Duration time_to_recover = std::chrono::seconds{5};
/// Gives both services the same work. `fresh` has only seen the present conditions of `running`.
void check_recovery(Service& running, Service& fresh);

// Progress, on a healthy cluster.
/// Runs each kind of work beside gets that want many times the slots of the node.
void check_progress_beside_reads(Service& service);
/// Runs snapshots and writes, which wait for each other.
void check_progress_beside_snapshots(Service& service, Dice& dice);

}  // namespace norikv::simulation
