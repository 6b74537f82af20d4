#pragma once

#include <cstdint>

#include <norikv/options.hpp>

#include "core/counters.hpp"
#include "core/output.hpp"
#include "core/timer_queue.hpp"
#include "util/random.hpp"
#include "util/recycler.hpp"

namespace norikv::core {

/// What views say about the number of shards that the client works with. `suspect`: it may be about to prove wrong.
enum class ShardFit : std::uint8_t { plausible, suspect, wrong };

/// The state that all parts of a session share.
struct Environment {
  Environment(const ClientOptions& what, std::uint64_t seed) : options(what), random(seed), out(&memory) {}

  util::Recycler memory;  ///< For per-operation allocations.
  const ClientOptions options;
  util::Random random;
  Counters counters;
  TimerQueue timers;
  Output out;
  ShardFit shard_fit = ShardFit::plausible;  ///< Set by `Topology`.
};

}  // namespace norikv::core
