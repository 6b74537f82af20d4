#include "cli/output/events.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/arguments/parse.hpp"
#include "cli/output/failure.hpp"
#include "cli/output/json.hpp"

namespace norikv::cli {
namespace {

/// All known leaders for a replay, otherwise only those that changed.
std::vector<LeaderChange> leaders_of(const TopologyEvent& event) {
  if (event.kind == EventKind::change) return event.leaders_changed;
  std::vector<LeaderChange> known;
  for (std::uint32_t shard = 0; shard < event.after->shards.size(); ++shard) {
    const NodeView* const leader = event.after->leader_of(shard);
    if (leader != nullptr) known.push_back({shard, {}, leader->address, event.after->shards[shard].source});
  }
  return known;
}

std::string node_text(const NodeView& node) {
  std::string text = fmt::format("{} {}", node.address, to_string(node.health));
  if (!node.role.empty() && node.role != "unknown") text += fmt::format(", {}", node.role);
  if (!node.id.empty()) text += fmt::format(", id {}", node.id);
  return text;
}

/// Describes the leader changes, grouping shards with the same old and new leader.
std::vector<std::string> leader_texts(const TopologyEvent& event) {
  std::map<std::pair<std::string, std::string>, std::vector<std::uint32_t>> groups;
  for (const LeaderChange& change : leaders_of(event)) groups[{change.before, change.after}].push_back(change.shard);
  std::vector<std::string> texts;
  for (const auto& [change, shards] : groups) {
    const auto name = [](const std::string& address) { return address.empty() ? "no leader" : address.c_str(); };
    const std::string before = event.kind == EventKind::replay ? "" : fmt::format("{} -> ", name(change.first));
    texts.push_back(fmt::format("{}: {}{}", shards_text(shards), before, name(change.second)));
  }
  return texts;
}

std::string nodes_json(const decltype(ClusterView::nodes)& nodes) {
  std::vector<std::string> objects;
  for (const NodeView& node : nodes) {
    objects.push_back(JsonObject{}
                          .text("address", node.address)
                          .text("id", node.id)
                          .text("role", node.role)
                          .text("health", to_string(node.health))
                          .str());
  }
  return fmt::format("[{}]", fmt::join(objects, ","));
}

std::string leaders_json(const std::vector<LeaderChange>& changes) {
  const auto name = [](const std::string& address) { return address.empty() ? "null" : json_string(address); };
  std::vector<std::string> objects;
  for (const LeaderChange& change : changes) {
    objects.push_back(JsonObject{}
                          .number("shard", change.shard)
                          .raw("before", name(change.before))
                          .raw("after", name(change.after))
                          .text("source", to_string(change.source))
                          .str());
  }
  return fmt::format("[{}]", fmt::join(objects, ","));
}

std::string message_of(const WarningEvent& event, const Target& target) {
  if (event.kind != WarningKind::shard_count_mismatch) return event.message;
  return fmt::format("{} has a different number of shards than this command assumes: {}", event.node,
                     shards_advice(target));
}

/// The command's own advice for these causes is about a timeout, and a watch has none.
std::string interruption_message(const Error& error, const Target& target) {
  if (error.cause == ErrorCause::no_leader || error.cause == ErrorCause::shard_opening ||
      error.cause == ErrorCause::shard_count_unknown)
    return error.message;
  return client_failure(error, target).message;
}

}  // namespace

std::string to_line(const TopologyEvent& event) {
  const ClusterView& after = *event.after;
  std::vector<std::string> parts;
  for (const NodeView& node : after.nodes) {
    const auto& changed = event.nodes_changed;
    const bool is_news =
        event.kind == EventKind::replay || std::find(changed.begin(), changed.end(), node.address) != changed.end();
    if (is_news) parts.push_back(node_text(node));
  }
  for (const std::string& node : event.nodes_added) parts.push_back(fmt::format("{} added", node));
  for (const std::string& node : event.nodes_removed) parts.push_back(fmt::format("{} removed", node));
  for (std::string& text : leader_texts(event)) parts.push_back(std::move(text));
  if (event.kind == EventKind::replay && parts.size() == after.nodes.size()) parts.emplace_back("no leader known");
  const bool has_cause = event.kind == EventKind::change && !event.cause.empty();
  const std::string cause = has_cause ? fmt::format(" ({})", event.cause) : "";
  return one_line(fmt::format("{} {}: {}{}", after.generation, event.kind == EventKind::replay ? "now" : "change",
                              fmt::join(parts, "; "), cause));
}

std::string to_json(const TopologyEvent& event) {
  return JsonObject{}
      .text("event", event.kind == EventKind::replay ? "replay" : "change")
      .number("generation", event.after->generation)
      .text("cause", event.cause)
      .raw("nodes", nodes_json(event.after->nodes))
      .raw("leaders", leaders_json(leaders_of(event)))
      .str();
}

std::string to_line(const MemberEvent& event) {
  const MemberView& member = event.member;
  const std::string source = member.reported_by.empty()
                                 ? "no node reports on it"
                                 : fmt::format("reported by {}", fmt::join(member.reported_by, ", "));
  return one_line(fmt::format("member {} {}: {} ({})", member.id, to_string(event.change), member.address, source));
}

std::string to_json(const MemberEvent& event, const ClusterView& cluster) {
  return JsonObject{}
      .text("event", "member")
      .text("change", to_string(event.change))
      .raw("member", to_json(event.member))
      .number("generation", cluster.generation)
      .text("cause", "gossip")
      .raw("nodes", nodes_json(cluster.nodes))
      .raw("leaders", "[]")
      .str();
}

std::string to_json(const MemberView& member) {
  std::vector<std::string> reporters(member.reported_by.size());
  std::ranges::transform(member.reported_by, reporters.begin(), json_string);
  return JsonObject{}
      .text("id", member.id)
      .text("address", member.address)
      .text("state", to_string(member.state))
      .raw("reported_by", fmt::format("[{}]", fmt::join(reporters, ",")))
      .str();
}

std::string to_json(std::string_view key, const Entry& entry) {
  return JsonObject{}.bytes("key", key).bytes("value", entry.value).text("version", to_text(entry.version)).str();
}

std::string to_line(const KeyEvent& event, const Target& target) {
  if (event.error) return one_line("norikv: can't read the key: " + interruption_message(*event.error, target));
  if (!event.has_new_state()) return "norikv: the key can be read again";
  if (event.after) return fmt::format("{} {}", to_string(event.change), printable(event.after->value));
  return event.change == KeyChange::current ? "missing" : "removed";
}

std::string to_json(const KeyEvent& event, const Target& target) {
  JsonObject json;
  json.text("event", to_string(event.change)).bytes("key", event.key);
  if (event.error) json.text("message", one_line(interruption_message(*event.error, target)));
  if (event.has_new_state() && event.after)
    json.bytes("value", event.after->value).text("version", to_text(event.after->version));
  return json.str();
}

std::string to_line(const WarningEvent& event, const Target& target) {
  return one_line(fmt::format("norikv: warning: {}", message_of(event, target)));
}

std::string to_json(const WarningEvent& event, const Target& target) {
  return JsonObject{}
      .text("warning", to_string(event.kind))
      .text("message", message_of(event, target))
      .text("node", event.node)
      .number("shard", event.shard)
      .str();
}

std::string ranges(const std::vector<std::uint32_t>& ascending) {
  constexpr std::size_t most_groups = 8;
  std::vector<std::string> groups;
  for (std::size_t first = 0; first < ascending.size();) {
    if (groups.size() == most_groups)
      return fmt::format("{} and {} more", fmt::join(groups, ", "), ascending.size() - first);
    std::size_t last = first;
    while (last + 1 < ascending.size() && ascending[last + 1] == ascending[last] + 1) ++last;
    groups.push_back(first == last ? fmt::format("{}", ascending[first])
                                   : fmt::format("{}-{}", ascending[first], ascending[last]));
    first = last + 1;
  }
  return fmt::to_string(fmt::join(groups, ", "));
}

std::string shards_text(const std::vector<std::uint32_t>& ascending) {
  return fmt::format("shard{} {}", ascending.size() == 1 ? "" : "s", ranges(ascending));
}

}  // namespace norikv::cli
