#pragma once

#include <array>
#include <initializer_list>
#include <memory>
#include <utility>

#include <node_api.h>

#include "status.hpp"

// Node-API wrappers for calls between JavaScript and C++.
namespace norikv::node {

/// The value of `unenforced` in every write: `checkTtl` in checks.ts has already refused a TTL without that option.
inline constexpr bool ttl_is_checked = true;

/// The arguments of a call; those that were not given are undefined.
class Arguments {
 public:
  Arguments(napi_env env, napi_callback_info info) {
    std::size_t count = values_.size();
    check(env, napi_get_cb_info(env, info, &count, values_.data(), &self_, &data_));
  }
  [[nodiscard]] napi_value operator[](std::size_t index) const { return values_.at(index); }
  [[nodiscard]] napi_value self() const noexcept { return self_; }
  [[nodiscard]] void* data() const noexcept { return data_; }

 private:
  std::array<napi_value, 8> values_{};
  napi_value self_ = nullptr;
  void* data_ = nullptr;
};

/// A pending promise, which must be settled exactly once. Until then its continuations are not garbage-collected.
class Promise {
 public:
  /// Sets `promise` to the value to return to JavaScript. If it stays null, this object must not be used.
  Promise(napi_env env, napi_value& promise) : env_(env) { check(env, napi_create_promise(env, &deferred_, &promise)); }
  void resolve(napi_value value) const { settle(napi_resolve_deferred, value); }
  void reject(napi_value error) const { settle(napi_reject_deferred, error); }

 private:
  /// Rejects if the conversion of the value has failed. Settling itself fails only if JavaScript can no longer run.
  void settle(decltype(&napi_resolve_deferred) function, napi_value value) const {
    napi_value error = take_exception(env_);
    static_cast<void>(error != nullptr ? napi_reject_deferred(env_, deferred_, error)
                                       : function(env_, deferred_, value));
  }

  napi_env env_;
  napi_deferred deferred_ = nullptr;
};

/// A strong reference to a JavaScript function.
class Function {
 public:
  Function(napi_env env, napi_value function) : env_(env) {
    check(env, napi_create_reference(env, function, 1, &reference_));
  }
  Function(Function&& other) noexcept : env_(other.env_), reference_(std::exchange(other.reference_, nullptr)) {}
  Function& operator=(Function&&) = delete;
  ~Function() {
    if (reference_ != nullptr) require(napi_delete_reference(env_, reference_), "can't delete a reference");
  }

  /// Calls the function. If it throws, raises `uncaughtException` and returns null.
  napi_value operator()(std::initializer_list<napi_value> arguments) const {
    napi_value function = nullptr, self = nullptr, result = nullptr;
    if (check(env_, napi_get_reference_value(env_, reference_, &function)) &&
        check(env_, napi_get_undefined(env_, &self)) &&
        check(env_, napi_call_function(env_, self, function, arguments.size(), arguments.begin(), &result)))
      return result;
    if (napi_value error = take_exception(env_)) static_cast<void>(napi_fatal_exception(env_, error));
    return nullptr;
  }

 private:
  napi_env env_;
  napi_ref reference_ = nullptr;
};

/// A JavaScript function that calls `body(env, arguments)`, and destroys it when it is collected.
template <class Body>
[[nodiscard]] napi_value make_function(napi_env env, Body body) {
  const auto call = [](napi_env in, napi_callback_info info) -> napi_value {
    const Arguments arguments{in, info};
    if (arguments.data() == nullptr) return nullptr;
    return (*static_cast<Body*>(arguments.data()))(in, arguments);
  };
  const auto on_collected = [](napi_env, void* data, void*) { delete static_cast<Body*>(data); };
  auto owned = std::make_unique<Body>(std::move(body));
  napi_value function = nullptr;
  if (!check(env, napi_create_function(env, nullptr, 0, call, owned.get(), &function)) ||
      !check(env, napi_add_finalizer(env, function, owned.get(), on_collected, nullptr, nullptr)))
    return nullptr;
  static_cast<void>(owned.release());  // the finalizer owns it
  return function;
}

}  // namespace norikv::node
