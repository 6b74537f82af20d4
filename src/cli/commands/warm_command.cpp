#include <algorithm>
#include <deque>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <norikv/future.hpp>
#include <norikv/routing.hpp>

#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/work.hpp"
#include "cli/output/load_report.hpp"
#include "cli/output/output.hpp"

namespace norikv::cli {
namespace {

/// What NoriKV 0.1.0 reserves for the log of each open shard (docs/server.md).
constexpr std::uint64_t mebibytes_per_shard = 256;
/// An opening is mostly waiting on a new server, and mostly computing after a restart. Hundreds at once time out.
constexpr std::size_t concurrent_openings = 8;

std::string disk_text(std::uint32_t shards) {
  const std::uint64_t mebibytes = shards * mebibytes_per_shard;
  return mebibytes < 1024 ? fmt::format("{} MiB", mebibytes)
                          : fmt::format("{} GiB", static_cast<double>(mebibytes) / 1024);
}

std::vector<std::string> key_per_shard(std::uint32_t shards) {
  std::vector<std::string> keys(shards);
  for (std::uint64_t number = 0, found = 0; found < shards; ++number) {
    std::string key = fmt::format("norikv-warm/{}", number);
    std::string& place = keys[shard_of(key, shards)];
    if (!place.empty()) continue;
    place = std::move(key);
    ++found;
  }
  return keys;
}

/// Reads one key of each shard. The client sees to it that no shard is opened twice, also if the number is wrong.
void open_shards(const Target& target, Client& client, std::uint64_t& opened, Work& work) {
  const auto await = [&](auto future) {
    while (future.wait_for(Work::redraw_interval) != std::future_status::ready) work.check();
    if (const auto result = future.get(); !result) throw client_failure(result.error(), target);
  };
  await(future::wait_ready(client, {.need = Need::all_nodes}));
  work.start("opening", [&] { return progress_of(opened, target.shards); });
  const std::vector<std::string> keys = key_per_shard(target.shards);
  std::deque<std::future<Result<std::optional<Entry>>>> reads;
  for (auto next = keys.begin(); opened < keys.size(); ++opened) {
    while (next != keys.end() && reads.size() < concurrent_openings) reads.push_back(future::get(client, *next++));
    await(std::move(reads.front()));
    reads.pop_front();
    work.check();
  }
}

Outcome<Target> with_known_shards(const Warm& warm, Format format) {
  if (!warm.finds_shards) return warm.target;
  const std::string note = fmt::format(
      "waiting for the server and counting its shards, which opens a few; each reserves {} of disk", disk_text(1));
  write_stderr(format == Format::json ? JsonObject{}.text("note", note).str() : "norikv: " + note);
  Target target = warm.target;
  target.find_shards = true;
  return with_shard_count(target);
}

}  // namespace

Outcome<void> run(const Warm& warm, Format format) {
  Outcome<Target> target = with_known_shards(warm, format);
  if (!target) return tl::unexpected(std::move(target.error()));
  const std::uint32_t shards = target->shards;
  const std::string cost =
      fmt::format("opening {} reserves {} of the server's disk", counted(shards, "shard"), disk_text(shards));
  if (shards > Warm::most_shards_unasked && !warm.allow_many) {
    return tl::unexpected(
        Failure{warm.finds_shards ? ExitCode::other : ExitCode::usage, "usage", cost + ": pass --allow-many to do it"});
  }
  if (warm.finds_shards) target->base.shard_count = ShardCount::pinned;

  Work work{format};
  work.tell(cost);
  Outcome<Client> client = connect(*target);
  if (!client) return tl::unexpected(std::move(client.error()));
  work.stop().listen();
  std::uint64_t opened = 0;
  Outcome<void> outcome = attempt([&] { open_shards(*target, *client, opened, work); });
  // A number that was too large has been corrected by now.
  const std::uint64_t total = client->cluster()->total_shards == 0 ? shards : client->cluster()->total_shards;
  opened = std::min(opened, total);
  if (outcome && std::ranges::any_of(client->cluster()->nodes, [shards](const NodeView& node) {
        return node.highest_shard.value_or(0) >= shards;
      })) {
    outcome = tl::unexpected(
        Failure{ExitCode::other, "wrong_shard_count",
                fmt::format("the server has more than {}: pass --shards auto", counted(shards, "shard"))});
  }
  JsonObject json;
  json.number("open", opened).number("shards", total).raw("seconds", seconds_text(work.passed()));
  const std::string text =
      fmt::format("Opened {} of {} {}.", grouped(opened), counted(total, "shard"), pace_text(opened, work.passed()));
  const Outcome<void> printed = attempt([&] { work.print((work.prints_json() ? json.str() : text) + '\n'); });
  return outcome ? printed : outcome;
}

}  // namespace norikv::cli
