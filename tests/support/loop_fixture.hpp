#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <uv.h>

#include "support/catch.hpp"
#include "support/patience.hpp"

namespace norikv::test {

/// A libuv loop for a test. Declare it before everything that uses it. Handles that remain after the test are printed
/// and fail the test.
class LoopFixture {
 public:
  LoopFixture() {
    uv_loop_init(loop_.get());
    uv_timer_init(loop_.get(), &ticker_);
  }
  LoopFixture(const LoopFixture&) = delete;
  LoopFixture& operator=(const LoopFixture&) = delete;

  ~LoopFixture() {
    if (!loop_) return;
    const auto left = close();
    for (const auto& handle : left) FAIL_CHECK("left on the loop: " << handle);
    if (!left.empty()) static_cast<void>(loop_.release());  // the remaining handles still point to it
  }

  [[nodiscard]] uv_loop_t* loop() noexcept { return loop_.get(); }

  /// Runs the loop until `condition` holds; returns false if `limit` expires first. Polls the condition every
  /// millisecond, even if the loop is idle, so it can also wait for another thread. A limit of seconds only guards
  /// against hangs, and is multiplied by `patience()`.
  [[nodiscard]] bool run_until(const std::function<bool()>& condition,
                               std::chrono::nanoseconds limit = std::chrono::seconds{10}) {
    using Limit = std::chrono::duration<double, std::nano>;
    if (limit >= std::chrono::seconds{5})
      limit = std::chrono::duration_cast<std::chrono::nanoseconds>(Limit{limit} * patience());
    const auto end = std::chrono::steady_clock::now() + limit;
    uv_timer_start(
        &ticker_, [](uv_timer_t*) {}, 1, 1);
    bool holds = condition();
    while (!holds) {
      uv_run(loop_.get(), UV_RUN_ONCE);
      holds = condition();
      // On a busy machine, a short limit can expire before the first turn, so the time is checked only after a turn.
      if (std::chrono::steady_clock::now() >= end) break;
    }
    uv_timer_stop(&ticker_);
    return holds;
  }

  /// Runs the loop for `time`, and for at least one turn. Use it only to test that something does not happen.
  void run_for(std::chrono::nanoseconds time) {
    static_cast<void>(run_until([] { return false; }, time));
  }

  /// Calls `uv_run` as an application does. Returns true if the loop became idle, false if `limit` expired first.
  [[nodiscard]] bool run_until_idle(std::chrono::milliseconds limit = std::chrono::seconds{10}) {
    uv_update_time(loop_.get());  // the loop's cached time may be older than the limit
    uv_timer_start(
        &ticker_, [](uv_timer_t* timer) { uv_stop(timer->loop); }, static_cast<std::uint64_t>(limit.count()), 0);
    uv_unref(reinterpret_cast<uv_handle_t*>(&ticker_));
    const bool idle = uv_run(loop_.get(), UV_RUN_DEFAULT) == 0;
    uv_ref(reinterpret_cast<uv_handle_t*>(&ticker_));
    uv_timer_stop(&ticker_);
    return idle;
  }

  /// Whether the next `uv_run` would return without doing anything.
  [[nodiscard]] bool idle() const noexcept { return uv_loop_alive(loop_.get()) == 0; }

  /// Closes every handle regardless of its owner, as a careless application does at exit.
  void close_every_handle(uv_close_cb closed = nullptr) {
    std::vector<uv_handle_t*> all;
    uv_walk(
        loop_.get(), [](uv_handle_t* handle, void* list) { static_cast<decltype(all)*>(list)->push_back(handle); },
        &all);
    for (uv_handle_t* handle : all) {
      if (handle != reinterpret_cast<uv_handle_t*>(&ticker_) && uv_is_closing(handle) == 0) uv_close(handle, closed);
    }
  }

  /// Closes the loop and returns an empty list. If handles remain, returns their descriptions and leaves the loop open.
  [[nodiscard]] std::vector<std::string> close() {
    auto* ticker = reinterpret_cast<uv_handle_t*>(&ticker_);
    uv_close(ticker, nullptr);
    uv_run(loop_.get(), UV_RUN_NOWAIT);
    if (uv_loop_close(loop_.get()) == 0) {
      loop_.reset();
      return {};
    }
    std::vector<std::string> left;
    uv_walk(
        loop_.get(),
        [](uv_handle_t* handle, void* list) {
          std::string text = uv_handle_type_name(handle->type);
          if (uv_is_active(handle) != 0) text += ", active";
          if (uv_has_ref(handle) != 0) text += ", referenced";
          if (uv_is_closing(handle) != 0) text += ", closing";
          static_cast<std::vector<std::string>*>(list)->push_back(std::move(text));
        },
        &left);
    uv_timer_init(loop_.get(), &ticker_);
    return left;
  }

 private:
  std::unique_ptr<uv_loop_t> loop_ = std::make_unique<uv_loop_t>();
  uv_timer_t ticker_{};
};

}  // namespace norikv::test
