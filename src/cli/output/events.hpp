#pragma once

#include <string>
#include <vector>

#include <norikv/cluster.hpp>
#include <norikv/watch.hpp>

#include "cli/arguments/invocation.hpp"

// What `watch` and `get` print: one line per event. Pure functions.
namespace norikv::cli {

/// Human-readable: "GENERATION KIND: change; change; ... (cause)".
[[nodiscard]] std::string to_line(const TopologyEvent& event);
[[nodiscard]] std::string to_json(const TopologyEvent& event);

/// "member ID CHANGE: ADDRESS (reported by NODE, ...)".
[[nodiscard]] std::string to_line(const MemberEvent& event);
/// With the fields of a topology event too, which readers expect in every line.
[[nodiscard]] std::string to_json(const MemberEvent& event, const ClusterView& cluster);
[[nodiscard]] std::string to_json(const MemberView& member);

/// A line of `get --json`.
[[nodiscard]] std::string to_json(std::string_view key, const Entry& entry);
/// "CHANGE VALUE"; for an outage, a message.
[[nodiscard]] std::string to_line(const KeyEvent& event, const Target& target);
[[nodiscard]] std::string to_json(const KeyEvent& event, const Target& target);

[[nodiscard]] std::string to_line(const WarningEvent& event, const Target& target);
[[nodiscard]] std::string to_json(const WarningEvent& event, const Target& target);

/// Formats ascending numbers as ranges: "0-3, 7". After eight ranges, the rest is shown as "and N more".
[[nodiscard]] std::string ranges(const std::vector<std::uint32_t>& ascending);
/// "shard 7" or "shards 0-3, 7".
[[nodiscard]] std::string shards_text(const std::vector<std::uint32_t>& ascending);

}  // namespace norikv::cli
