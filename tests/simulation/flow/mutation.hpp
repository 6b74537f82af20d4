#pragma once

#include <optional>
#include <span>
#include <variant>

#include "flow/bulk.hpp"

namespace norikv::simulation {

/// A deliberate defect for the flow scenario. As a `Mutation` does, it changes what passes between the client and its
/// host.
struct FlowMutation {
  template <class... What>
  using ChangeOf = std::variant<void (*)(What&)...>;
  using Postponed = std::optional<TimePoint>;  ///< The new timeout of a call.

  const char* name;  ///< Describes the defect.
  /// The type of the parameter says what is changed. A `Request` is that of a single operation.
  ChangeOf<flow::BulkOrder, BulkResult, core::Request, core::Outcome, core::LinkTraffic, Postponed> change;
};

[[nodiscard]] std::span<const FlowMutation> flow_mutations();

}  // namespace norikv::simulation
