#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "wire/wire.hpp"

namespace norikv::testing {

/// How a node's view is falsified.
struct ViewFault {
  std::uint64_t epoch_back = 0;  ///< Subtracted from the epoch, which is clamped at 0.
  std::string own_id{};          ///< The node's real id.
  std::string claimed_id{};      ///< The id that it reports instead; empty = unchanged.

  friend bool operator==(const ViewFault&, const ViewFault&) = default;
};
using ViewFaults = std::vector<ViewFault>;

/// Applies the faults to a view. Epoch offsets add up; the latest claimed id wins.
[[nodiscard]] wire::View falsified(wire::View view, const ViewFaults& faults);

}  // namespace norikv::testing
