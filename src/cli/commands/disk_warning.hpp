#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <norikv/client.hpp>

#include "cli/commands/open_shards.hpp"
#include "cli/commands/work.hpp"

namespace norikv::cli {

/// Warns once if an import opens shards, and more than `max_shards_unasked` are then open. It counts the shards of the
/// first keys too, because the views list a shard only up to a second after it has taken its disk space.
class DiskWarning {
 public:
  /// `work` calls this object for as long as it lives.
  DiskWarning(const Client& client, const Target& target, Work& work);
  ~DiskWarning() { work_.on_draw = {}; }
  DiskWarning(const DiskWarning&) = delete;
  DiskWarning& operator=(const DiskWarning&) = delete;

  void on_key(const std::string& key);
  /// Call it after a complete import. If that was quicker than the next view of a new server, this waits for the view.
  void finish();

 private:
  void check();

  const Client& client_;
  const Target& target_;
  Work& work_;
  const TimePoint started_ = TimePoint::clock::now();
  TimePoint next_check_{};
  std::vector<std::string> keys_;  // the first ones, with their prefix
  // By the first view. The client's thread sets it, because a later view may list the import's own shards.
  std::shared_ptr<std::atomic<std::size_t>> open_at_start_ = std::make_shared<std::atomic<std::size_t>>(0);
  Subscription views_;
  std::uint32_t known_shards_ = 0;  // so many exist for certain
  bool is_done_ = false;
};

}  // namespace norikv::cli
