#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <unordered_map>

#include <node_api.h>

#include <norikv/norikv.hpp>

#include "calls.hpp"
#include "environment.hpp"
#include "exit_wait.hpp"
#include "latency.hpp"
#include "values.hpp"

namespace norikv::node {

/// The native part of the JavaScript class `NativeClient`: a client on the event loop of its Node thread. src/native.ts
/// declares the methods; their callers in src/ check the argument types.
///
/// It is deleted once the JavaScript object has been collected and the client has closed. An exiting worker or program
/// waits for the close, because the client's handles are on its loop.
class NativeClient {
 public:
  /// Defines the JavaScript class and returns its constructor.
  [[nodiscard]] static napi_value define(napi_env env);

  NativeClient(const NativeClient&) = delete;
  NativeClient& operator=(const NativeClient&) = delete;

 private:
  explicit NativeClient(napi_env env)
      : env_(env), environment_(env, [this] { close({.grace = Duration::zero()}, Task{}); }) {}
  ~NativeClient() = default;

  [[nodiscard]] static napi_value construct(napi_env env, napi_callback_info info);
  template <napi_value (NativeClient::*Method)(const Arguments&)>
  [[nodiscard]] static napi_value call(napi_env env, napi_callback_info info);
  static void on_collected(napi_env env, void* self, void* hint);

  napi_value get(const Arguments& arguments);
  napi_value put(const Arguments& arguments);
  napi_value remove(const Arguments& arguments);
  napi_value update(const Arguments& arguments);
  napi_value put_many(const Arguments& arguments);
  napi_value remove_many(const Arguments& arguments);
  napi_value vectors(const Arguments& arguments);
  napi_value ready(const Arguments& arguments);
  napi_value outage(const Arguments& arguments);
  napi_value explain_refusal(const Arguments& arguments);
  napi_value cancel(const Arguments& arguments);
  napi_value cluster(const Arguments& arguments);
  napi_value total_shards(const Arguments& arguments);
  napi_value shard_of_key(const Arguments& arguments);
  napi_value stats(const Arguments& arguments);
  napi_value take_over_latency(const Arguments& arguments);
  napi_value record_latency(const Arguments& arguments);
  napi_value subscribe(const Arguments& arguments);
  napi_value watch_key(const Arguments& arguments);
  napi_value watch_many(const Arguments& arguments);
  napi_value member_list(const Arguments& arguments);
  napi_value availability(const Arguments& arguments);
  napi_value unsubscribe(const Arguments& arguments);
  napi_value hold(const Arguments& arguments);
  napi_value close(const Arguments& arguments);

  /// Calls `submit(callback)`, and returns a promise of `convert(env, T)`. Registers the operation for `cancel` under
  /// `call_id`; 0 = not cancellable.
  template <class T, class Convert, class Submit>
  [[nodiscard]] napi_value start(napi_value call_id, Convert convert, const Submit& submit);
  template <class Event>
  [[nodiscard]] Subscription forward(const Observable<Event>& events, const Arguments& arguments);
  template <class Event>
  napi_value forward_states(const Observable<Event>& states, const Arguments& arguments);

  void around_callbacks(const std::function<void()>& run);
  void close(CloseOptions options, Task callback);

  napi_env env_;
  Environment environment_;  ///< Released once the client has closed.
  bool closed_ = false;
  bool collected_ = false;
  std::optional<Client> client_;
  std::optional<ExitWait> exit_wait_;  ///< Until the client has closed.
  std::string key_prefix_;
  CallerLatency reads_;
  CallerLatency writes_;
  LatencyHistogram queue_time_;
  std::unordered_map<std::uint32_t, Operation> cancellable_;
  std::map<std::string, Subscription, std::less<>> subscriptions_;
};

template <class T, class Convert, class Submit>
napi_value NativeClient::start(napi_value call_id, Convert convert, const Submit& submit) {
  napi_value promise = nullptr;
  const Promise pending{env_, promise};
  if (promise == nullptr) return nullptr;
  const std::uint32_t id = whole(env_, call_id);
  const Operation operation = submit([this, pending, id, convert](const auto& result) {
    if (id != 0) cancellable_.erase(id);
    if (environment_.ends()) return;
    if constexpr (std::is_same_v<T, BulkResult>) {  // it lists its failures itself
      pending.resolve(convert(env_, result));
    } else if (result) {
      pending.resolve(convert(env_, *result));
    } else {
      pending.reject(to_js(env_, result.error()));
    }
  });
  if (id != 0) cancellable_.emplace(id, operation);
  return promise;
}

}  // namespace norikv::node
