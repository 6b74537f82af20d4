#include "cli/commands/cluster_status.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "cli/output/events.hpp"

namespace norikv::cli {
namespace {

using Shards = std::vector<std::uint32_t>;

const NodeView& view_of(const NodeReport& node) { return node.view->nodes.front(); }

bool has_view(const NodeReport& node) {
  return view_of(node).health == NodeHealth::up && view_of(node).shards_complete;
}

/// The shards that the node leads, if they are known.
std::optional<Shards> led_by(const NodeReport& node) {
  // The view names leaders by id: without its own id the node can't be recognised among them.
  if (!has_view(node) || view_of(node).id.empty()) return std::nullopt;
  Shards led;
  for (std::uint32_t shard = 0; shard < node.view->shards.size(); ++shard) {
    if (node.view->shards[shard].leader >= 0) led.push_back(shard);
  }
  return led;
}

std::string reason_of(const Error& error) {
  if (error.cause == ErrorCause::connection_refused) return "Connection refused";
  if (error.cause == ErrorCause::none && error.code == ErrorCode::deadline_exceeded) return "timeout";
  return detail_of(error);
}

/// Describes the node's problem; nullopt if it is healthy.
std::optional<std::string> problem_of(const NodeReport& node, const Target& target) {
  if (node.error) {
    Failure failure = client_failure(*node.error, target);
    if (failure.exit_code != ExitCode::unreachable) return std::move(failure.message);
    return fmt::format("{}: {}; start it, or correct its address", node.address, reason_of(*node.error));
  }
  if (!has_view(node)) return fmt::format("{}: no topology view; check the node, and any proxy", node.address);
  if (!led_by(node)) return fmt::format("{}: the cluster uses another address; pass that with --nodes", node.address);
  return std::nullopt;
}

std::string no_leader(const ClusterStatus& status) {
  const bool none_elected = status.nodes.size() > 1 && std::ranges::all_of(status.nodes, [](const auto& node) {
                              return node.leads && node.leads->empty();
                            });
  return fmt::format("no leader for {}: {}", shards_text(status.without_leader),
                     none_elected ? "run a single node, NoriKV 0.1.0 elects none in clusters"
                                  : "start all nodes, and name them with --nodes");
}

/// As `core::Members` judges first reports: a node that sends views is alive, otherwise the worst report counts.
std::vector<MemberView> members_of(std::vector<NodeReport> nodes) {
  std::erase_if(nodes, [](const NodeReport& node) { return !has_view(node); });
  std::map<std::string, MemberView> by_id;
  for (const NodeReport& node : nodes) {
    for (const MemberView& member : node.view->members) {
      MemberView& worst = by_id.try_emplace(member.id, member).first->second;
      worst.state = std::max(worst.state, member.state);
    }
  }
  for (const NodeReport& node : nodes) {
    if (const MemberView* const self = node.view->member(view_of(node).id)) by_id[self->id] = *self;
  }
  std::vector<MemberView> members;
  for (auto& [id, member] : by_id) {
    member.reported_by.clear();
    for (const NodeReport& node : nodes) {
      const MemberView* const report = node.view->member(id);
      if (report != nullptr && report->state == member.state) member.reported_by.push_back(node.address);
    }
    members.push_back(std::move(member));
  }
  return members;
}

/// The number of shards, if the user has given it or a node has proven it.
std::optional<std::uint32_t> known_shards(const std::vector<NodeReport>& nodes, const Target& target) {
  if (target.shards) return target.shards;
  const auto proven = std::ranges::find_if(
      nodes, [](const NodeReport& node) { return has_view(node) && !node.view->total_shards_in_doubt; });
  return proven == nodes.end() ? std::nullopt : std::optional{proven->view->total_shards};
}

/// One more than the highest shard that a node lists. Shard 0 always exists.
std::uint32_t least_shards(const std::vector<NodeReport>& nodes) {
  std::uint32_t highest = 0;
  for (const NodeReport& node : nodes) highest = std::max(highest, view_of(node).highest_shard.value_or(0));
  return highest + 1;
}

}  // namespace

ClusterStatus judge(const std::vector<NodeReport>& nodes, const Target& target) {
  ClusterStatus status;
  const std::optional<std::uint32_t> known = known_shards(nodes, target);
  if (!known) status.least_shards = least_shards(nodes);
  // The views say nothing about the shards beyond their own number.
  std::uint32_t viewed = 0;
  for (const NodeReport& node : nodes) viewed = std::max(viewed, static_cast<std::uint32_t>(node.view->shards.size()));
  const std::uint32_t total = known ? *known : std::min(*status.least_shards, viewed);
  std::vector<std::uint32_t> leaders(std::max(total, viewed));
  std::vector<bool> exists(total);
  std::map<std::uint32_t, std::uint32_t> copies;  // by shard
  bool all_known = true;                          // if false, a shard may have a leader that we can't identify
  for (const NodeReport& node : nodes) {
    status.nodes.push_back({node.address, view_of(node).health, node.round_trip, led_by(node)});
    const std::optional<Shards>& leads = status.nodes.back().leads;
    if (has_view(node) && !leads) all_known = false;
    for (const std::uint32_t shard : leads.value_or(Shards{})) ++leaders[shard];
    for (std::uint32_t shard = 0; shard < total && shard < node.view->shards.size(); ++shard) {
      if (!node.view->shards[shard].listed) continue;
      exists[shard] = true;
      if (has_view(node)) ++copies[shard];
    }
    if (auto problem = problem_of(node, target)) status.problems.push_back(std::move(*problem));
  }
  Shards several_leaders;
  for (std::uint32_t shard = 0; shard < total; ++shard) {
    if (!exists[shard]) ++status.unused;
    if (exists[shard] && leaders[shard] == 0 && all_known) status.without_leader.push_back(shard);
    if (leaders[shard] > 1) several_leaders.push_back(shard);
  }
  if (known && !exists.back()) status.unconfirmed_shards = total;
  if (target.shards && std::ranges::any_of(nodes, &NodeReport::has_more_shards)) {
    status.problems.push_back(
        fmt::format("the server has more than {} shards: {}", *target.shards, shards_advice(target)));
  }
  if (!status.without_leader.empty()) status.problems.push_back(no_leader(status));
  if (!several_leaders.empty()) {
    status.problems.push_back(
        fmt::format("several leaders for {}: name the nodes of one cluster only", shards_text(several_leaders)));
  }
  for (const auto& [shard, count] : copies) status.copies[count].push_back(shard);
  status.members = members_of(nodes);
  const auto answering = std::ranges::count_if(nodes, has_view);
  if (answering > 1 && several_leaders.empty() && status.copies.contains(1)) {
    status.problems.push_back(
        fmt::format("only 1 of {} nodes has {}: give each node all nodes as seed_nodes, or run a single node",
                    answering, shards_text(status.copies[1])));
  }
  return status;
}

std::optional<Failure> no_answer(const std::vector<NodeReport>& nodes, const Target& target) {
  if (std::ranges::any_of(nodes, [](const NodeReport& node) { return node.round_trip || has_view(node); }))
    return std::nullopt;
  std::optional<Error> error;
  std::uint32_t attempts = 0;
  for (const NodeReport& node : nodes) {
    if (!node.error) continue;
    // An error from a node says more than a failed connection, and any other failure more than a refused connection.
    Failure failure = client_failure(*node.error, target);
    if (failure.exit_code != ExitCode::unreachable) return failure;
    if (!error || error->cause == ErrorCause::connection_refused) error = node.error;
    attempts += node.error->attempts_made;
  }
  if (!error) error.emplace().code = ErrorCode::deadline_exceeded;
  error->attempts_made = attempts;
  return client_failure(std::move(*error), target);
}

}  // namespace norikv::cli
