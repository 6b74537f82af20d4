#include "cli/output/status_report.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/arguments/parse.hpp"
#include "cli/output/events.hpp"
#include "cli/output/json.hpp"
#include "cli/output/load_report.hpp"
#include "cli/output/progress.hpp"

namespace norikv::cli {
namespace {

std::string to_json(const ClusterStatus::Node& node) {
  const auto microseconds = [](Duration time) { return std::chrono::round<std::chrono::microseconds>(time).count(); };
  return JsonObject{}
      .text("address", node.address)
      .text("health", to_string(node.health))
      .raw("round_trip_us", node.round_trip ? fmt::to_string(microseconds(*node.round_trip)) : "null")
      .raw("leads", node.leads ? fmt::format("[{}]", fmt::join(*node.leads, ",")) : "null")
      .str();
}

std::string copies_text(const ClusterStatus& status) {
  if (status.nodes.size() < 2 || status.copies.empty()) return {};
  std::string text = "\n";
  for (const auto& [nodes, shards] : status.copies)
    text += fmt::format("on {} of {} nodes: {}\n", nodes, status.nodes.size(), shards_text(shards));
  return text;
}

std::string members_text(const std::vector<MemberView>& members) {
  if (members.size() < 2) return {};
  std::size_t width = std::string_view{"member"}.size();
  for (const MemberView& member : members) width = std::max(width, member.id.size());
  std::string text = fmt::format("\n{:<{}}  {:<9}  reported by\n", "member", width, "state");
  for (const MemberView& member : members) {
    text += fmt::format("{:<{}}  {:<9}  {}\n", one_line(member.id), width, to_string(member.state),
                        fmt::join(member.reported_by, ", "));
  }
  return text;
}

}  // namespace

std::string to_text(const ClusterStatus& status) {
  std::size_t width = std::string_view{"no leader"}.size();
  for (const ClusterStatus::Node& node : status.nodes) width = std::max(width, node.address.size());
  std::string text;
  const auto add_row = [&](std::string_view node, std::string_view health, std::string_view round_trip,
                           std::string_view shards) {
    text += fmt::format("{:<{}}  {:<7}  {:>10}  {:>6}\n", node, width, health, round_trip, shards);
  };
  add_row("node", "health", "round trip", "shards");
  for (const ClusterStatus::Node& node : status.nodes) {
    add_row(node.address, to_string(node.health), node.round_trip ? to_short_text(*node.round_trip) : "-",
            node.leads ? fmt::to_string(node.leads->size()) : "-");
  }
  if (!status.without_leader.empty()) add_row("no leader", "", "", fmt::to_string(status.without_leader.size()));
  if (status.unused > 0) add_row("not open", "", "", fmt::to_string(status.unused));
  text += copies_text(status) + members_text(status.members);
  if (status.members.size() > status.nodes.size())
    text += fmt::format("Only {} of {} members were checked: name all with --nodes.\n", status.nodes.size(),
                        status.members.size());
  if (status.unconfirmed_shards)
    text += fmt::format("\nThe number of shards, {}, is unconfirmed: `norikv count-shards` finds it.\n",
                        *status.unconfirmed_shards);
  if (status.least_shards)
    text += fmt::format("\nThe cluster has at least {}: `norikv count-shards` finds the number.\n",
                        counted(*status.least_shards, "shard"));
  text += status.healthy() ? "\nThe cluster is healthy.\n" : "\nThe cluster is not healthy:\n";
  for (const std::string& problem : status.problems) text += fmt::format("- {}\n", one_line(problem));
  return text;
}

std::string to_json(const ClusterStatus& status) {
  std::vector<std::string> nodes, problems, copies, members;
  for (const auto& [count, shards] : status.copies)
    copies.push_back(
        JsonObject{}.number("nodes", count).raw("shards", fmt::format("[{}]", fmt::join(shards, ","))).str());
  for (const MemberView& member : status.members) members.push_back(to_json(member));
  for (const ClusterStatus::Node& node : status.nodes) nodes.push_back(to_json(node));
  for (const std::string& problem : status.problems) problems.push_back(json_string(one_line(problem)));
  JsonObject json;
  json.boolean("well", status.healthy())
      .raw("nodes", fmt::format("[{}]", fmt::join(nodes, ",")))
      .raw("without_leader", fmt::format("[{}]", fmt::join(status.without_leader, ",")))
      .number("unused", status.unused)
      .raw("problems", fmt::format("[{}]", fmt::join(problems, ",")))
      .raw("copies", fmt::format("[{}]", fmt::join(copies, ",")))
      .raw("members", fmt::format("[{}]", fmt::join(members, ",")))
      .boolean("shards_unconfirmed", status.unconfirmed_shards || status.least_shards);
  if (status.least_shards) json.number("least_shards", *status.least_shards);
  return json.str();
}

}  // namespace norikv::cli
