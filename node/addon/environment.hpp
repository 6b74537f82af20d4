#pragma once

#include <functional>

#include <node_api.h>

#include <norikv/unique_function.hpp>

namespace norikv::node {

/// The tie between a Node thread and something that has handles on its loop: lets callbacks enter JavaScript, and makes
/// an exiting worker or program wait until `release`.
class Environment {
 public:
  /// `on_end` is called if the thread ends before `release`; it must lead to that call.
  Environment(napi_env env, UniqueFunction<void()> on_end);
  Environment(const Environment&) = delete;
  Environment& operator=(const Environment&) = delete;
  ~Environment() { release(); }

  /// False after `release`, and if the constructor has failed, which leaves a JavaScript exception.
  [[nodiscard]] bool held() const noexcept { return hook_ != nullptr; }
  /// Whether JavaScript does not run any more.
  [[nodiscard]] bool ends() const noexcept { return ends_; }
  [[nodiscard]] uv_loop_s* loop() const noexcept { return loop_; }

  /// Runs callbacks of the loop, and then the reactions of the promises that they have settled.
  void enter(const std::function<void()>& run) const;
  /// Not from within `enter`.
  void release();

 private:
  napi_env env_;
  UniqueFunction<void()> on_end_;
  uv_loop_s* loop_ = nullptr;
  napi_async_cleanup_hook_handle hook_ = nullptr;
  napi_async_context context_ = nullptr;
  bool ends_ = false;
};

/// Keeps `env` alive during the thread's clean-up until the finalizers that are already queued have run. Node frees
/// it and then uses it if such a finalizer holds the last reference, as after a garbage collection during the exit.
void outlive_finalizers(napi_env env);

}  // namespace norikv::node
