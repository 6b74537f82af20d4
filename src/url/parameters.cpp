#include "url/parameters.hpp"

#include <array>
#include <charconv>
#include <cstdint>
#include <system_error>

#include "client/requests/validation.hpp"
#include "util/address.hpp"
#include "util/duration_text.hpp"

namespace norikv::url {
namespace {

// NoriKV 0.1.0 completes about 6 ordered writes per second and shard, so a longer queue would only time out.
constexpr std::uint32_t queued_ordered_writes = 64;

constexpr const char* needs_tls = "it needs TLS: begin the URL with norikvs://";

Problem set_duration(Duration& field, const std::string& value) {
  const auto duration = util::parse_duration(value);
  if (!duration)
    return "the value " + std::string{duration.error()} + ": write a whole number and its unit, such as 500ms or 2s";
  field = *duration;
  return std::nullopt;
}

Problem set_timeout(Settings& settings, const std::string& value) {
  return set_duration(settings.options.timeout, value);
}

Problem set_connect_timeout(Settings& settings, const std::string& value) {
  return set_duration(settings.options.connection.connect_timeout, value);
}

Problem set_transport(Settings& settings, const std::string& value) {
  if (value != "grpc" && value != "h2") return "the value must be grpc or h2";
  settings.options.connection.transport = value == "grpc" ? TransportKind::grpc : TransportKind::h2;
  return std::nullopt;
}

Problem set_shards(Settings& settings, const std::string& value) {
  std::uint32_t number = 0;
  const char* const end = value.data() + value.size();
  const auto [stop, error] = std::from_chars(value.data(), end, number);
  if (error != std::errc{} || stop != end || number == 0 || number > client::max_total_shards) {
    return "the value must be a number from 1 to " + std::to_string(client::max_total_shards) +
           "; without the parameter the client finds the number";
  }
  settings.options.total_shards = number;
  return std::nullopt;
}

Problem set_key_prefix(Settings& settings, const std::string& value) {
  if (value.size() > max_key_size) return "the value is longer than a key may be, 1024 bytes";
  settings.options.key_prefix = value;
  return std::nullopt;
}

Problem set_writes(Settings& settings, const std::string& value) {
  if (value != "combined" && value != "pipelined" && value != "ordered")
    return "the value must be combined, pipelined or ordered";
  WriteOptions& writes = settings.options.writes;
  writes.combine = value == "combined";
  if (value == "ordered") {
    writes.in_flight_per_shard = 1;
    writes.queued_per_shard = queued_ordered_writes;
  }
  return std::nullopt;
}

Problem set_confirm(Settings& settings, const std::string& value) {
  for (const Confirm confirm : {Confirm::automatic, Confirm::always, Confirm::never}) {
    if (value != to_string(confirm)) continue;
    settings.options.writes.confirm = confirm;
    return std::nullopt;
  }
  return "the value must be automatic, always or never";
}

Problem set_path(std::string& field, const std::string& value) {
  if (value.contains('\0')) return "a path can't contain a zero byte";
  if (value.contains("-----BEGIN")) return "the value must be the path of a file, not its content";
  field = value;
  return std::nullopt;
}

template <Pem TlsOptions::*pem>
Problem set_pem_file(Settings& settings, const std::string& value) {
  if (!settings.options.tls) return needs_tls;
  return set_path(((*settings.options.tls).*pem).file, value);
}

Problem set_server_name(Settings& settings, const std::string& value) {
  if (!settings.options.tls) return needs_tls;
  if (!util::is_host(value)) return "the value must be the name or address of a host, without a port";
  settings.options.tls->server_name = value;
  return std::nullopt;
}

Problem set_token_file(Settings& settings, const std::string& value) { return set_path(settings.token_file, value); }

Problem set_flag(bool& field, const std::string& value) {
  if (value != "true" && value != "false") return "the value must be true or false";
  field = value == "true";
  return std::nullopt;
}

Problem set_token_in_plaintext(Settings& settings, const std::string& value) {
  return set_flag(settings.options.tokens.allow_plaintext, value);
}

Problem set_pin_shards(Settings& settings, const std::string& value) {
  return set_flag(settings.options.pin_shards, value);
}

Problem set_repeatable(Settings& settings, const std::string& value) {
  return set_flag(settings.options.writes.repeatable, value);
}

Problem set_fail_fast(Settings& settings, const std::string& value) {
  return set_flag(settings.options.fail_fast, value);
}

constexpr std::array all_parameters{
    Parameter{"timeout", set_timeout},
    Parameter{"connect_timeout", set_connect_timeout},
    Parameter{"transport", set_transport},
    Parameter{"shards", set_shards},
    Parameter{"pin_shards", set_pin_shards},
    Parameter{"key_prefix", set_key_prefix, true},
    Parameter{"writes", set_writes},
    Parameter{"confirm", set_confirm},
    Parameter{"repeatable", set_repeatable},
    Parameter{"fail_fast", set_fail_fast},
    Parameter{"tls_ca", set_pem_file<&TlsOptions::ca>},
    Parameter{"tls_cert", set_pem_file<&TlsOptions::certificate>},
    Parameter{"tls_key", set_pem_file<&TlsOptions::key>},
    Parameter{"tls_server_name", set_server_name},
    Parameter{"token_file", set_token_file},
    Parameter{"token_in_plaintext", set_token_in_plaintext},
};

}  // namespace

std::span<const Parameter> parameters() { return all_parameters; }

Problem check_together(const Settings& settings) {
  if (settings.options.pin_shards && !settings.options.total_shards) return about("pin_shards") + ": it needs shards";
  const std::optional<TlsOptions>& tls = settings.options.tls;
  if (tls && tls->certificate.file.empty() != tls->key.file.empty())
    return tls->key.file.empty() ? about("tls_cert") + ": it needs tls_key" : about("tls_key") + ": it needs tls_cert";
  if (!settings.token_file.empty() && !tls && !settings.options.tokens.allow_plaintext) {
    return about("token_file") +
           ": a token is not sent in plain text: begin the URL with norikvs://, or add token_in_plaintext=true";
  }
  return std::nullopt;
}

}  // namespace norikv::url
