#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <norikv/detail/standard.hpp>

// The library's messages name options as C++ spells them. This table has their names for all other users. It is in a
// header because the command and the add-on for Node use it too, and link only to the public API.
namespace norikv::detail {

/// How a user configures the client.
enum class FrontEnd : std::uint8_t {
  url,      ///< A C++ program that has called `Client::from_url`.
  command,  ///< The command `norikv`.
  node,     ///< The package for Node.
};

/// A cell has the name under which its front end sets the option, or plain words if it has no such option. An empty
/// cell keeps the C++ name: the front end uses that name, or gets no message with it.
struct OptionName {
  std::string_view cpp;
  std::string_view url{};
  std::string_view command{};
  std::string_view node{};
  std::string_view parameter{};  ///< The URL parameter that the cell `url` refers to.
};

// clang-format off
inline constexpr OptionName option_names[] = {
    // Options of the client that a message can name although the user has not set them.
    {"ClientOptions::total_shards", "the URL parameter shards", "--shards", "totalShards", "shards"},
    {"Client::connect", "a URL without shards", "--shards auto", "Client.connect", "shards"},
    {"ClientOptions::tls", "the scheme norikvs://", "--tls", "tls"},
    {"TlsOptions", "the TLS parameters", "the --tls options", "tls"},
    {"TlsOptions::ca", "the URL parameter tls_ca", "--tls-ca", "tls.ca", "tls_ca"},
    {"TlsOptions::certificate", "the URL parameter tls_cert", "--tls-cert", "tls.cert", "tls_cert"},
    {"TlsOptions::key", "the URL parameter tls_key", "--tls-key", "tls.key", "tls_key"},
    {"TlsOptions::server_name", "the URL parameter tls_server_name", "--tls-server-name", "tls.serverName",
     "tls_server_name"},
    {"Token::text", "the token", "the token", "the token"},
    {"WriteOptions::combine", "writes=combined in the URL", "writes=combined in the URL", "combineWrites", "writes"},
    {"norikv::pipelined", "writes=pipelined in the URL", "writes=pipelined in the URL", "writes=pipelined in the URL"},
    {"WriteOptions::confirm", "the URL parameter confirm", "the URL parameter confirm", "the URL parameter confirm"},
    {"WriteOptions::queued_per_shard", "the limit per shard", "the limit per shard", "the limit per shard"},
    {"LimitOptions", "the client's limits", "the client's limits", "the client's limits"},
    {"LimitOptions::bytes", "the client's byte limit", "the client's byte limit", "the client's byte limit"},
    {"LimitOptions::queued_per_node", "the limit per node", "the limit per node", "the limit per node"},
    {"LimitOptions::entry_bytes", "limits.entry_bytes in the result of options_from_url",
     "the limit without --allow-large", "maxEntrySize"},
    {"ConnectionOptions::transport", "the URL parameter transport", "--transport", "the transport", "transport"},
    {"TransportKind::h2", "h2", "h2", "h2"},
    {"ConnectionOptions::connect_timeout", "the connect timeout", "the connect timeout", "the connect timeout"},
    {"ConnectionOptions::keepalive_timeout", "its timeout", "its timeout", "its timeout"},
    {"ConnectionOptions::max_reply_size", "the client accepts", "the client accepts", "the client accepts"},

    // Options of the client that a message names only if their value is invalid.
    {"ClientOptions::nodes", {}, "--nodes", "nodes"},
    {"ClientOptions::timeout", "the URL parameter timeout", "--timeout", "timeout", "timeout"},
    {"ClientOptions::key_prefix", "the URL parameter key_prefix", "the URL parameter key_prefix", "keyPrefix",
     "key_prefix"},
    {"TokenOptions::source", "the URL parameter token_file", "a token", "token", "token_file"},
    {"TokenOptions::allow_plaintext", "token_in_plaintext=true", "--token-in-plaintext", "allowPlaintextToken"},
    {"RetryOptions::not_leader", {}, {}, "retry.notLeader"},
    {"RetryOptions::unavailable", {}, {}, "retry.unavailable"},
    {"RetryOptions::ambiguous", {}, {}, "retry.ambiguous"},
    {"RetryOptions::throttled", {}, {}, "retry.throttled"},
    {"RetryOptions::attempt_timeout", {}, {}, "retry.attemptTimeout"},
    {"RetryOptions::hedge_after", {}, {}, "retry.hedgeAfter"},
    {"RetryBudget::burst", {}, {}, "retry.budget.burst"},
    {"BreakerOptions::open", {}, {}, "retry.breaker.open"},
    {"RetryOptions::join_probe_after"}, {"RetryOptions::moved_patience"},
    {"WriteOptions::spacing"}, {"WriteOptions::lane_settle"},
    {"LimitOptions::operations"}, {"LimitOptions::in_flight_per_node"}, {"LimitOptions::callbacks_per_turn"},
    {"ConnectionOptions::per_node"}, {"ConnectionOptions::reconnect"}, {"ConnectionOptions::keepalive"},
    {"ConnectionOptions::heartbeat"}, {"ConnectionOptions::silence"}, {"ConnectionOptions::watch_topology"},
    {"TokenOptions::refresh_before"}, {"TokenOptions::answer_timeout"}, {"TokenOptions::metadata_key"},
    {"TokenOptions::prefix"},

    // Calls and their options. A C++ program names them as always, also if its client is from a URL.
    {"put_many takes", {}, "`norikv import` takes", "putMany takes"},  // the name alone could be that of a host
    {"`repeatable`", {}, "--repeatable", "`repeatable`"},
    {"PutOptions::repeatable", {}, "--repeatable", "repeatable"},
    {"RemoveOptions::repeatable", {}, "--repeatable", "repeatable"},
    {"PutOptions::idempotency_key", {}, "--idempotency-key", "idempotencyKey"},
    {"RemoveOptions::idempotency_key", {}, "--idempotency-key", "idempotencyKey"},
    {"UpdateOptions::idempotency_key", {}, {}, "idempotencyKey"},
    {"VectorWriteOptions::idempotency_key", {}, {}, "idempotencyKey"},
    {"PutOptions::ttl", {}, "--ttl", "ttl"},
    {"BulkOptions::ttl", {}, "--ttl", "ttl"},
    {"Change::ttl", {}, {}, "ttl"},
    {"BulkOptions::max_failures", {}, "its limit of failures", "its limit of failures"},
    {"ConnectOptions::timeout", {}, "--timeout", "timeout"},
    {"WatchOptions::interval", {}, "--interval", "interval"},
    {"VectorIndex::distance", {}, {}, "distance"},
    {"VectorIndex::type", {}, {}, "type"},
    {"PutOptions::precondition"}, {"RemoveOptions::precondition"}, {"RemoveOptions::unenforced"},
    {"norikv::at"}, {"norikv::absent"}, {"UpdateOptions::max_rounds"}, {"GetOptions::consistency_text"},

    // The cluster of `norikv serve`.
    {"ServerTls::certificate", {}, "--tls-cert"},
    {"ServerTls::key", {}, "--tls-key"},
    {"ServerTls::client_ca", {}, "--tls-client-ca"},
};
// clang-format on

[[nodiscard]] constexpr bool continues_name(std::string_view text, std::size_t at) noexcept {
  if (at >= text.size()) return false;
  const char c = text[at];
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         text.substr(at).starts_with("::");
}

/// For each byte, whether a name begins with it.
inline constexpr std::array<bool, 256> option_initials = [] {
  std::array<bool, 256> initials{};
  for (const OptionName& row : option_names) initials[static_cast<unsigned char>(row.cpp.front())] = true;
  return initials;
}();

/// Rules out most positions without a search of the table. In an outage, one iteration of the user's loop can scan the
/// messages of thousands of errors.
[[nodiscard]] constexpr bool may_begin_name(std::string_view text, std::size_t at) noexcept {
  if (!option_initials[static_cast<unsigned char>(text[at])]) return false;
  const bool is_inside_word = at > 0 && (continues_name(text, at - 1) || text[at - 1] == '/');
  return !is_inside_word;
}

/// The row of the whole name with which `text` begins; null if there is none.
[[nodiscard]] constexpr const OptionName* option_at(std::string_view text) noexcept {
  for (const OptionName& row : option_names) {
    if (!text.starts_with(row.cpp.front())) continue;  // This is much cheaper than comparing the strings.
    if (text.starts_with(row.cpp) && !continues_name(text, row.cpp.size())) return &row;
  }
  return nullptr;
}

[[nodiscard]] inline bool has_parameter(std::string_view url, std::string_view name) {
  const std::string assignment = std::string{name} + "=";
  return !name.empty() && (url.find("?" + assignment) != url.npos || url.find("&" + assignment) != url.npos);
}

/// The message with the option names of a front end. If the user of the command or of Node has given a `url`, the
/// options that it sets are named as its parameters. Paths and text in quotes are the user's own, and stay as they are.
[[nodiscard]] inline std::string with_option_names(std::string_view message, FrontEnd front_end,
                                                   std::string_view url = {}) {
  std::string text;
  std::size_t copied_to = 0;
  for (std::size_t at = 0; at < message.size();) {
    const std::size_t closing_quote = message[at] == '"' ? message.find('"', at + 1) : message.npos;
    if (closing_quote != message.npos) {
      at = closing_quote + 1;
      continue;
    }
    const OptionName* const row = may_begin_name(message, at) ? option_at(message.substr(at)) : nullptr;
    if (row == nullptr) {
      ++at;
      continue;
    }
    const std::string_view name = front_end == FrontEnd::url || has_parameter(url, row->parameter) ? row->url
                                  : front_end == FrontEnd::command                                 ? row->command
                                                                                                   : row->node;
    text += message.substr(copied_to, at - copied_to);
    text += name.empty() ? row->cpp : name;
    at += row->cpp.size();
    copied_to = at;
  }
  text += message.substr(copied_to);
  return text;
}

}  // namespace norikv::detail
