#include "options.hpp"

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "calls.hpp"
#include "values.hpp"

namespace norikv::node {
namespace {

/// The callback with which JavaScript answers a token request: (token, lifetime in ms) or (undefined, reason).
napi_value on_token(napi_env env, napi_callback_info info) {
  const Arguments arguments{env, info};
  const auto& reply = *static_cast<const TokenReply*>(arguments.data());
  if (!is(env, arguments[0], napi_string)) return reply.fail(text(env, arguments[1])), nullptr;
  Token token{.text = text(env, arguments[0])};
  if (const auto lifetime = milliseconds(env, arguments[1]); lifetime && *lifetime != Duration::max())
    token.expires = std::chrono::steady_clock::now() + *lifetime;
  reply.succeed(std::move(token));
  return nullptr;
}

napi_value answer(napi_env env, TokenReply reply) {
  const auto on_collected = [](napi_env, void* data, void*) { delete static_cast<TokenReply*>(data); };
  auto owned = std::make_unique<TokenReply>(std::move(reply));
  napi_value function = nullptr;
  if (napi_create_function(env, "answer", NAPI_AUTO_LENGTH, on_token, owned.get(), &function) == napi_ok &&
      napi_add_finalizer(env, function, owned.get(), on_collected, nullptr, nullptr) == napi_ok)
    static_cast<void>(owned.release());  // the finalizer owns it
  return function;
}

TokenSource token_source(napi_env env, napi_value function) {
  return [env, source = std::make_shared<Function>(env, function)](TokenReason reason, TokenReply reply) {
    (*source)({to_js(env, to_string(reason)), answer(env, std::move(reply))});
  };
}

TlsOptions tls_options(napi_env env, napi_value given) {
  return {.ca = {.text = text(env, property(env, given, "ca"))},
          .certificate = {.text = text(env, property(env, given, "cert"))},
          .key = {.text = text(env, property(env, given, "key"))},
          .server_name = text(env, property(env, given, "serverName"))};
}

}  // namespace

ClientOptions client_options(napi_env env, napi_value given) {
  ClientOptions options{.nodes = texts(env, property(env, given, "nodes")), .writes = pipelined};
  options.connection.transport = TransportKind::h2;
  // src/gate.ts limits calls and bytes and queues the excess, so the client itself must not reject any.
  options.limits.bytes = std::size_t{1} << 40;
  if (const napi_value shards = property(env, given, "totalShards"); is(env, shards, napi_number))
    options.total_shards = static_cast<std::uint32_t>(number(env, shards));
  if (const napi_value size = property(env, given, "maxEntrySize"); is(env, size, napi_number))
    options.limits.entry_bytes = static_cast<std::size_t>(number(env, size));
  if (const auto timeout = milliseconds(env, property(env, given, "timeout"))) options.timeout = *timeout;
  if (const napi_value tls = property(env, given, "tls"); is(env, tls, napi_object))
    options.tls = tls_options(env, tls);
  if (const napi_value token = property(env, given, "token"); is(env, token, napi_function)) {
    options.tokens.source = token_source(env, token);
    options.tokens.allow_plaintext = truth(env, property(env, given, "allowPlaintextToken"));
  }
  return options;
}

IdempotencyKey idempotency_key(napi_env env, napi_value given) {
  if (truth(env, given)) return automatic;
  return text(env, given);
}

}  // namespace norikv::node
