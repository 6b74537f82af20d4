#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/cluster.hpp>

#include "core/transport.hpp"
#include "simulation/guarantees/observed.hpp"

namespace norikv::simulation {

/// The operations that have made a value: a put, if any, and the updates after it. Empty for a missing key.
using Authors = std::vector<std::uint64_t>;

/// What the user has asked for and was told: a single operation, or an entry of a bulk call.
struct Asked {
  enum class Outcome : std::uint8_t { pending, succeeded, maybe_applied, not_applied };

  OperationKind kind{};
  std::string key;
  bool repeatable = false;
  bool valid = true;
  std::optional<std::size_t> bulk{};  ///< The number of its bulk call.
  TimePoint submitted{}, deadline{}, told{};
  Outcome outcome = Outcome::pending;
  Authors found{};  ///< By a get.
};

/// What the host of a client with a flow layer shows to the checks of its scenario.
class FlowChecks {
 public:
  /// The client's operations, by their number.
  [[nodiscard]] virtual const std::deque<Asked>& asked() const = 0;
  /// Returns the record that the server fills in, or null.
  virtual std::shared_ptr<ServerRecord> on_call(const core::Call& call) = 0;
  virtual void on_reply(const core::Reply& reply) = 0;
  virtual void on_topology(const TopologyEvent& event) = 0;
  virtual void on_warning(const WarningEvent& event) = 0;
  /// The loop has nothing left to do at this time.
  virtual void on_idle() = 0;
  /// Stores the first violation.
  virtual void fail(std::string check, std::string detail) = 0;

 protected:
  ~FlowChecks() = default;
};

}  // namespace norikv::simulation
