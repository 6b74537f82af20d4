#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>

#include <node_api.h>

#include <norikv/norikv.hpp>

#include "calls.hpp"

namespace norikv::node {

/// The native part of the JavaScript class `NativeClient`: a client on the event loop of its Node thread. src/native.ts
/// declares the methods; their only caller, src/client.ts, checks the argument types.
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
  explicit NativeClient(napi_env env) noexcept : env_(env) {}
  ~NativeClient() = default;

  [[nodiscard]] static napi_value construct(napi_env env, napi_callback_info info);
  template <napi_value (NativeClient::*Method)(const Arguments&)>
  [[nodiscard]] static napi_value call(napi_env env, napi_callback_info info);
  static void on_environment_end(napi_async_cleanup_hook_handle hook, void* self);
  static void on_collected(napi_env env, void* self, void* hint);

  napi_value get(const Arguments& arguments);
  napi_value put(const Arguments& arguments);
  napi_value remove(const Arguments& arguments);
  napi_value update(const Arguments& arguments);
  napi_value ready(const Arguments& arguments);
  napi_value cancel(const Arguments& arguments);
  napi_value cluster(const Arguments& arguments);
  napi_value stats(const Arguments& arguments);
  napi_value subscribe(const Arguments& arguments);
  napi_value unsubscribe(const Arguments& arguments);
  napi_value hold(const Arguments& arguments);
  napi_value close(const Arguments& arguments);

  /// Creates `promise`, and returns a callback that resolves it with the converted result or rejects it.
  template <class Convert>
  [[nodiscard]] auto settle(napi_value call, napi_value& promise, Convert convert);
  /// Registers the operation for `cancel` under the call's id; 0 = not cancellable.
  void keep(napi_value call, const Operation& operation);
  template <class Event>
  [[nodiscard]] Subscription forward(const Observable<Event>& events, napi_value listener);

  void around_callbacks(const std::function<void()>& run);
  void close(Task callback);
  void release();

  napi_env env_;
  napi_async_cleanup_hook_handle hook_ = nullptr;  ///< Null once the client has closed and `release` has run.
  napi_async_context context_ = nullptr;
  bool closed_ = false;
  bool collected_ = false;
  bool environment_ends_ = false;  ///< JavaScript does not run any more.
  std::optional<Client> client_;
  std::unordered_map<std::uint32_t, Operation> cancellable_;
  std::map<std::string, Subscription, std::less<>> subscriptions_;
};

}  // namespace norikv::node
