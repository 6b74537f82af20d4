#pragma once

#include <cstdint>

#include <norikv/options.hpp>

#include "core/counters.hpp"
#include "core/output.hpp"
#include "core/timer_queue.hpp"
#include "util/random.hpp"
#include "util/recycler.hpp"

namespace norikv::core {

/// The state that all parts of a session share.
struct Environment {
  Environment(const ClientOptions& what, std::uint64_t seed) : options(what), random(seed), out(&memory) {}

  util::Recycler memory;  ///< For per-operation allocations.
  const ClientOptions options;
  util::Random random;
  Counters counters;
  TimerQueue timers;
  Output out;
};

}  // namespace norikv::core
