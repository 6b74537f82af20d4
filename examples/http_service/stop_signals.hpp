#pragma once

#include <csignal>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include <uv.h>

/// Calls a function at the first SIGINT or SIGTERM. A later signal ends the process at once. It does not keep the loop
/// alive, and must be closed before the loop is.
class StopSignals {
 public:
  StopSignals(uv_loop_t* loop, std::function<void()> stop) : stop_(std::move(stop)) {
    watch(loop, interrupt_, SIGINT);
    watch(loop, terminate_, SIGTERM);
  }
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

  /// Call it after `uv_run` has returned. The program is ending, so it ignores both signals from now on.
  void close() {
    for (uv_signal_t* const handle : {&interrupt_, &terminate_}) {
      const int number = handle->signum;
      uv_close(reinterpret_cast<uv_handle_t*>(handle), nullptr);
      static_cast<void>(std::signal(number, SIG_IGN));
    }
    uv_run(interrupt_.loop, UV_RUN_DEFAULT);
  }

 private:
  // npm and `timeout` pass one signal on twice, so a signal within this time of the first does not count.
  static constexpr std::uint64_t duplicate_ms = 500;

  void watch(uv_loop_t* loop, uv_signal_t& handle, int number) {
    uv_signal_init(loop, &handle);
    handle.data = this;
    uv_signal_start(&handle, on_signal, number);
    uv_unref(reinterpret_cast<uv_handle_t*>(&handle));
  }

  static void on_signal(uv_signal_t* handle, int number) {
    auto& self = *static_cast<StopSignals*>(handle->data);
    const std::uint64_t now = uv_now(handle->loop);
    if (!self.first_signal_) {
      self.first_signal_ = now;
      self.stop_();
    } else if (now - *self.first_signal_ > duplicate_ms) {
      uv_signal_stop(handle);
      static_cast<void>(std::raise(number));
    }
  }

  std::function<void()> stop_;
  std::optional<std::uint64_t> first_signal_;
  uv_signal_t interrupt_{};
  uv_signal_t terminate_{};
};
