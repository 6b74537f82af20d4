#include "batch/turns.hpp"

#include <utility>

namespace norikv::batch {

std::optional<TimePoint> Turns::take_or_wait(Call call, std::uint32_t shard, Duration timeout, TimePoint now) {
  Shard& wanted = shards_[shard];
  wanted.most = spare_writes + wanted.completed.count(timeout, now);
  for (const auto& [queue, most] : {std::pair{&wanted.queue, wanted.most}, std::pair{&all_, most_}}) {
    if (queue->held == 0) queue->quiet_since = now;
    const TimePoint stalls = queue->quiet_since + timeout / 2;
    if (queue->held == 0 || queue->held < most || stalls <= now) continue;
    queue->waiting.insert(call);
    return stalls;
  }
  wanted.queue.waiting.erase(call);  // it may still wait in `all_`, for another shard
  ++wanted.queue.held;
  ++all_.held;
  return std::nullopt;
}

void Turns::stop_waiting(Call call, std::uint32_t shard) {
  shards_[shard].queue.waiting.erase(call);
  all_.waiting.erase(call);
  freed_.insert(shard);  // the call may have been woken for a turn that it leaves unused
}

void Turns::on_success(std::uint32_t shard, Duration timeout, TimePoint now) {
  Shard& served = shards_[shard];
  served.completed.add(timeout, now);
  served.most = spare_writes + served.completed.count(timeout, now);
  served.queue.quiet_since = all_.quiet_since = now;
}

void Turns::give_back(std::uint32_t shard) {
  --shards_[shard].queue.held;
  --all_.held;
  freed_.insert(shard);
}

std::vector<Turns::Call> Turns::take_woken() {
  std::vector<Call> woken;
  const auto wake = [&](Queue& queue, std::size_t most) {
    for (std::size_t held = queue.held; (held == 0 || held < most) && !queue.waiting.empty(); ++held)
      woken.push_back(queue.waiting.extract(queue.waiting.begin()).value());
  };
  if (freed_.empty()) return woken;
  for (const std::uint32_t shard : std::exchange(freed_, {})) wake(shards_[shard].queue, shards_[shard].most);
  wake(all_, most_);
  return woken;
}

}  // namespace norikv::batch
