#pragma once

#include <node_api.h>

#include <norikv/error.hpp>
#include <norikv/options.hpp>

#include "values.hpp"

namespace norikv::node {

/// Converts a `NativeOptions` object (src/native.ts). Its other fields override what its URL says.
[[nodiscard]] Result<ClientOptions> client_options(napi_env env, napi_value given);

/// Converts `true` (an automatic key), a string (the user's key) or undefined (no key).
[[nodiscard]] IdempotencyKey idempotency_key(napi_env env, napi_value given);

/// The consistency level with this name, or the default.
[[nodiscard]] Consistency consistency(napi_env env, napi_value given);

}  // namespace norikv::node
