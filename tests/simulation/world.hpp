#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "simulation/violation.hpp"

namespace norikv::simulation {

/// The result of one run.
struct Report {
  std::optional<Violation> violation;
  std::string scenario;  ///< A readable description.
  std::string trace;     ///< Empty unless tracing is on.
  std::size_t operations = 0, succeeded = 0, requests = 0;
  std::uint64_t steps = 0;
};

enum class Tracing : std::uint8_t { off, on };
struct Mutation;
struct FlowMutation;

/// One simulated run of a cluster and its clients, from one seed: users and faults, then recovery, then the close, and
/// every check. The same seed gives the same run. With a mutation all clients have its defect. [any thread]
[[nodiscard]] Report run_seed(std::uint64_t seed, Tracing tracing = Tracing::off, const Mutation* mutation = nullptr);
/// The seed's second, independent run: bulk calls, combined writes and producers, through `flow::Flow`. [any thread]
[[nodiscard]] Report run_flow_seed(std::uint64_t seed, Tracing tracing = Tracing::off,
                                   const FlowMutation* mutation = nullptr);
/// A longer run that checks bounded load, recovery and progress. [any thread]
[[nodiscard]] Report run_service_seed(std::uint64_t seed, Tracing tracing = Tracing::off);

/// A deliberate defect of all programs of the shared scenario.
enum class SharedDefect : std::uint8_t {
  none,
  private_own_keys,  ///< They share no lock for openings, and measure wrong offsets.
  cancels_openings,  ///< They disconnect at once, instead of waiting for their openings.
};
/// Several programs on one server that opens its shards slowly. [any thread]
[[nodiscard]] Report run_shared_seed(std::uint64_t seed, Tracing tracing = Tracing::off,
                                     SharedDefect defect = SharedDefect::none);

}  // namespace norikv::simulation
