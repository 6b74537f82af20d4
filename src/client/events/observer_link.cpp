#include "client/events/observer_link.hpp"

#include <atomic>
#include <utility>
#include <variant>

namespace norikv::detail {

namespace {

std::uint64_t next_number() {
  static std::atomic<std::uint64_t> last{0};
  return ++last;
}

void call(Observer& observer, const OperationStart& start) { observer.on_operation_start(start); }
void call(Observer& observer, const AttemptStart& start) { observer.on_attempt_start(start); }
void call(Observer& observer, const AttemptEnd& end) { observer.on_attempt_end(end); }
void call(Observer& observer, const RetryPlan& retry) { observer.on_retry(retry); }
void call(Observer& observer, const OperationEnd& end) { observer.on_operation_end(end); }

}  // namespace

ObserverLink::ObserverLink(Observer* observer)
    : observer_(observer), client_(next_number()), state_(observer != nullptr ? State::before_start : State::closed) {}

void ObserverLink::on_start(std::function<std::optional<Stats>()> stats, TimePoint now) {
  state_ = State::open;
  ClientStart start;
  start.client = client_;
  start.at = now;
  start.stats = std::move(stats);
  observer_->on_client_start(start);
}

void ObserverLink::notify(core::Observation& observation) const {
  if (state_ == State::closed) return;  // for operations submitted after on_client_end
  std::visit(
      [this](auto& facts) {
        facts.client = client_;
        call(*observer_, facts);
      },
      observation);
}

void ObserverLink::on_turn(const loop::Turn& turn, std::size_t deliveries, TimePoint now) const {
  LoopTurn facts;
  facts.client = client_;
  facts.at = turn.began;
  facts.queue_lag = turn.queue_lag;
  facts.timer_lag = turn.timer_lag;
  facts.took = now - turn.began;
  facts.tasks = turn.tasks;
  facts.deliveries = deliveries;
  observer_->on_turn(facts);
}

void ObserverLink::on_end(Stats stats, TimePoint now) {
  state_ = State::closed;
  ClientEnd end;
  end.client = client_;
  end.at = now;
  end.stats = std::move(stats);
  observer_->on_client_end(end);
}

}  // namespace norikv::detail
