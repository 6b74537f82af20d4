#include "cli/commands/disk_warning.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include <norikv/routing.hpp>

namespace norikv::cli {

DiskWarning::DiskWarning(const Client& client, const Target& target, Work& work)
    : client_(client), target_(target), work_(work) {
  views_ = client.topology().subscribe([at_start = open_at_start_](const TopologyEvent& event) {
    if (*at_start == 0) *at_start = open_shards_of(*event.after).value_or(ShardSet{}).size();
  });
  work_.on_draw = [this] {
    if (TimePoint::clock::now() >= next_check_) check();
  };
}

void DiskWarning::on_key(const std::string& key) {
  // So many keys reach far more than `max_shards_unasked` shards of a large server.
  constexpr std::size_t most_keys = 16 * std::size_t{max_shards_unasked};
  if (keys_.size() < most_keys) keys_.push_back(target_.base.key_prefix + key);
}

void DiskWarning::finish() {
  // A node sends one view per second.
  const TimePoint next_view = started_ + std::chrono::milliseconds{1200};
  check();
  while (!is_done_ && known_shards_ == 1 && keys_.size() > max_shards_unasked && TimePoint::clock::now() < next_view)
    work_.pause();
}

void DiskWarning::check() {
  if (is_done_) return;
  std::optional<ShardSet> open = open_shards_of(*client_.cluster());
  if (!open || *open_at_start_ == 0) return;
  next_check_ = TimePoint::clock::now() + Work::redraw_interval;
  known_shards_ = *open->rbegin() + 1;
  for (const std::string& key : keys_) open->insert(shard_of(key, known_shards_));
  if (open->size() <= std::max<std::size_t>(*open_at_start_, max_shards_unasked)) return;
  is_done_ = true;
  const auto shards = static_cast<std::uint32_t>(open->size());
  work_.warn(
      fmt::format("with this import at least {} shards are open, which reserve {} of the server's disk, {} each: check "
                  "its free space, or use a server with fewer shards",
                  shards, disk_text(shards), disk_text(1)));
}

}  // namespace norikv::cli
