#include "options.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include <norikv/url.hpp>

#include <uv.h>

#include "calls.hpp"
#include "values.hpp"

namespace norikv::node {
namespace {

/// The callback with which JavaScript answers a token request: (token, lifetime in ms) or (undefined, reason).
napi_value token_answer(napi_env env, TokenReply given) {
  return make_function(env, [env, reply = std::move(given)](napi_env, const Arguments& arguments) {
    if (!is(env, arguments[0], napi_string)) {
      reply.fail(text(env, arguments[1]));
      return nullptr;
    }
    Token token{.text = text(env, arguments[0])};
    if (const auto lifetime = milliseconds(env, arguments[1]); lifetime && *lifetime != Duration::max())
      token.expires = std::chrono::steady_clock::now() + *lifetime;
    reply.succeed(std::move(token));
    return nullptr;
  });
}

TokenSource token_source(napi_env env, napi_value function) {
  return [env, source = std::make_shared<Function>(env, function)](TokenReason reason, TokenReply reply) {
    (*source)({to_js(env, to_string(reason)), token_answer(env, std::move(reply))});
  };
}

// Each `assign` leaves the default if nothing is given.
void assign(napi_env env, napi_value given, Duration& time) { time = milliseconds(env, given).value_or(time); }

void assign(napi_env env, napi_value given, std::uint32_t& count) {
  if (is(env, given, napi_number)) count = whole(env, given);
}

void assign(napi_env env, napi_value given, bool& setting) { setting = flag(env, given).value_or(setting); }

void assign(napi_env env, napi_value given, std::string& bytes) {
  if (given == nullptr) return;
  if (const Bytes value{env, given}; value.valid()) bytes = value.view();
}

void assign(napi_env env, napi_value given, Pem& pem) {
  if (is(env, given, napi_string)) pem = {.text = text(env, given)};
}

void assign(napi_env env, napi_value given, TlsOptions& tls) {
  assign(env, property(env, given, "ca"), tls.ca);
  assign(env, property(env, given, "cert"), tls.certificate);
  assign(env, property(env, given, "key"), tls.key);
  assign(env, property(env, given, "serverName"), tls.server_name);
}

void assign(napi_env env, napi_value given, Backoff& backoff) {
  const auto base = milliseconds(env, property(env, given, "base"));
  const auto cap = milliseconds(env, property(env, given, "cap"));
  // A default must not contradict the value that is given.
  backoff.base = base.value_or(std::min(backoff.base, cap.value_or(backoff.cap)));
  backoff.cap = cap.value_or(std::max(backoff.cap, backoff.base));
}

void assign(napi_env env, napi_value given, RetryOptions& retry) {
  assign(env, property(env, given, "notLeader"), retry.not_leader);
  assign(env, property(env, given, "unavailable"), retry.unavailable);
  assign(env, property(env, given, "ambiguous"), retry.ambiguous);
  assign(env, property(env, given, "throttled"), retry.throttled);
  assign(env, property(env, given, "attemptTimeout"), retry.attempt_timeout);
  assign(env, property(env, given, "hedgeAfter"), retry.hedge_after);
  const napi_value budget = property(env, given, "budget"), breaker = property(env, given, "breaker");
  assign(env, property(env, budget, "burst"), retry.budget.burst);
  assign(env, property(env, budget, "perSecond"), retry.budget.per_second);
  assign(env, property(env, breaker, "failures"), retry.breaker.failures);
  assign(env, property(env, breaker, "open"), retry.breaker.open);
}

Result<ClientOptions> invalid_options(std::string message) {
  Error error;
  error.code = ErrorCode::invalid_argument;
  error.message = std::move(message);
  return tl::make_unexpected(std::move(error));
}

/// The options before any but the URL or the nodes are applied.
Result<ClientOptions> base_options(napi_env env, napi_value given) {
  const napi_value url = property(env, given, "url");
  if (!is(env, url, napi_string)) return ClientOptions{.nodes = texts(env, property(env, given, "nodes"))};
  Result<ClientOptions> options = options_from_url(text(env, url));
  if (options && options->connection.transport == TransportKind::grpc)
    return invalid_options("URL parameter transport: the package for Node has only h2");
  if (options && options->tls && is(env, property(env, given, "tls"), napi_boolean))
    return invalid_options("tls is false, but the URL begins with norikvs://");
  return options;
}

void assign_shards(napi_env env, napi_value given, ClientOptions& options) {
  if (const napi_value total = property(env, given, "totalShards"); is(env, total, napi_number))
    assign(env, total, options.total_shards.emplace());
  assign(env, property(env, given, "pinShards"), options.pin_shards);
}

/// A variable of the process's environment, or undefined. A worker's `process.env` may differ from that environment.
napi_value process_variable(napi_env env, const Arguments& arguments) {
  const std::string name = text(env, arguments[0]);
  std::string value;
  std::size_t size = 1;
  int error = UV_ENOBUFS;
  while (error == UV_ENOBUFS) {
    value.resize(size);
    error = uv_os_getenv(name.c_str(), value.data(), &size);
  }
  return error == 0 ? to_js(env, std::string_view{value.data(), size}) : nullptr;
}

void assign_security(napi_env env, napi_value given, ClientOptions& options) {
  const napi_value tls = property(env, given, "tls");
  if (is(env, tls, napi_object)) assign(env, tls, options.tls ? *options.tls : options.tls.emplace());
  if (options.tls && options.tls->ca.file.empty() && !is(env, property(env, tls, "ca"), napi_string)) {
    const Function default_authorities{env, property(env, given, "defaultAuthorities")};
    assign(env, default_authorities({make_function(env, &process_variable)}), options.tls->ca);
  }
  if (const napi_value token = property(env, given, "token"); is(env, token, napi_function))
    options.tokens.source = token_source(env, token);
  assign(env, property(env, given, "allowPlaintextToken"), options.tokens.allow_plaintext);
}

}  // namespace

Result<ClientOptions> client_options(napi_env env, napi_value given) {
  Result<ClientOptions> result = base_options(env, given);
  if (!result) return result;
  ClientOptions& options = *result;
  options.connection.transport = TransportKind::h2;
  // src/calls.ts limits calls and bytes and queues the excess, so the client itself must not reject any. It lets 12,288
  // calls through at most, and bulk writes take up to a quarter of the limit.
  options.limits.operations = options.limits.queued_per_node = 16'384;
  options.limits.bytes = std::size_t{1} << 40;
  options.writes.queued_per_shard = WriteOptions{}.queued_per_shard;
  assign(env, property(env, given, "repeatable"), options.writes.repeatable);
  assign(env, property(env, given, "combineWrites"), options.writes.combine);
  assign(env, property(env, given, "failFast"), options.fail_fast);
  assign(env, property(env, given, "keyPrefix"), options.key_prefix);
  assign(env, property(env, given, "timeout"), options.timeout);
  assign(env, property(env, given, "retry"), options.retry);
  if (const napi_value size = property(env, given, "maxEntrySize"); is(env, size, napi_number))
    options.limits.entry_bytes = static_cast<std::size_t>(number(env, size));
  assign_shards(env, given, options);
  assign_security(env, given, options);
  return result;
}

IdempotencyKey idempotency_key(napi_env env, napi_value given) {
  if (truth(env, given)) return automatic;
  return text(env, given);
}

Consistency consistency(napi_env env, napi_value given) {
  return enumerator(env, given,
                    {Consistency::lease, Consistency::linearizable, Consistency::stale, Consistency::bounded});
}

}  // namespace norikv::node
