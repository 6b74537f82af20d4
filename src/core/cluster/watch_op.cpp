#include "core/cluster/watch_op.hpp"

#include "core/operations/backoff.hpp"

namespace norikv::core {

WatchOp::Step WatchOp::start(TimePoint now) {
  Step step = open_again(now);
  if (state_ != ConnectionState::connecting || !started_) step.new_state = ConnectionState::connecting;
  state_ = ConnectionState::connecting;
  started_ = true;
  return step;
}

WatchOp::Step WatchOp::open_again(TimePoint now) {
  last_heard_ = now;
  return {.open = true, .wake_at = now + silence_};
}

WatchOp::Step WatchOp::on_view(TimePoint now) {
  last_heard_ = now;
  failures_ = 0;
  silences_ = 0;
  Step step{.wake_at = now + silence_};
  if (state_ != ConnectionState::connected) step.new_state = ConnectionState::connected;
  state_ = ConnectionState::connected;
  return step;
}

WatchOp::Step WatchOp::on_end(TimePoint now, double fraction) {
  const Duration pause = backoff_delay(reconnect_, failures_, fraction);
  ++failures_;
  state_ = ConnectionState::backing_off;
  return {.wake_at = now + pause, .new_state = ConnectionState::backing_off, .retry_in = pause};
}

WatchOp::Step WatchOp::on_timer(TimePoint now, double fraction) {
  if (state_ == ConnectionState::backing_off) return start(now);
  if (now < last_heard_ + silence_) return {.wake_at = last_heard_ + silence_};
  if (state_ != ConnectionState::silent) {
    // Wait once more before replacing the stream: a blocked loop sees this timer before the pending views.
    state_ = ConnectionState::silent;
    return {.wake_at = now + backoff_delay(reconnect_, 0, fraction), .new_state = state_};
  }
  Step step = open_again(now);
  *step.wake_at += backoff_delay(reconnect_, ++silences_, fraction);
  return step;
}

}  // namespace norikv::core
