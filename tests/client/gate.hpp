#pragma once

#include <coroutine>
#include <utility>

namespace norikv::test {

/// Suspends one coroutine until the test opens it. [one thread at a time]
class Gate {
 public:
  class Wait : public std::suspend_always {
   public:
    explicit Wait(Gate& gate) noexcept : gate_(&gate) {}
    Wait(Wait&& other) noexcept : gate_(other.gate_) {}
    Wait& operator=(Wait&&) = delete;
    ~Wait() {
      if (is_suspended_) gate_->waiting_ = {};
    }
    void await_suspend(std::coroutine_handle<> coroutine) noexcept {
      gate_->waiting_ = coroutine;
      is_suspended_ = true;
    }

   private:
    Gate* gate_;
    bool is_suspended_ = false;
  };

  [[nodiscard]] Wait wait() noexcept { return Wait{*this}; }
  /// False again once the coroutine has been resumed or destroyed.
  [[nodiscard]] bool is_awaited() const noexcept { return static_cast<bool>(waiting_); }
  void open() { std::exchange(waiting_, {}).resume(); }

 private:
  std::coroutine_handle<> waiting_;
};

}  // namespace norikv::test
