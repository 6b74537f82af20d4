#include <norikv/admin.hpp>
#include <norikv/bulk.hpp>
#include <norikv/cluster.hpp>
#include <norikv/detail/printable.hpp>
#include <norikv/error.hpp>
#include <norikv/stats.hpp>
#include <norikv/types.hpp>
#include <norikv/update.hpp>
#include <norikv/vectors.hpp>
#include <norikv/watch.hpp>

#include <ostream>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "util/text.hpp"

// The texts that streams and formatters print for the public types. Each is one line.
namespace norikv {

std::ostream& detail::print_text_to(std::ostream& stream, const Printable& value) { return stream << value.text; }

namespace detail {
namespace {

using util::in_quotes;
using util::one_line;

template <class T>
std::string text(const T& value) {
  return Printable{value}.text;
}

template <class Container>
std::string listed(const Container& values) {
  std::string list;
  for (const auto& value : values) list.append(list.empty() ? "" : ", ").append(text(value));
  return "[" + list + "]";
}

std::string in_brackets(std::string_view remark) { return remark.empty() ? "" : " (" + one_line(remark) + ")"; }

std::string or_none(std::string_view node) { return node.empty() ? "none" : one_line(node); }

}  // namespace

// --- keys and values ---

std::string print_text(Print, const Version& version) { return fmt::format("{}:{}", version.term, version.index); }
std::string print_text(Print, const Entry& entry) {
  return in_quotes(entry.value) + " at version " + text(entry.version);
}
std::string print_text(Print, const Written& written) { return "written at version " + text(written.version); }
std::string print_text(Print, const Removed& removed) { return "removed at version " + text(removed.version); }

std::string print_text(Print, const Precondition& condition) {
  return condition.is_absent ? "absent" : "at version " + text(condition.version);
}

std::string print_text(Print, const Change& change) {
  if (!change.value()) return "keep";
  return "store " + in_quotes(*change.value()) + (change.ttl() ? " for " + util::to_text(*change.ttl()) : "");
}

std::string print_text(Print, const Updated& updated) {
  const std::string state = updated.version ? "at version " + text(*updated.version) : "missing";
  return fmt::format("{} {} in round {}", updated.stored ? "stored" : "kept", state, updated.rounds);
}

std::string print_text(Print, const BulkProgress& progress) {
  return fmt::format("{} succeeded, {} failed", progress.succeeded, progress.failed);
}

std::string print_text(Print, const BulkResult& result) {
  std::string numbers = text(BulkProgress{result.succeeded, result.failed.size()});
  if (result) return numbers;
  return fmt::format("{}, {} not tried; {}: {}", numbers, result.not_tried.size(),
                     result.stopped ? "stopped" : "first failure", text(result.error()));
}

std::string print_text(Print, const BulkResult::Failed& entry) {
  return fmt::format("entry {}, {}: {}", entry.index, in_quotes(entry.key), text(entry.error));
}

std::string print_text(Print, const BulkResult::NotTried& entry) {
  return fmt::format("entry {}, {}: not tried", entry.index, in_quotes(entry.key));
}

// --- errors ---

std::string print_text(Print, const Error& error) { return error.describe(); }

std::string print_text(Print, const Attempt& attempt) {
  return fmt::format("{} {}{} in {}", one_line(attempt.node), text(attempt.outcome), in_brackets(attempt.detail),
                     util::to_text(attempt.duration));
}

std::string print_text(Print, const VersionMismatch& mismatch) {
  return fmt::format("expected {}, found {}", text(mismatch.expected), text(mismatch.actual));
}

// --- the cluster and its events ---

std::string print_text(Print, const NodeView& node) {
  return one_line(node.address) + in_brackets(node.id) + ": " + text(node.health);
}

std::string print_text(Print, const MemberView& member) {
  return one_line(member.id) + in_brackets(member.address) + ": " + text(member.state);
}

std::string print_text(Print, const ShardView& shard) {
  const std::string leader = shard.leader < 0 ? "no known leader" : fmt::format("led by node {}", shard.leader);
  return leader + (shard.listed ? "" : ", not listed");
}

std::string print_text(Print, const ClusterView& cluster) {
  const std::string shards =
      cluster.total_shards_in_doubt ? "an unknown number of" : std::to_string(cluster.total_shards);
  return shards + " shards on " + listed(cluster.nodes);
}

std::string print_text(Print, const LeaderChange& change) {
  return fmt::format("shard {}: {} -> {}", change.shard, or_none(change.before), or_none(change.after));
}

std::string print_text(Print, const TopologyEvent& event) { return text(event.kind) + ": " + one_line(event.cause); }
std::string print_text(Print, const LeadershipEvent& event) { return text(event.kind) + ": " + listed(event.changes); }

std::string print_text(Print, const MemberEvent& event) {
  return one_line(event.member.id) + in_brackets(event.member.address) + ": " + text(event.change);
}

std::string print_text(Print, const ConnectionEvent& event) {
  return one_line(event.node) + ": " + text(event.state) + in_brackets(event.detail);
}

std::string print_text(Print, const LoadEvent& event) {
  return fmt::format("{}: {} operations, {} bytes", event.has_room ? "room" : "no room", event.operations, event.bytes);
}

std::string print_text(Print, const WarningEvent& event) {
  return text(event.kind) + ": " + one_line(event.message, std::string::npos);
}

std::string print_text(Print, const KeyEvent& event) {
  return in_quotes(event.key) + " " + text(event.change) + ": " + (event.error ? text(event.error) : text(event.after));
}

std::string print_text(Print, const KeySetEvent& event) {
  return fmt::format("{} keys, {} changed, {} left{}", event.entries.size(), event.changed.size(), event.left.size(),
                     event.error ? ": " + text(event.error) : "");
}

std::string print_text(Print, const MemberListEvent& event) { return listed(event.members); }

std::string print_text(Print, const AvailabilityEvent& event) { return text(event.state) + in_brackets(event.reason); }

// --- statistics ---

std::string print_text(Print, const LatencyHistogram& latency) {
  if (latency.count == 0) return "none";
  return fmt::format("{} (median {}, at most {})", latency.count, util::to_text(latency.quantile(0.5)),
                     util::to_text(latency.max));
}

std::string print_text(Print, const NodeStats& node) {
  return fmt::format("{}: {}, {} in flight, {} of {} attempts failed", one_line(node.node), text(node.health),
                     node.in_flight, node.failures, node.attempts);
}

std::string print_text(Print, const Stats& stats) {
  return fmt::format("{} succeeded, {} failed, {} pending; reads: {}; writes: {}", stats.succeeded, stats.failed,
                     stats.operations, text(stats.reads), text(stats.writes));
}

// --- the services Vector and Admin ---

std::string print_text(Print, const VectorIndex& index) {
  return fmt::format("{} dimensions, {}, {}", index.dimensions, text(index.distance), text(index.type));
}

std::string print_text(Print, const IndexCreated& index) { return index.created ? "created" : "not created"; }
std::string print_text(Print, const IndexDropped& index) { return index.dropped ? "dropped" : "not dropped"; }
std::string print_text(Print, const VectorRemoved& vector) { return vector.removed ? "removed" : "not removed"; }

std::string print_text(Print, const VectorInserted& vector) {
  return vector.inserted ? "inserted at version " + text(vector.version) : "not inserted";
}

std::string print_text(Print, const VectorMatch& match) {
  return fmt::format("{} at distance {}", in_quotes(match.id), match.distance);
}

std::string print_text(Print, const VectorMatches& found) { return listed(found.matches); }

std::string print_text(Print, const ShardReplica& replica) {
  return one_line(replica.node_id) + (replica.leader ? " (leader)" : "");
}

std::string print_text(Print, const ShardInfo& shard) {
  return fmt::format("shard {}: {}", shard.id, listed(shard.replicas));
}

}  // namespace detail
}  // namespace norikv
