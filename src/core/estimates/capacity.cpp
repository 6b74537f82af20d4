#include "core/estimates/capacity.hpp"

#include <algorithm>

#include "core/estimates/lifetime.hpp"
#include "core/server_assumptions.hpp"

namespace norikv::core {
namespace {

std::size_t index_of(Effect effect) { return static_cast<std::size_t>(effect); }

double gradient_of(Duration acceptable, Duration latency) {
  return static_cast<double>(acceptable.count()) / static_cast<double>(std::max(latency, Duration{1}).count());
}

}  // namespace

// Writes leave an eighth of a node's slots free, because a read-back that waits for a slot comes too late to prove a
// loss. Reads may queue for the slots, which keeps the node busy while the client runs callbacks.
Capacity::Capacity(const LimitOptions& limits)
    : write_slots_(limits.in_flight_per_node - limits.in_flight_per_node / 8) {}

// --- the duration of a write ---

void Capacity::on_write(std::uint32_t shard, TimePoint sent, Duration duration) {
  Shard& measured = shards_[shard];
  // Writes that overlap count as one measurement, because one pause of the server delays all of them.
  if (sent < measured.write_measured) return;
  measured.write_measured = sent + duration;
  measured.writes = {std::max(duration, Duration{1}), measured.writes[0], measured.writes[1]};
}

std::optional<Duration> Capacity::write_duration(std::uint32_t shard) const {
  const auto found = shards_.find(shard);
  if (found == shards_.end()) return std::nullopt;
  const auto [last, second, third] = found->second.writes;
  if (last == Duration{0}) return std::nullopt;
  // A slow measurement counts only when another one agrees with it.
  if (second == Duration{0}) return std::min(last, server::commit_interval);
  return std::clamp(third, std::min(last, second), std::max(last, second));
}

void Capacity::expire_write_duration(std::uint32_t shard, TimePoint now) {
  const Duration duration = write_duration(shard).value_or(Duration{0});
  if (duration <= server::slowest_prompt_answer) return;
  Shard& measured = shards_[shard];
  // Even a busy shard gives its next measurement only after the duration of a write.
  if (now - measured.write_measured > estimate_lifetime + duration) measured.writes = {};
}

// --- windows ---

Capacity::Shortage Capacity::shortage(const Demand& demand) {
  const Link& link = link_of(demand);
  if (demand.effect == Effect::write && link.writes >= write_slots_) return Shortage::node_slots;
  if (!limit_of(demand).window.fits(1)) return Shortage::shard_window;
  return link.window.fits(link.bytes_of(demand)) ? Shortage::none : Shortage::link_window;
}

Capacity::Usage Capacity::occupy(const Demand& demand, TimePoint now) {
  Limit& limit = limit_of(demand);
  Link& link = link_of(demand);
  expire_windows(limit, link, now);
  if (link.window.load() == 0) link.progress = now;
  link.acceptable = link.latency[index_of(demand.effect)].acceptable(demand.timeout);
  if (demand.effect == Effect::write) ++link.writes;
  const std::size_t bytes = link.bytes_of(demand);
  return {limit.window.add(1), link.window.add(bytes), bytes, link.epoch, now};
}

void Capacity::on_answer(const Demand& demand, const Usage& usage, std::size_t reply_bytes, TimePoint now) {
  const Duration latency = now - usage.started;
  const auto adapt = [&](Window& window, BaseLatency& base, std::size_t size, std::size_t load) {
    base.observe(latency, load == size && window.load() == size);
    window.adapt(size, load, gradient_of(base.acceptable(demand.timeout), latency));
  };
  Limit& limit = limit_of(demand);
  adapt(limit.window, limit.latency, 1, usage.shard_load);
  if (demand.effect == Effect::write)
    limit.start_fast(usage.shard_load, gradient_of(limit.latency.acceptable(demand.timeout), latency));
  Link& link = link_of(demand);
  adapt(link.window, link.latency[index_of(demand.effect)], usage.link_bytes, usage.link_load);
  if (demand.effect == Effect::read) link.value_size = (link.value_size * 7 + reply_bytes) / 8;
}

/// The window of the link stays, because the shard alone may have failed.
void Capacity::on_timeout(const Demand& demand, const Usage& usage) {
  Limit& limit = limit_of(demand);
  limit.window.adapt(1, usage.shard_load, 0);
  limit.was_slow = true;
}

/// The round trip of a write includes a commit, so doubling a small window takes long. Until a write is slow, the
/// window therefore goes straight to the load that the shard serves in time. A larger initial window would instead
/// overload a slow shard before its first answer.
void Capacity::Limit::start_fast(std::size_t load, double gradient) {
  constexpr double largest =
      server::highest_fast_start_rate * std::chrono::duration<double>{server::commit_interval}.count();
  constexpr double max_growth = 6;  // one quick answer at a light load says little about a heavy one
  was_slow = was_slow || gradient < 1;
  if (was_slow) return;
  const double served = static_cast<double>(load) * std::min(gradient, max_growth);
  window.raise_to(static_cast<std::size_t>(std::min(served, largest)));
}

void Capacity::release(const Demand& demand, const Usage& usage, TimePoint now) {
  Limit& limit = limit_of(demand);
  limit.window.remove(1);
  limit.progress = now;
  Link& link = link_of(demand);
  if (demand.effect == Effect::write) --link.writes;
  link.progress = now;
  if (usage.link_epoch == link.epoch) link.window.remove(usage.link_bytes);
}

/// A window that is in use corrects itself. One that has been idle measures its base latency anew.
void Capacity::expire_windows(Limit& limit, Link& link, TimePoint now) {
  if (limit.window.load() == 0 && now - limit.progress > estimate_lifetime) {
    limit.window.raise_to(initial_operations);
    limit.latency = {};
    limit.was_slow = false;
  }
  if (link.window.load() == 0 && now - link.progress > estimate_lifetime) {
    link.window.raise_to(initial_bytes);
    link.latency = {};
  }
}

Capacity::Limit& Capacity::limit_of(const Demand& demand) {
  return shards_[demand.lane.value_or(demand.shard)].limits[index_of(demand.effect)];
}

Capacity::Link& Capacity::link_of(const Demand& demand) {
  const std::size_t index = demand.node < 0 ? 0 : static_cast<std::size_t>(demand.node) + 1;
  if (index >= links_.size()) links_.resize(index + 1);
  return links_[index];
}

/// A write crosses the link twice, because it is read back.
std::size_t Capacity::Link::bytes_of(const Demand& demand) const {
  return framing_bytes + demand.bytes + (demand.effect == Effect::write ? demand.bytes : value_size);
}

bool Capacity::Link::is_overdue(TimePoint now) const {
  // The limit can be far below the size of one operation, and then says nothing about its duration.
  const double windows =
      std::max(static_cast<double>(window.load()) / std::max(window.limit(), double{initial_bytes}), 1.0);
  return window.load() > 0 && now - progress > 2 * windows * acceptable;
}

void Capacity::Link::clear() {
  window.remove(window.load());
  ++epoch;
}

}  // namespace norikv::core
