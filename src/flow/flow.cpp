#include "flow/flow.hpp"

#include <utility>

#include "flow/errors.hpp"
#include "util/earlier.hpp"

namespace norikv::flow {

Flow::Flow(const ClientOptions& options, core::Session& session, Admission& admission, Clock clock,
           core::Session::TrafficSource traffic_of)
    : session_(session),
      clock_(std::move(clock)),
      traffic_of_(std::move(traffic_of)),
      submitter_(options.writes, session, admission, clock_),
      waiters_(options.limits, session, admission, clock_),
      scheduler_(options, session, admission, waiters_),
      bulks_(session, admission, scheduler_, submitter_, clock_) {}

void Flow::cancel(std::uint64_t id, TimePoint now) {
  if (!bulks_.try_cancel(id, now)) submitter_.cancel(core::OpId{id}, now);
}

void Flow::close(Duration grace, TimePoint now) {
  waiters_.close(was_closed());
  session_.close(grace, now);
  bulks_.close(now + grace, now);
}

std::size_t Flow::run(TimePoint now) {
  if (std::exchange(total_shards_, session_.total_shards()) != session_.total_shards()) {
    bulks_.on_new_shard_count(now);
    submitter_.combiner().on_new_shard_count(now);
  }
  submitter_.combiner().run(now);
  const std::optional<TimePoint> former_cutoff = std::exchange(fail_fast_cutoff_, session_.fail_fast_cutoff(now));
  if (fail_fast_cutoff_ > former_cutoff) submitter_.combiner().fail_waiting_fast(now);
  if (fail_fast_cutoff_) bulks_.fail_reads_fast(*fail_fast_cutoff_, now);
  const std::size_t started = scheduler_.start_jobs(now);
  waiters_.wake();
  bulks_.run();
  return started;
}

void Flow::advance_to(TimePoint now) {
  // The stall clock comes first, because the timeouts below depend on it.
  const bool checks = session_.stall_clock().next_check().value_or(TimePoint::max()) <= now;
  if (checks) session_.check_stalls(traffic_of_, now);
  if (needs_stall_clock()) session_.start_stall_clock(now);
  session_.advance_to(now);
  submitter_.combiner().advance_to(now);
  bulks_.advance_to(now);
  waiters_.advance_to(now);
  if (checks) scheduler_.check(now);
}

std::optional<TimePoint> Flow::next_deadline() const {
  std::optional<TimePoint> next = util::earlier(session_.next_deadline(), session_.stall_clock().next_check());
  for (const auto& other : {submitter_.combiner().next_deadline(), bulks_.next_deadline(), waiters_.next_deadline()})
    next = util::earlier(next, other);
  return next;
}

}  // namespace norikv::flow
