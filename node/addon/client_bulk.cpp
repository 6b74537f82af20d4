#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "client.hpp"
#include "values.hpp"

// `putMany` and `removeMany`; their other half is src/bulk.ts.
namespace norikv::node {
namespace {

/// Converts an array of keys and values in turn.
template <class T>
std::vector<T> batch(napi_env env, napi_value array) {
  std::vector<std::string> given = texts(env, array);
  std::vector<T> entries;
  entries.reserve(given.size() / 2);
  for (std::size_t at = 0; at + 1 < given.size(); at += 2) {
    if constexpr (std::is_same_v<T, KeyValue>) {
      entries.emplace_back(std::move(given[at]), std::move(given[at + 1]));
    } else {
      entries.push_back(std::move(given[at]));
    }
  }
  return entries;
}

template <class T>
Source<T> bulk_source(napi_env env, napi_value function) {
  return [env, ask = Function{env, function}](Supply<T> supply) {
    ask({make_function(env, [env, answer = std::move(supply)](napi_env, const Arguments& arguments) mutable {
      std::exchange(answer, {})(batch<T>(env, arguments[0]));
      return nullptr;
    })});
  };
}

BulkOptions bulk_options(napi_env env, napi_value given) {
  BulkOptions options{.timeout = milliseconds(env, property(env, given, "timeout")),
                      .ttl = milliseconds(env, property(env, given, "ttl")),
                      .repeatable = flag(env, property(env, given, "repeatable")),
                      .unenforced = ttl_is_checked};
  if (const napi_value most = property(env, given, "maxFailures"); is(env, most, napi_number))
    options.max_failures = static_cast<std::size_t>(number(env, most));
  if (const napi_value progress = property(env, given, "progress"); is(env, progress, napi_function)) {
    options.progress = [env, report = std::make_shared<Function>(env, progress)](const BulkProgress& numbers) {
      (*report)({Object{env}.set("succeeded", numbers.succeeded).set("failed", numbers.failed).value()});
    };
  }
  return options;
}

/// Converts the result of a bulk call.
struct BulkConversion {
  napi_value operator()(napi_env env, const BulkResult& result) const {
    const auto named = [env](const auto& it) {
      return Object{env}.set("index", it.index).set("key", buffer(env, it.key));
    };
    const auto failure = [&](const auto& it) { return named(it).set("error", to_js(env, it.error)).value(); };
    return Object{env}
        .set("succeeded", result.succeeded)
        .set("failed", list(env, result.failed, failure))
        .set("notTried", list(env, result.not_tried, [&](const auto& it) { return named(it).value(); }))
        .set("taken", result.taken)
        .set("stopped", result.stopped ? to_js(env, *result.stopped) : null(env))
        .value();
  }
};

}  // namespace

napi_value NativeClient::put_many(const Arguments& arguments) {
  return start<BulkResult>(arguments[2], BulkConversion{}, [&](auto done) {
    return client_->put_many(bulk_source<KeyValue>(env_, arguments[0]), bulk_options(env_, arguments[1]), done);
  });
}

napi_value NativeClient::remove_many(const Arguments& arguments) {
  return start<BulkResult>(arguments[2], BulkConversion{}, [&](auto done) {
    return client_->remove_many(bulk_source<std::string>(env_, arguments[0]), bulk_options(env_, arguments[1]), done);
  });
}

}  // namespace norikv::node
