#include "environment.hpp"

#include <utility>

#include "status.hpp"
#include "values.hpp"

namespace norikv::node {

Environment::Environment(napi_env env, UniqueFunction<void()> on_end) : env_(env), on_end_(std::move(on_end)) {
  const auto hook = [](napi_async_cleanup_hook_handle, void* data) {
    auto* self = static_cast<Environment*>(data);
    self->ends_ = true;
    self->on_end_();
  };
  if (check(env, napi_get_uv_event_loop(env, &loop_)) &&
      check(env, napi_async_init(env, nullptr, to_js(env, "norikv"), &context_)))
    check(env, napi_add_async_cleanup_hook(env, hook, this, &hook_));
}

void Environment::enter(const std::function<void()>& run) const {
  napi_handle_scope handles = nullptr;
  napi_callback_scope callbacks = nullptr;
  require(napi_open_handle_scope(env_, &handles), "can't open a handle scope");
  if (!ends_) require(napi_open_callback_scope(env_, nullptr, context_, &callbacks), "can't open a callback scope");
  run();
  if (callbacks != nullptr) require(napi_close_callback_scope(env_, callbacks), "can't close a callback scope");
  require(napi_close_handle_scope(env_, handles), "can't close a handle scope");
}

void Environment::release() {
  if (context_ != nullptr && !ends_)
    require(napi_async_destroy(env_, std::exchange(context_, nullptr)), "can't destroy an async context");
  if (held()) require(napi_remove_async_cleanup_hook(std::exchange(hook_, nullptr)), "can't remove a cleanup hook");
}

void outlive_finalizers(napi_env env) {
  // An asynchronous hook holds a reference. Node drops it in a task, which runs after those of the finalizers.
  const auto hook = [](napi_async_cleanup_hook_handle self, void*) {
    require(napi_remove_async_cleanup_hook(self), "can't remove a cleanup hook");
  };
  check(env, napi_add_async_cleanup_hook(env, hook, nullptr, nullptr));
}

}  // namespace norikv::node
