#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "core/session.hpp"
#include "flow/flow.hpp"
#include "support/assertions.hpp"
#include "util/earlier.hpp"

namespace norikv::test {

/// Runs a session, and the flow in front of it if there is one, in virtual time. A turn has the order of
/// `ClientCore::on_turn`: inputs, timers, a bounded number of callbacks, and waiting work.
class Driver {
 public:
  using Input = std::function<void()>;

  /// The test's part, which stands for the transport and the users.
  class Host {
   public:
    /// Runs an input of the session. A host overrides it to check the session before and after each one.
    virtual void apply(const Input& input) { input(); }
    virtual void before_timers() {}
    /// The actions since the last call.
    virtual std::span<core::Action> take_actions() = 0;
    virtual void execute(core::Action& action) = 0;
    /// A host passes what it does not handle to `Driver::deliver`.
    virtual void deliver(core::Delivery& delivery) = 0;
    /// The time that was given to `time_out_at` has come.
    virtual void on_overdue(core::CallId) {}

   protected:
    ~Host() = default;
  };

  /// `flow` may be null. All arguments must outlive the driver.
  Driver(Host& host, const ClientOptions& options, core::Session& session, flow::Flow* flow, flow::Clock clock)
      : host_(host), options_(options), session_(session), flow_(flow), now_(std::move(clock)) {}

  /// The next turn runs the input.
  void post(Input input) { inbox_.push_back(std::move(input)); }

  /// Replies are read before timers fire, which `loop::CatchUp` ensures on a real loop.
  void turn() {
    in_turn_ = true;
    for (const Input& input : std::exchange(inbox_, {})) host_.apply(input);
    host_.apply([this] { fire_timers(); });
    execute_actions();
    deliver_some();
    if (flow_ != nullptr) flow_->run(now_());
    execute_actions();
    if (flow_ != nullptr && flow_->needs_stall_clock()) session_.start_stall_clock(now_());
    in_turn_ = false;
  }

  void execute_actions() {
    for (core::Action& action : host_.take_actions()) {
      if (auto* const call = std::get_if<core::Call>(&action))
        call->deadline = std::min(call->deadline + (now_() - call->decided), call->latest);
      host_.execute(action);
    }
  }

  /// Runs the callback of a delivery, and ignores events. Without a flow the host must release tickets and run update
  /// functions itself.
  void deliver(core::Delivery& delivery) {
    if (auto* const completion = std::get_if<core::Completion>(&delivery)) {
      if (flow_ != nullptr && completion->ticket) flow_->submitter().release(*completion->ticket);
      if (flow_ != nullptr) flow_->waiters().wake();
      core::invoke_callback(completion->callback, std::move(completion->outcome));
    } else if (auto* const decide = std::get_if<core::Decide>(&delivery)) {
      flow_->submitter().decide(*decide, {[](core::Decide& it) -> Result<Change> { return it.update(it.found); }, {}});
    } else if (auto* const ready = std::get_if<core::ReadyResult>(&delivery)) {
      ready->callback(std::move(ready->result));
    } else if (auto* const deferred = std::get_if<core::Deferred>(&delivery)) {
      deferred->task();
    }
  }

  /// Keeps the deadline of a call, as a transport does, until it passes or `forget_deadline` is called.
  void time_out_at(core::CallId id, TimePoint deadline) {
    deadline_of_[id] = deadline;
    deadlines_.emplace(deadline, id);
  }
  void forget_deadline(core::CallId id) {
    if (const auto found = deadline_of_.extract(id)) deadlines_.erase({found.mapped(), id});
  }

  [[nodiscard]] bool in_turn() const { return in_turn_; }
  [[nodiscard]] bool has_inputs() const { return !inbox_.empty(); }
  /// Whether a turn is needed at once.
  [[nodiscard]] bool is_due() const {
    return has_inputs() || (flow_ != nullptr ? flow_->is_due() : !session_.deliveries().empty());
  }
  [[nodiscard]] std::optional<TimePoint> next_deadline() const {
    const std::optional<TimePoint> next = flow_ != nullptr ? flow_->next_deadline() : session_.next_deadline();
    return deadlines_.empty() ? next : util::earlier(next, deadlines_.begin()->first);
  }

 private:
  void fire_timers() {
    const TimePoint time = now_();
    host_.before_timers();
    if (flow_ != nullptr)
      flow_->advance_to(time);
    else
      session_.advance_to(time);
    while (!deadlines_.empty() && deadlines_.begin()->first <= time) {
      const core::CallId id = deadlines_.begin()->second;
      forget_deadline(id);
      host_.on_overdue(id);
    }
  }

  void deliver_some() {
    auto& deliveries = session_.deliveries();
    for (std::size_t count = 0; count < options_.limits.callbacks_per_turn && !deliveries.empty(); ++count) {
      core::Delivery delivery = std::move(deliveries.front());
      deliveries.pop_front();
      host_.deliver(delivery);
    }
  }

  Host& host_;
  const ClientOptions& options_;
  core::Session& session_;
  flow::Flow* const flow_;
  const flow::Clock now_;
  std::deque<Input> inbox_;
  std::map<core::CallId, TimePoint> deadline_of_;
  std::set<std::pair<TimePoint, core::CallId>> deadlines_;
  bool in_turn_ = false;
};

}  // namespace norikv::test
