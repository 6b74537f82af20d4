#include <algorithm>
#include <set>
#include <string>

#include "fuzz/property.hpp"
#include "url/parse.hpp"
#include "util/address.hpp"

// URLs: accepted settings are valid and survive formatting and parsing again, and an error quotes no value.
namespace {

using namespace norikv;
using fuzz::require;

std::string escaped(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const char letter : bytes) {
    const auto code = static_cast<unsigned char>(letter);
    text += {'%', digits[code >> 4], digits[code & 15]};
  }
  return text;
}

std::string in_milliseconds(Duration time) { return std::to_string(time / std::chrono::milliseconds{1}) + "ms"; }

std::string written(const url::Settings& settings) {
  const ClientOptions& options = settings.options;
  std::string text = options.tls ? "norikvs://" : "norikv://";
  for (const std::string& node : options.nodes)
    text += (node.starts_with("unix:") ? "unix:" + escaped(node.substr(5)) : node) + ",";
  text.back() = '?';
  const auto add = [&text](const char* name, std::string_view value) {
    if (!value.empty()) text += std::string{"&"} + name + "=" + escaped(value);
  };
  add("timeout", in_milliseconds(options.timeout));
  add("connect_timeout", in_milliseconds(options.connection.connect_timeout));
  if (options.connection.transport != TransportKind::automatic)
    add("transport", to_string(options.connection.transport));
  if (options.total_shards) add("shards", std::to_string(*options.total_shards));
  add("pin_shards", options.pin_shards ? "true" : "false");
  add("key_prefix", options.key_prefix);
  add("writes", options.writes.combine ? "combined" : options.writes.in_flight_per_shard > 1 ? "pipelined" : "ordered");
  add("confirm", to_string(options.writes.confirm));
  const TlsOptions tls = options.tls.value_or(TlsOptions{});
  add("tls_ca", tls.ca.file);
  add("tls_cert", tls.certificate.file);
  add("tls_key", tls.key.file);
  add("tls_server_name", tls.server_name);
  add("token_file", settings.token_file);
  add("token_in_plaintext", options.tokens.allow_plaintext ? "true" : "false");
  return text;
}

void check_accepted(const url::Settings& settings, const std::string& text) {
  const ClientOptions& options = settings.options;
  require(!options.nodes.empty());
  require(std::set(options.nodes.begin(), options.nodes.end()).size() == options.nodes.size());
  for (const std::string& node : options.nodes) require(util::parse_address(node).has_value());
  require(options.timeout > Duration{0} && options.timeout <= max_duration);
  require(!options.total_shards || (*options.total_shards >= 1 && *options.total_shards <= 1U << 20));
  require(options.key_prefix.size() <= std::min(text.size(), max_key_size));
  require(!settings.token_file.contains('\0'));
  require(settings.token_file.empty() || options.tls || options.tokens.allow_plaintext);
  require(options.key_prefix.find_first_of("\"'\\") == std::string::npos || text.contains('%'));
  const auto again = url::parse(written(settings));
  require(again && written(*again) == written(settings));
}

void check_error(const std::string& error) {
  require(error.starts_with("URL") && error.size() < 300);
  require(std::ranges::all_of(error, [](char c) { return c >= ' ' && c <= '~'; }));
  require(!error.contains("s3cret"));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text{fuzz::text_of(data, size)};
  for (const std::string& given : {text, text + "s3cret"}) {
    const auto settings = url::parse(given);
    if (settings)
      check_accepted(*settings, given);
    else
      check_error(settings.error());
  }
  return 0;
}
