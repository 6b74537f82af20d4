#include "loop/thread_time.hpp"

#include <algorithm>

#include "loop/repeat_budget.hpp"

namespace norikv::loop {
namespace {

// Writes wait while turns are repeated. Without a limit they would wait for ever in a callback that runs a second loop.
constexpr Duration longest_counted = 4 * RepeatBudget::longest;

struct Totals {
  Duration own_work{0};
  Duration repeated{0};  // without the running repetition
  TimePoint repeating_since = TimePoint::max();
};

Totals& totals() noexcept {
  thread_local Totals of_thread;
  return of_thread;
}

}  // namespace

OwnWork::OwnWork(Clock clock) noexcept : clock_(clock), began_(clock()), host_time_(began_ - totals().own_work) {}

// An assignment counts nested work only once.
OwnWork::~OwnWork() { totals().own_work = clock_() - host_time_; }

void begin_repeated_turns(TimePoint now) noexcept {
  end_repeated_turns(now);  // those of an outer loop
  totals().repeating_since = now;
}

void end_repeated_turns(TimePoint now) noexcept {
  totals().repeated = time_in_repeated_turns(now);
  totals().repeating_since = TimePoint::max();
}

Duration time_in_repeated_turns(TimePoint now) noexcept {
  const Totals& time = totals();
  return time.repeated + std::min(now - std::min(time.repeating_since, now), longest_counted);
}

}  // namespace norikv::loop
