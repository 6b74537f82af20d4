#include "cli/arguments/options.hpp"

#include <algorithm>

#include <norikv/options.hpp>
#include <norikv/url.hpp>

namespace norikv::cli {
namespace {

/// The limit of both the client and the test cluster.
constexpr std::uint32_t max_shards = 1U << 20U;

ClientOptions checked_url(std::string_view source, std::string_view url) {
  return checked(source, options_from_url(url).map_error([](const Error& error) { return error.message; }));
}

/// Without these settings of the URL, a command would use other keys, or use them with less protection.
void check_nothing_is_dropped(const ClientOptions& of_url, KeyUse keys) {
  const char* dropped = nullptr;
  if (keys == KeyUse::prefixed && !of_url.key_prefix.empty()) {
    dropped = "key prefix";
  } else if (of_url.tls) {
    dropped = "TLS settings";
  } else if (of_url.tokens.source != nullptr) {
    dropped = "token";
  }
  if (dropped == nullptr) return;
  throw UsageError{fmt::format(
      "--nodes would drop the {} of NORIKV_URL: give a whole URL with --url, or unset the variable", dropped)};
}

}  // namespace

CLI::Option* add_text(CLI::App& app, const std::string& name, const char* type, const std::string& help) {
  return app.add_option(name, CLI::callback_t([](const CLI::results_t&) { return true; }), help)->type_name(type);
}

CLI::Option* add_flag(CLI::App& app, const std::string& name, const std::string& help) {
  // A flag counts as given whatever its value, so --token-in-plaintext=false would send the token.
  return app.add_flag(name, help)->check([](const std::string& value) -> std::string {
    return unshield(value) == "true" ? "" : "this option takes no value, and is off if you leave it out";
  });
}

bool is_given(const CLI::Option* option) { return option != nullptr && option->count() > 0; }

std::optional<std::string> given(const CLI::Option* option) {
  if (!is_given(option)) return std::nullopt;
  return unshield(option->results().back());
}

void SharedOptions::add_url(CLI::App& app) {
  url = add_text(app, "--url", "URL", "The cluster, as in norikv://a:7447,b?timeout=2s [NORIKV_URL]");
}

void SharedOptions::add_nodes(CLI::App& app) {
  add_url(app);
  nodes = add_text(app, "--nodes", "HOST:PORT,...", "The cluster's nodes [NORIKV_NODES; 127.0.0.1:7447]");
}

void SharedOptions::add_shards(CLI::App& app) {
  shards = add_text(app, "--shards", "N", "The server's number of shards [NORIKV_SHARDS]");
}

void SharedOptions::add_timeout(CLI::App& app, const char* help) { timeout = add_text(app, "--timeout", "TIME", help); }

void SharedOptions::add_json(CLI::App& app) { json = add_flag(app, "--json", "Print JSON, errors too"); }

void SharedOptions::add_no_progress(CLI::App& app) {
  no_progress = add_flag(app, "--no-progress", "Show no progress on the terminal");
}

void SharedOptions::add_security(CLI::App& app) {
  tls = add_flag(app, "--tls", "Use TLS; implied by the other --tls options");
  tls_ca = add_text(app, "--tls-ca", "FILE", "CA certificates to trust [the system's]");
  tls_cert = add_text(app, "--tls-cert", "FILE", "The client's own certificate");
  tls_key = add_text(app, "--tls-key", "FILE", "The key of --tls-cert");
  tls_server_name = add_text(app, "--tls-server-name", "NAME", "The name in the servers' certificates");
  token = add_text(app, "--token", "TEXT", "A token to send [NORIKV_TOKEN]; visible in the process list");
  token_file = add_text(app, "--token-file", "FILE", "A file with the token to send");
  token_in_plaintext = add_flag(app, "--token-in-plaintext", "Send the token without TLS");
}

bool SharedOptions::asks_for_security() const {
  const auto all = {tls, tls_ca, tls_cert, tls_key, tls_server_name, token, token_file, token_in_plaintext};
  return std::any_of(all.begin(), all.end(), is_given);
}

SharedOptions SharedOptions::all(CLI::App& app) {
  SharedOptions options;
  options.add_nodes(app);
  options.add_shards(app);
  options.add_timeout(app);
  options.add_json(app);
  options.add_no_progress(app);
  options.add_security(app);
  return options;
}

std::optional<std::uint32_t> Settings::shards(const SharedOptions& own) const {
  const auto found = look_up(own.shards, program_.shards, "--shards", "NORIKV_SHARDS");
  if (!found) return std::nullopt;
  if (trimmed(found->text) == "auto") {
    throw UsageError{found->source +
                     ": \"auto\" is not a number: leave it out, and a command that asks a server finds the number; "
                     "`norikv count-shards` prints it"};
  }
  return checked(found->source, parse_number(trimmed(found->text), 1, max_shards));
}

/// Options come before variables, so a command with --nodes takes nothing from NORIKV_URL.
std::optional<Settings::Found> Settings::url(const SharedOptions& own, KeyUse keys) const {
  std::optional<Found> url = look_up(own.url, program_.url, "--url", "NORIKV_URL");
  const std::optional<Found> nodes = look_up(own.nodes, program_.nodes, "--nodes", "NORIKV_NODES");
  if (!url || !nodes) return url;
  const bool is_option = url->source == "--url";
  if (is_option == (nodes->source == "--nodes"))
    throw UsageError{fmt::format("{} and {} both name a cluster: give one of them", url->source, nodes->source)};
  if (is_option) return url;
  check_nothing_is_dropped(checked_url(url->source, url->text), keys);
  return std::nullopt;
}

Shard Settings::placement(const SharedOptions& own) const {
  const std::optional<Found> found = url(own, KeyUse::prefixed);
  ClientOptions options = found ? checked_url(found->source, found->text) : ClientOptions{};
  if (!found || is_given(own.shards) || is_given(program_.shards)) options.total_shards = shards(own);
  if (!options.total_shards) {
    throw UsageError{
        fmt::format("this command asks no server, so it needs the number of shards: give it with --shards or {}; "
                    "`norikv count-shards` prints it",
                    found ? "shards=N in the URL" : "NORIKV_SHARDS")};
  }
  return {{}, false, *options.total_shards, options.key_prefix};
}

Target Settings::target(const SharedOptions& own, KeyUse keys, std::optional<Duration> timeout) const {
  Target target{{"127.0.0.1:7447"}, default_nodes_source};
  const std::optional<Found> address = url(own, keys);
  if (address) target.base = checked_url(address->source, address->text);
  target.shards = target.base.total_shards;
  target.timeout = timeout.value_or(target.base.timeout);
  target.tls = target.base.tls;
  if (target.base.total_shards) target.shards_source = "the URL parameter shards";
  if (const auto count = look_up(own.shards, program_.shards, "--shards", address ? nullptr : "NORIKV_SHARDS")) {
    target.shards_source = count->source;
    target.shards = shards(own);
  }
  if (address) {
    target.nodes = target.base.nodes;
    target.nodes_source = address->source;
  } else if (const auto found = look_up(own.nodes, program_.nodes, "--nodes", "NORIKV_NODES")) {
    target.nodes = split_nodes(found->text);
    if (target.nodes.empty())
      throw UsageError{found->source + " names no node: write HOST:PORT, or several separated by commas"};
    target.nodes_source = found->source;
  }
  if (const auto found = look_up(own.timeout, program_.timeout, "--timeout", nullptr)) {
    target.timeout = checked(found->source, parse_duration(trimmed(found->text)));
  }
  secure(target, own);
  return target;
}

void Settings::secure(Target& target, const SharedOptions& own) const {
  TlsOptions tls = target.tls.value_or(TlsOptions{});
  bool wanted = is_given(own.tls) || is_given(program_.tls);
  const auto take = [&](const CLI::Option* option, const CLI::Option* program, const char* name, std::string& text) {
    const auto found = look_up(option, program, name, nullptr);
    if (!found) return;
    if (found->text.empty()) throw UsageError{found->source + ": must not be empty"};
    text = found->text;
    wanted = true;
  };
  take(own.tls_ca, program_.tls_ca, "--tls-ca", tls.ca.file);
  take(own.tls_cert, program_.tls_cert, "--tls-cert", tls.certificate.file);
  take(own.tls_key, program_.tls_key, "--tls-key", tls.key.file);
  take(own.tls_server_name, program_.tls_server_name, "--tls-server-name", tls.server_name);
  if (wanted) target.tls = std::move(tls);

  if (const auto found = look_up(own.token_file, program_.token_file, "--token-file", nullptr);
      found && !found->text.empty()) {
    target.token_file = found->text;
    target.token_source = found->source;
  }
  const bool url_has_token = target.base.tokens.source != nullptr;
  if (url_has_token && target.token_file.empty()) target.token_source = target.nodes_source;
  const auto token = look_up(own.token, program_.token, "--token", url_has_token ? nullptr : "NORIKV_TOKEN");
  if (token && target.token_file.empty() && !token->text.empty()) {
    target.token = checked(token->source, parse_token(token->text));
    target.token_source = token->source;
  }
  if (token && token->source == "--token" && !target.token_file.empty())
    throw UsageError{"--token and --token-file: give one of them"};
  target.token_in_plaintext =
      is_given(own.token_in_plaintext) || is_given(program_.token_in_plaintext) || target.base.tokens.allow_plaintext;
  if (!target.token_source.empty() && !target.tls && !target.token_in_plaintext) {
    throw UsageError{fmt::format(
        "{}: a token is not sent in plain text: add --tls (or --tls-ca FILE), or --token-in-plaintext to allow it",
        target.token_source)};
  }
}

std::optional<Settings::Found> Settings::look_up(const CLI::Option* own, const CLI::Option* program, const char* name,
                                                 const char* variable) const {
  if (auto text = given(own)) return Found{name, std::move(*text)};
  if (auto text = given(program)) return Found{name, std::move(*text)};
  if (variable == nullptr) return std::nullopt;
  auto text = environment_(variable);
  if (!text || text->empty()) return std::nullopt;
  return Found{variable, std::move(*text)};
}

}  // namespace norikv::cli
