#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "core/own_request.hpp"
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
/// Several programs on one server that opens its shards slowly. Without own keys they neither take the lock for
/// openings nor measure offsets, which is a defect. [any thread]
[[nodiscard]] Report run_shared_seed(std::uint64_t seed, Tracing tracing = Tracing::off,
                                     core::OwnKeys own_keys = core::OwnKeys::used);

}  // namespace norikv::simulation
