#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "simulation/scenario.hpp"

namespace norikv::simulation {

/// The second scenario of a seed: bulk calls, combined writes and producers of one client.
struct FlowScenario : Scenario {
  enum class Health : std::uint8_t {
    healthy,   ///< No server and no connection fails.
    restarts,  ///< One node restarts once, in less than a third of a timeout.
    faulty,    ///< `faults` apply.
    dies,      ///< All nodes stop or freeze, and never return.
  };
  Health health{};
  std::size_t value_bytes = 0;  ///< Of an entry of `put_many`.
  std::size_t entries = 0;      ///< Of one bulk call, at most.
  Duration longest_pause{0};    ///< Of the client.

  [[nodiscard]] std::string describe_flow() const;
};

[[nodiscard]] FlowScenario draw_flow_scenario(std::uint64_t seed);

}  // namespace norikv::simulation
