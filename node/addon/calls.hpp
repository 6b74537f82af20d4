#pragma once

#include <array>
#include <initializer_list>
#include <utility>

#include <node_api.h>

// Node-API wrappers for calls between JavaScript and C++.
namespace norikv::node {

/// The arguments of a call; those that were not given are undefined.
class Arguments {
 public:
  Arguments(napi_env env, napi_callback_info info) {
    std::size_t count = values_.size();
    napi_get_cb_info(env, info, &count, values_.data(), &self_, &data_);
  }
  [[nodiscard]] napi_value operator[](std::size_t index) const { return values_.at(index); }
  [[nodiscard]] napi_value self() const noexcept { return self_; }
  [[nodiscard]] void* data() const noexcept { return data_; }

 private:
  std::array<napi_value, 7> values_{};
  napi_value self_ = nullptr;
  void* data_ = nullptr;
};

/// A pending promise, which must be settled exactly once. Until then its continuations are not garbage-collected.
class Promise {
 public:
  /// Sets `promise` to the value to return to JavaScript.
  Promise(napi_env env, napi_value& promise) : env_(env) { napi_create_promise(env, &deferred_, &promise); }
  void resolve(napi_value value) const { napi_resolve_deferred(env_, deferred_, value); }
  void reject(napi_value error) const { napi_reject_deferred(env_, deferred_, error); }

 private:
  napi_env env_;
  napi_deferred deferred_ = nullptr;
};

/// A strong reference to a JavaScript function.
class Function {
 public:
  Function(napi_env env, napi_value function) : env_(env) { napi_create_reference(env, function, 1, &reference_); }
  Function(Function&& other) noexcept : env_(other.env_), reference_(std::exchange(other.reference_, nullptr)) {}
  Function& operator=(Function&&) = delete;
  ~Function() {
    if (reference_ != nullptr) napi_delete_reference(env_, reference_);
  }

  /// Calls the function. If it throws, raises `uncaughtException` and returns null.
  napi_value operator()(std::initializer_list<napi_value> arguments) const {
    napi_value function = nullptr, self = nullptr, result = nullptr, error = nullptr;
    napi_get_reference_value(env_, reference_, &function);
    napi_get_undefined(env_, &self);
    if (napi_call_function(env_, self, function, arguments.size(), arguments.begin(), &result) == napi_ok)
      return result;
    if (napi_get_and_clear_last_exception(env_, &error) == napi_ok) napi_fatal_exception(env_, error);
    return nullptr;
  }

 private:
  napi_env env_;
  napi_ref reference_ = nullptr;
};

}  // namespace norikv::node
