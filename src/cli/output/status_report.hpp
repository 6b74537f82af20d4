#pragma once

#include <string>

#include "cli/commands/cluster_status.hpp"

// What `status` prints. Pure functions.
namespace norikv::cli {

/// A table of the nodes and their shards, then the problems. Ends with a newline.
[[nodiscard]] std::string to_text(const ClusterStatus& status);
/// One JSON object.
[[nodiscard]] std::string to_json(const ClusterStatus& status);

}  // namespace norikv::cli
