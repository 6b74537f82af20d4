#include <algorithm>
#include <chrono>
#include <deque>
#include <future>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <norikv/future.hpp>
#include <norikv/routing.hpp>

#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/node_check.hpp"
#include "cli/commands/open_shards.hpp"
#include "cli/commands/work.hpp"
#include "cli/output/load_report.hpp"
#include "cli/output/output.hpp"

namespace norikv::cli {
namespace {

/// An opening is mostly waiting on a new server, and mostly computing after a restart. Hundreds at once time out.
constexpr std::size_t concurrent_openings = 8;
/// A node sends a view at once, and then one per second. One that answers reads for so long without a view sends none.
constexpr Duration wait_for_first_view = std::chrono::seconds{5};
/// The search for the number opens so many shards if the number is a power of two. Each may take --timeout.
constexpr int openings_of_search = 4;

enum class Views : bool { missing, sent };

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

std::string cost_text(std::uint32_t shards) {
  return fmt::format("opening {} reserves {} of the server's disk", counted(shards, "shard"), disk_text(shards));
}

/// Waits until each node answers a read of shard 0, which opens nothing.
Outcome<Views> await_nodes(const Target& target) {
  Outcome<Checks> checks = start_checks(target);
  if (!checks) return tl::unexpected(std::move(checks.error()));
  const TimePoint end = TimePoint::clock::now() + target.timeout;
  Target one_node = target;
  for (TimePoint last_silence = TimePoint::clock::now();;) {
    for (NodeCheck& check : *checks) check.read();
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
    const TimePoint now = TimePoint::clock::now();
    bool has_view = false;
    for (const NodeReport& node : reports_of(*checks)) {
      has_view = has_view || node.view->nodes.front().highest_shard.has_value();
      one_node.nodes = {node.address};
      std::optional<Failure> failure = no_answer({node}, one_node);
      if (!failure) continue;
      if (now >= end || failure->exit_code != ExitCode::unreachable) return tl::unexpected(std::move(*failure));
      last_silence = now;
    }
    if (has_view && last_silence < now) return Views::sent;
    if (now >= last_silence + wait_for_first_view) return Views::missing;
  }
}

/// The target with the number of shards to open: the server's own if it sends views, otherwise the given one.
Target with_shards_to_open(const Target& target, Views views, Client& client, Work& work, Format format) {
  if (views == Views::sent) {
    const Duration timeout = std::min(target.timeout, max_duration / openings_of_search) * openings_of_search;
    Outcome<std::uint32_t> proven = count_shards(client, target, timeout, work.stop());
    if (!proven) throw std::move(proven.error());
    return with_proven_shards(target, *proven, format);
  }
  if (!target.shards) {
    throw Failure{ExitCode::unreachable, std::string{to_string(ErrorCode::unavailable)},
                  "can't find the number of shards, because no node sends topology views: check any proxy, or give "
                  "the number with --shards"};
  }
  work.tell(fmt::format("no node sends topology views, so the number of shards is taken from {} and not checked",
                        target.shards_source));
  return target;
}

/// Reads one key of each shard. Without views the number may be wrong, and two of these keys may be in one shard of the
/// server. Each read then waits for the one before it.
void open_shards(const Target& target, Views views, Client& client, std::uint64_t& opened, Work& work) {
  work.start("opening", [&] { return progress_of(opened, *target.shards); });
  const std::size_t at_once = views == Views::sent ? concurrent_openings : 1;
  const std::vector<std::string> keys = key_per_shard(*target.shards);
  std::deque<std::future<Result<std::optional<Entry>>>> reads;
  for (auto next = keys.begin(); opened < keys.size(); ++opened) {
    while (next != keys.end() && reads.size() < at_once) reads.push_back(future::get(client, *next++));
    while (reads.front().wait_for(Work::redraw_interval) != std::future_status::ready) work.check();
    if (const auto result = reads.front().get(); !result) throw client_failure(result.error(), target);
    reads.pop_front();
    work.check();
  }
}

/// Programs that start next learn from the views that no shard needs an opening.
void await_full_view(const Target& target, const Client& client, Work& work) {
  const TimePoint end = TimePoint::clock::now() + std::max(target.timeout, wait_for_first_view);
  for (std::uint32_t shard = 0; shard < *target.shards; ++shard) {
    for (; !client.cluster()->shards[shard].listed; work.check()) {
      if (TimePoint::clock::now() >= end) {
        throw Failure{ExitCode::unreachable, std::string{to_string(ErrorCode::deadline_exceeded)},
                      fmt::format("shard {} has answered, but no topology view lists it: see `norikv status`", shard)};
      }
      work.pause();
    }
  }
}

void open_all(const Target& target, Views views, Client& client, Work& work) {
  work.tell(cost_text(*target.shards));
  std::uint64_t opened = 0;
  const Outcome<void> outcome = attempt([&] {
    open_shards(target, views, client, opened, work);
    if (views == Views::sent) await_full_view(target, client, work);
  });
  JsonObject json;
  json.number("open", opened).number("shards", *target.shards).raw("seconds", seconds_text(work.passed()));
  const std::string text = fmt::format("Opened {} of {} {}.", grouped(opened), counted(*target.shards, "shard"),
                                       pace_text(opened, work.passed()));
  const Outcome<void> printed = attempt([&] { work.print((work.prints_json() ? json.str() : text) + '\n'); });
  if (!outcome || !printed) throw Failure{outcome ? printed.error() : outcome.error()};
}

}  // namespace

Outcome<void> run(const Warm& warm, Format format) {
  const auto is_too_many = [&warm](std::uint32_t shards) { return shards > max_shards_unasked && !warm.allow_many; };
  const auto refusal = [](ExitCode code, std::uint32_t shards) {
    return Failure{code, "usage", cost_text(shards) + ": pass --allow-many to do it"};
  };
  if (warm.target.shards && is_too_many(*warm.target.shards))
    return tl::unexpected(refusal(ExitCode::usage, *warm.target.shards));
  Outcome<Target> target = with_reusable_token(warm.target);
  if (!target) return tl::unexpected(std::move(target.error()));
  write_note(
      fmt::format("waiting for the server and counting its shards, which opens up to 32; each reserves {} of disk",
                  disk_text(1)),
      format);
  const Outcome<Views> views = await_nodes(*target);
  if (!views) return tl::unexpected(views.error());

  Work work{format};
  Target of_client = *views == Views::sent ? for_counting(*target) : *target;
  // A read that is repeated while the server opens its shard would open that shard again.
  of_client.base.retry.attempt_timeout = target->timeout;
  Outcome<Client> client = connect(of_client);
  if (!client) return tl::unexpected(std::move(client.error()));
  work.begin_with(*client, *target);
  return work.end_with(*client, attempt([&] {
    const Target counted_target = with_shards_to_open(*target, *views, *client, work, format);
    if (is_too_many(*counted_target.shards)) throw refusal(ExitCode::other, *counted_target.shards);
    open_all(counted_target, *views, *client, work);
  }));
}

}  // namespace norikv::cli
