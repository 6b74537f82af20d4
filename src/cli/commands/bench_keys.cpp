#include "cli/commands/bench_keys.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include <norikv/routing.hpp>

#include "cli/commands/closing.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/open_shards.hpp"

namespace norikv::cli {
namespace {

/// A node sends its first view at once.
constexpr Duration wait_for_views = std::chrono::seconds{3};
/// A client lists only the shards below its own number. So many would reserve 4 TiB.
constexpr std::uint32_t max_listed_shards = 16'384;
/// More than a binary search for the number of shards opens.
constexpr std::size_t room_for_search = 16;

struct ServerShards {
  std::optional<ShardSet> open{};  ///< Unknown without views.
  bool has_all_views = false;      ///< The search for the number needs those of all live members.
  std::optional<std::uint32_t> count{};
};

/// Sends no request for a key, and so opens nothing although it pins a wrong number.
ServerShards read_views(Target target) {
  target.shards = std::max(target.shards.value_or(0), max_listed_shards);
  target.base.pin_shards = true;
  const Outcome<Client> client = connect(target);
  if (!client) return {};
  const TimePoint end = TimePoint::clock::now() + std::min(target.timeout, wait_for_views);
  for (;;) {
    const auto view = client->cluster();
    const auto views = std::count_if(view->nodes.begin(), view->nodes.end(),
                                     [](const NodeView& node) { return node.shards_complete; });
    const auto members = std::count_if(view->members.begin(), view->members.end(),
                                       [](const MemberView& member) { return member.state != MemberState::failed; });
    const bool all_have_answered = views == std::ssize(view->nodes);
    if (all_have_answered || TimePoint::clock::now() >= end)
      return {open_shards_of(*view), all_have_answered && members <= views};
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
}

/// Whether a given number needs no count: it is pinned, can't be checked, or the views list exactly so many shards. One
/// shard is what every new server lists.
bool is_credible(const Target& target, const ServerShards& server) {
  if (!target.shards) return false;
  if (target.base.pin_shards || !server.open) return true;
  return *target.shards > 1 && server.open->size() == *target.shards && *server.open->rbegin() + 1 == *target.shards;
}

std::optional<std::uint32_t> try_count_shards(const Target& target, Format format) {
  std::optional<std::uint32_t> proven;
  const Target counter = for_counting(target);
  std::ignore = with_client(counter, counter.base, format, [&](Client& client, const Stop& stop) {
    if (const Outcome<std::uint32_t> count = count_shards(client, target, target.timeout, stop)) proven = *count;
    return Outcome<void>{};
  });
  return proven;
}

template <class Predicate>
std::vector<std::string> numbered_keys(const Bench& bench, Predicate is_wanted) {
  std::vector<std::string> keys;
  for (std::uint64_t number = 0; keys.size() < bench.keys; ++number) {
    std::string key = bench.prefix + std::to_string(number);
    if (is_wanted(key)) keys.push_back(std::move(key));
  }
  return keys;
}

BenchKeys plain_keys(const Bench& bench) {
  return {numbered_keys(bench, [](const std::string&) { return true; })};
}

/// An upper bound is enough in place of the number of shards: with fewer shards, a key stays in its shard if that
/// exists.
BenchKeys keys_in_few_shards(const Bench& bench, const ServerShards& server) {
  ShardSet shards = server.open.value_or(ShardSet{0});
  const std::uint32_t at_most = server.count.value_or(std::max(max_listed_shards, 2 * *shards.rbegin()));
  for (std::uint32_t shard = 0; shards.size() < max_shards_unasked; ++shard) shards.insert(shard);
  BenchKeys chosen{numbered_keys(bench, [&](const std::string& key) {
    return shards.contains(shard_of(bench.target.base.key_prefix + key, at_most));
  })};
  if (chosen.keys.back() != bench.prefix + std::to_string(bench.keys - 1)) {
    chosen.note = fmt::format(
        "the keys are chosen to lie in at most {} shards, because each open shard reserves {} of the server's disk: "
        "pass --allow-many to use all shards",
        shards.size(), disk_text(1));
  }
  return chosen;
}

}  // namespace

BenchKeys choose_keys(const Bench& bench, Format format) {
  if (bench.allow_many) return plain_keys(bench);
  Target target = bench.target;
  target.base.connection.transport = bench.transport;
  ServerShards server = read_views(target);
  if (server.open.value_or(ShardSet{}).size() + bench.keys + room_for_search <= max_shards_unasked)
    return plain_keys(bench);
  std::optional<std::uint32_t> proven;
  if (is_credible(target, server)) {
    server.count = target.shards;
  } else if (server.open && server.has_all_views) {
    proven = try_count_shards(target, format);
    server.count = proven;
    if (auto opened = read_views(target).open) server.open->merge(*opened);
  }
  const bool has_few_shards = server.count && *server.count <= max_shards_unasked;
  BenchKeys chosen = has_few_shards ? plain_keys(bench) : keys_in_few_shards(bench, server);
  chosen.proven_shards = proven;
  return chosen;
}

}  // namespace norikv::cli
