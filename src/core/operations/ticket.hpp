#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/writes/write_backlog.hpp"

namespace norikv::core {

/// The capacity that one operation has reserved in `flow::Admission`. The session only hands it back.
struct Ticket {
  std::size_t bytes = 0;
  std::int32_t node = -1;  ///< The node that it is counted for; -1 = none.
  bool beyond = false;     ///< It is above `in_flight_per_node`, and counts against `queued_per_node` instead.
  bool refused = false;    ///< A write queue rejected it after admission.
  bool spare = false;      ///< A read that was admitted although writes fill the client.
  bool writes = false;
  std::optional<WriteBacklog::Write> backlog{};  ///< How it is counted there.
};

}  // namespace norikv::core
