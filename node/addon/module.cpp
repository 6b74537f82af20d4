#include <memory>
#include <utility>

#include <node_api.h>

#include "client.hpp"
#include "exit_wait.hpp"
#include "options.hpp"
#include "values.hpp"

// The exports of the add-on: `Addon` in src/native.ts.
namespace norikv::node {
namespace {

napi_value without_context(napi_env env, const Arguments& arguments) {
  napi_value result = nullptr;
  check(env, napi_make_callback(env, nullptr, Object{env}.value(), arguments[0], 0, nullptr, &result));
  return result;
}

/// Owned by `around_callbacks`, which the library destroys after it has closed the handles of the search.
struct ShardSearch {
  explicit ShardSearch(napi_env env) : environment(env, [this] { scope.end(); }) {}
  Scope scope;
  Environment environment;
};

napi_value find_total_shards(napi_env env, const Arguments& arguments) {
  const auto search = std::make_shared<ShardSearch>(env);
  if (!search->environment.held()) return nullptr;
  Result<ClientOptions> options = client_options(env, arguments[0]);
  if (!options) return throw_error(env, options.error());
  options->around_callbacks = [search](const std::function<void()>& run) { search->environment.enter(run); };
  ConnectOptions how{.scope = search->scope};
  how.timeout = milliseconds(env, arguments[1]).value_or(how.timeout);
  auto finish = [env, resolve = Function{env, arguments[2]},
                 reject = Function{env, arguments[3]}](Result<std::uint32_t> count) {
    if (count) {
      resolve({to_js(env, *count)});
    } else {
      reject({to_js(env, count.error())});
    }
  };
  Client::find_total_shards(search->environment.loop(), std::move(*options), how, std::move(finish));
  return make_function(env, [weak = std::weak_ptr{search}](napi_env, const Arguments&) {
    if (const auto running = weak.lock()) running->scope.end();
    return nullptr;
  });
}

napi_value await_openings(napi_env env, const Arguments& arguments) {
  const Function on_slow{env, arguments[0]};
  ExitWait::wait_for_all([&on_slow] { on_slow({}); });
  return nullptr;
}

napi_value module_exports(napi_env env) {
  return Object{env}
      .set("NativeClient", NativeClient::define(env))
      .set("awaitOpenings", make_function(env, &await_openings))
      .set("findTotalShards", make_function(env, &find_total_shards))
      .set("withoutContext", make_function(env, &without_context))
      .value();
}

}  // namespace
}  // namespace norikv::node

// Defines the two exported symbols that Node looks up (addon.map).
NAPI_MODULE_INIT() {
  static_cast<void>(exports);  // the result replaces it
  norikv::node::outlive_finalizers(env);
  return norikv::node::module_exports(env);
}
