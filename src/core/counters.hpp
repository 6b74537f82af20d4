#pragma once

#include "util/counter.hpp"
#include "util/histogram.hpp"

namespace norikv::core {

/// The session's counters; see the fields of the same names in `Stats`. Written by the loop's thread, read by any.
struct Counters {
  struct {
    util::Counter submitted, succeeded, failed, overloaded, cancelled, deadline_exceeded, maybe_applied;
    util::Histogram reads, writes;
  } operations;
  struct {
    util::Counter attempts, retries, not_leader, probes, hints_followed, joined_probes, hedges, budget_waits,
        breaker_opens, moved_attempts;
  } requests;
  struct {
    util::Counter leader_changes, views, stream_reconnects, shard_count_mismatches;
  } cluster;
  struct {
    util::Counter write_collisions, lanes_settling, confirmations, lost_writes_repeated, replaced_writes_repeated,
        replaced_writes_given_up, overwrites_detected, overwrites_repaired;
  } writes;
};

}  // namespace norikv::core
