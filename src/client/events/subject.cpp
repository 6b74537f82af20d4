#include <norikv/subject.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/events/publisher.hpp"
#include "loop/event_loop.hpp"
#include "util/fork.hpp"

namespace norikv::detail {

/// Runs the subscriptions of a subject. Every input is posted to the loop, which keeps their order. The object owns
/// itself until its handles are closed, so a task that the loop has accepted may use `this`. [any thread]
class SubjectCore final : public SlotOwner, private loop::TurnHandler {
 public:
  /// Null if libuv can't add a handle to the loop.
  static std::shared_ptr<SubjectCore> create(uv_loop_s* loop) {
    auto core = std::make_shared<SubjectCore>();
    int error = 0;
    core->loop_ = loop::EventLoop::create(loop, *core, error);
    if (core->loop_ == nullptr) return nullptr;
    core->self_ = core;
    return core;
  }

  void add(const SlotOf<AnyEvent>& slot) {
    const bool is_posted = try_post([this, slot] {
      if (has_ended_) return slot->end();
      slot->join_scope();
      publisher_.add(slot);
    });
    if (!is_posted) slot->end();
  }
  void publish(std::shared_ptr<const void> event) {
    post([this, event = std::move(event)] { publisher_.publish(event.get()); });
  }
  void end() {
    post([this] {
      if (std::exchange(has_ended_, true)) return;
      publisher_.end();
      loop_->close([this] { const std::shared_ptr<SubjectCore> last = std::move(self_); });
    });
  }
  [[nodiscard]] bool owns(const uv_handle_s* handle) const noexcept { return loop_->owns(handle); }

  // SlotOwner
  void wake() override {
    post([] {});
  }
  [[nodiscard]] uv_loop_s* raw_loop() const noexcept override { return loop_->raw(); }
  void release_later(std::shared_ptr<Slot> slot) override {
    post([slot = std::move(slot)] { slot->release(); });
  }
  void end_later(std::shared_ptr<Slot> slot) override {
    if (!try_post([slot] { slot->end(); })) slot->end();
  }
  void on_scope_end(std::vector<Tied> tied) override {
    for (Tied& each : tied) post(std::move(each.discard));
  }

 private:
  /// False in a forked child, and once the handles are closed. Every slot has been released by then.
  [[nodiscard]] bool try_post(loop::Task task) { return !process_.forked() && loop_->post(task); }
  void post(loop::Task task) { static_cast<void>(try_post(std::move(task))); }

  void on_turn() override {
    if (!loop_->is_repeated_turn()) fire_timers();
    const std::optional<TimePoint> deadline = timers().next_deadline();
    loop_->set_timer(deadline);
    // libuv runs no timers on a loop that nothing keeps alive.
    loop_->hold(deadline.has_value());
  }
  void fire_timers() {
    const TimePoint now = std::chrono::steady_clock::now();
    while (loop::Task task = timers().take_due(now)) task();
  }

  const util::ProcessMark process_{};
  std::unique_ptr<loop::EventLoop> loop_;
  // the loop's thread
  std::shared_ptr<SubjectCore> self_;
  Publisher<AnyEvent> publisher_;
  bool has_ended_ = false;
};

AnySubject::AnySubject(uv_loop_s* loop) : core_(loop == nullptr ? nullptr : SubjectCore::create(loop)) {}

AnySubject& AnySubject::operator=(AnySubject&& other) noexcept {
  if (this != &other) {
    end();
    core_ = std::move(other.core_);
  }
  return *this;
}

void AnySubject::publish(std::shared_ptr<const void> event) {
  // A subscriber may destroy the subject, on the loop's thread, before the call that has posted the event returns.
  if (const std::shared_ptr<SubjectCore> core = core_) core->publish(std::move(event));
}

void AnySubject::end() noexcept {
  if (const std::shared_ptr<SubjectCore> core = core_) core->end();
}

bool AnySubject::owns(const uv_handle_s* handle) const noexcept { return core_ != nullptr && core_->owns(handle); }

Observable<AnyEvent> AnySubject::observable() const {
  return SlotOwner::observable<AnyEvent>(core_, [core = core_](const SlotOf<AnyEvent>& slot) { core->add(slot); });
}

}  // namespace norikv::detail
