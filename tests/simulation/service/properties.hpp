#pragma once

#include <chrono>

#include "simulation/service/service.hpp"

// The three properties of tests/simulation/README.md. Each function throws a `Violation`.
namespace norikv::simulation {

/// The load of the service during the trouble.
inline constexpr int gets_per_second = 100;
inline constexpr int puts_per_second = 20;

/// Judges all requests that the service has sent since this time. Probes and further attempts of gets must stay within
/// `retry.budget` at running nodes, and within about six for each operation at stopped ones. A lower limit applies
/// to second attempts of gets that a node still has.
void check_bounded_load(Service& service, TimePoint since);

/// The time that a client gets after the conditions have settled.
inline constexpr Duration time_to_recover = std::chrono::seconds{5};
/// Gives both services the same work. `fresh` has only seen the present conditions of `running`. Gets, puts and
/// `put_many` must succeed, and take at most 1.5 times as long as in `fresh`, plus 1 s. A put that is not repeatable
/// may have an unknown outcome, but not much more often than in `fresh`.
void check_recovery(Service& running, Service& fresh);

// Progress, on a healthy cluster.
/// Runs each kind of work beside gets that want many times the slots of the node. All of it must succeed, and
/// `put_many` may take at most three times as long as alone, plus 1 s.
void check_progress_beside_reads(Service& service);
/// Runs snapshots and writes, which wait for each other. They must succeed, and spend at most 1.5 s without a request
/// in flight.
void check_progress_beside_snapshots(Service& service, Dice& dice);

}  // namespace norikv::simulation
