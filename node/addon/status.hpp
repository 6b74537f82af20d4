#pragma once

#include <string>

#include <node_api.h>

namespace norikv::node {

/// Whether a call of Node-API has succeeded. If not, a JavaScript exception is pending afterwards, unless JavaScript
/// can no longer run. The current method throws it, `Promise` rejects with it, and `Function` reports it as uncaught.
inline bool check(napi_env env, napi_status status) {
  if (status == napi_ok) return true;
  const std::string message = "norikv: a call of Node-API failed with status " + std::to_string(status);
  static_cast<void>(napi_throw_error(env, "ERR_NORIKV_ADDON", message.c_str()));  // an earlier exception stays
  return false;
}

/// Clears the pending exception and returns it; null if there is none.
[[nodiscard]] inline napi_value take_exception(napi_env env) {
  bool pending = false;
  napi_value error = nullptr;
  if (napi_is_exception_pending(env, &pending) != napi_ok || !pending) return nullptr;
  return napi_get_and_clear_last_exception(env, &error) == napi_ok ? error : nullptr;
}

/// For calls without which no callback could be delivered: ends the process, as Node does in such cases.
inline void require(napi_status status, const char* failure) {
  if (status != napi_ok) napi_fatal_error("norikv", NAPI_AUTO_LENGTH, failure, NAPI_AUTO_LENGTH);
}

}  // namespace norikv::node
