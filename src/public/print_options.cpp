#include <norikv/options.hpp>

#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "util/address.hpp"
#include "util/given_text.hpp"
#include "util/text.hpp"

// The text of `ClientOptions`. A service logs it, so it never has a field that can hold a secret, even by mistake.
namespace norikv::detail {
namespace {

using util::to_text;

std::string_view set_or_none(bool is_set) { return is_set ? "set" : "none"; }

std::string backoff_text(const Backoff& backoff) {
  return fmt::format("{} to {}", to_text(backoff.base), to_text(backoff.cap));
}

constexpr const char* hidden = "(hidden)";

/// What is no address may be a URL with a password, or any part of one.
std::string nodes_text(const std::vector<std::string>& nodes) {
  std::string list;
  for (const std::string& node : nodes) {
    const bool is_address = util::parse_address(util::trimmed(node)).has_value();
    list.append(list.empty() ? "" : ", ").append(is_address ? util::one_line(node) : hidden);
  }
  return "[" + list + "]";
}

/// Not even the path is printed, because users put the content there by mistake.
std::string_view pem_text(const Pem& pem) {
  if (!pem.file.empty()) return "file";
  return pem.text.empty() ? "none" : "text";
}

std::string tls_text(const TlsOptions& tls) {
  const bool has_valid_name = tls.server_name.empty() || util::is_host(tls.server_name);
  return fmt::format("{{ca={}, certificate={}, key={}, server_name={}}}", pem_text(tls.ca), pem_text(tls.certificate),
                     pem_text(tls.key), has_valid_name ? util::in_quotes(tls.server_name) : hidden);
}

std::string tokens_text(const TokenOptions& tokens) {
  // An API key that was put in place of its header's name can be a valid name.
  const bool has_default_key = tokens.metadata_key == TokenOptions{}.metadata_key;
  return fmt::format("{{allow_plaintext={}, metadata_key={}, refresh_before={}, answer_timeout={}}}",
                     tokens.allow_plaintext, has_default_key ? util::in_quotes(tokens.metadata_key) : hidden,
                     to_text(tokens.refresh_before), to_text(tokens.answer_timeout));
}

std::string writes_text(const WriteOptions& writes) {
  return fmt::format(
      "{{in_flight_per_shard={}, spacing={}, queued_per_shard={}, lane_settle={}, automatic_idempotency_keys={}, "
      "confirm={}, repeatable={}, combine={}}}",
      writes.in_flight_per_shard, to_text(writes.spacing), writes.queued_per_shard, to_text(writes.lane_settle),
      writes.automatic_idempotency_keys, to_string(writes.confirm), writes.repeatable, writes.combine);
}

std::string retry_text(const RetryOptions& retry) {
  return fmt::format(
      "{{not_leader={}, unavailable={}, ambiguous={}, throttled={}, attempt_timeout={}, join_probe_after={}, "
      "hedge_after={}, max_hint_hops={}, moved_patience={}, budget={{burst={}, per_second={}}}, "
      "breaker={{failures={}, open={}}}}}",
      backoff_text(retry.not_leader), backoff_text(retry.unavailable), backoff_text(retry.ambiguous),
      backoff_text(retry.throttled), to_text(retry.attempt_timeout), to_text(retry.join_probe_after),
      to_text(retry.hedge_after), retry.max_hint_hops, to_text(retry.moved_patience), retry.budget.burst,
      retry.budget.per_second, retry.breaker.failures, backoff_text(retry.breaker.open));
}

std::string limits_text(const LimitOptions& limits) {
  return fmt::format(
      "{{operations={}, bytes={}, callbacks_per_turn={}, in_flight_per_node={}, queued_per_node={}, entry_bytes={}}}",
      limits.operations, limits.bytes, limits.callbacks_per_turn, limits.in_flight_per_node, limits.queued_per_node,
      limits.entry_bytes);
}

std::string connection_text(const ConnectionOptions& connection) {
  return fmt::format(
      "{{per_node={}, connect_timeout={}, reconnect={}, keepalive={}, keepalive_timeout={}, heartbeat={}, "
      "max_reply_size={}, use_http_proxy={}, watch_topology={}, silence={}, transport={}}}",
      connection.per_node, to_text(connection.connect_timeout), backoff_text(connection.reconnect),
      to_text(connection.keepalive), to_text(connection.keepalive_timeout), to_text(connection.heartbeat),
      connection.max_reply_size, connection.use_http_proxy, connection.watch_topology, to_text(connection.silence),
      to_string(connection.transport));
}

std::string hooks_text(const ClientOptions& options) {
  return fmt::format("around_callbacks={}, log={}, log_level={}, observer={}, trace_context={}, address_translator={}",
                     set_or_none(options.around_callbacks != nullptr), set_or_none(options.log != nullptr),
                     to_string(options.log_level), set_or_none(options.observer != nullptr),
                     set_or_none(options.trace_context != nullptr), set_or_none(options.address_translator != nullptr));
}

}  // namespace

std::string print_text(Print, const ClientOptions& options) {
  return fmt::format(
      "nodes={}, total_shards={}, pin_shards={}, key_prefix={}, timeout={}, fail_fast={}, tls={}, tokens={}, "
      "writes={}, retry={}, limits={}, connection={}, {}",
      nodes_text(options.nodes), options.total_shards ? std::to_string(*options.total_shards) : "none",
      options.pin_shards, util::in_quotes(options.key_prefix), to_text(options.timeout), options.fail_fast,
      options.tls ? tls_text(*options.tls) : "none", options.tokens.source ? tokens_text(options.tokens) : "none",
      writes_text(options.writes), retry_text(options.retry), limits_text(options.limits),
      connection_text(options.connection), hooks_text(options));
}

}  // namespace norikv::detail
