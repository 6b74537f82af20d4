#include "url/parse.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "url/mistakes.hpp"
#include "url/parameters.hpp"
#include "util/address.hpp"
#include "util/given_text.hpp"

namespace norikv::url {
namespace {

constexpr std::size_t nowhere = std::string_view::npos;
constexpr std::string_view default_port = ":7447";  // that of the server
constexpr const char* no_secrets = "a URL holds no secrets: put the token into a file, and name that with token_file";
constexpr const char* bad_escape = "a % must be followed by two hex digits; write %25 for the sign itself";

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (std::size_t end = 0; (end = text.find(separator)) != nowhere; text.remove_prefix(end + 1))
    parts.push_back(text.substr(0, end));
  parts.push_back(text);
  return parts;
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string bytes;
  for (std::size_t sign = 0; (sign = text.find('%')) != nowhere; text.remove_prefix(sign + 3)) {
    const std::string_view digits = text.substr(sign + 1, 2);
    const char* const end = digits.data() + digits.size();
    std::uint8_t byte = 0;
    if (digits.size() != 2 || std::from_chars(digits.data(), end, byte, 16).ptr != end) return std::nullopt;
    bytes.append(text.substr(0, sign)).push_back(static_cast<char>(byte));
  }
  return bytes.append(text);
}

// --- the scheme and the nodes ---

bool is_scheme(std::string_view lower) { return lower == "norikv" || lower == "norikvs"; }

/// Whether the text begins like `norikv:db` or `norikv//db`. A host may be named norikv, as in `norikv:7447`.
bool has_broken_scheme(std::string_view text) {
  const std::string first = util::lower_case(text.substr(0, text.find(',')));
  const std::size_t end = first.find_first_of(":/");
  return end != nowhere && is_scheme(first.substr(0, end)) &&
         first.find_first_not_of("0123456789/ ", end + 1) != nowhere;
}

/// Removes the scheme from `text`, if there is one.
Problem take_scheme(std::string_view& text, Settings& settings) {
  const std::size_t end = text.find("://");
  const std::string scheme = util::lower_case(text.substr(0, end));
  if (end != nowhere && is_scheme(scheme)) {
    if (scheme == "norikvs") settings.options.tls.emplace();
    text.remove_prefix(end + 3);
    return std::nullopt;
  }
  // Otherwise a :// can be part of a node, as in `a,unix:///path`.
  const bool has_other_scheme = end != nowhere && scheme != "unix" && scheme.find_first_of(",:") == nowhere;
  if (!has_other_scheme && !has_broken_scheme(text)) return std::nullopt;
  return find_leftover(scheme).value_or("it must begin with norikv://, or with norikvs:// for TLS");
}

using Address = tl::expected<std::string, std::string>;

Address wrong(std::string why) { return tl::make_unexpected(std::move(why)); }

Address socket_address(std::string_view path) {
  if (path.starts_with("///")) path.remove_prefix(2);  // the form of gRPC and Docker
  if (path.starts_with("//")) return wrong("a socket has no host; write unix:/path");
  if (Problem problem = find_unseparated_parameter(path)) return wrong(std::move(*problem));
  const std::optional<std::string> decoded = percent_decoded(path);
  if (!decoded) return wrong(bad_escape);
  std::string address = "unix:" + *decoded;
  // The client would trim it, and dial another path.
  if (util::trimmed(address) != address) return wrong("the path ends with white space");
  return address;
}

Address host_address(std::string_view node) {
  if (Problem problem = find_mistake_in_node(node)) return wrong(std::move(*problem));
  if (node.ends_with('/')) node.remove_suffix(1);
  if (node.find('/') != nowhere)
    return wrong("a path has no meaning; write ?key_prefix=NAME to share a server, or unix:/path for a socket");
  std::string address{node};
  if (node.find(':') == nowhere || node.ends_with(']')) address += default_port;
  return address;
}

/// The node as `ClientOptions::nodes` takes it.
Address address_of(std::string_view node) {
  if (node.empty()) return wrong("it is missing; write norikv://host:port");
  Address address = node.starts_with("unix:") ? socket_address(node.substr(5)) : host_address(node);
  if (!address) return address;
  if (auto parsed = util::parse_address(*address); !parsed) return wrong(std::move(parsed.error()));
  return address;
}

Problem read_nodes(std::string_view text, Settings& settings) {
  std::set<std::string> seen;
  for (const std::string_view part : split(text, ',')) {
    const std::string_view node = util::trimmed(part);
    const std::string name = "node " + std::to_string(seen.size() + 1) + ": ";
    if (node.find('@') != nowhere && !node.starts_with("unix:")) return no_secrets;
    auto address = address_of(node);
    if (!address) return name + address.error();
    if (!seen.insert(*address).second) return name + "named twice";
    settings.options.nodes.push_back(std::move(*address));
  }
  return std::nullopt;
}

// --- the parameters ---

/// Whether it looks like the name of a parameter, and not like a token that was put in its place.
bool may_be_quoted(std::string_view name) {
  return !name.empty() && name.size() <= 32 &&
         util::lower_case(name).find_first_not_of("abcdefghijklmnopqrstuvwxyz_-.") == nowhere;
}

std::string unknown_parameter(std::string_view name, std::size_t position) {
  const std::string start = about(may_be_quoted(name) ? std::string{name} : std::to_string(position));
  if (name == "token" || name == "password") return start + ": " + no_secrets;
  std::string known;
  for (const Parameter& parameter : parameters()) known.append(known.empty() ? "" : ", ").append(parameter.name);
  return start + ": unknown; the parameters are " + known;
}

Problem read_value(const Parameter& parameter, std::string_view text, Settings& settings) {
  // An empty value usually comes from a variable that is not set. For a key prefix that would go unnoticed.
  if (text.empty()) return "it has no value";
  if (text.find('?') != nowhere) return "the value contains a ?; write & between parameters, or %3F for the sign";
  const Problem mistake = find_mistake_in_value(text);
  if (mistake && parameter.takes_any_text) return *mistake + "; percent-encode a character that is meant";
  const std::optional<std::string> value = percent_decoded(text);
  const Problem problem = value ? parameter.apply(settings, *value) : bad_escape;
  if (!problem) return std::nullopt;
  return mistake.value_or(find_leftover(text).value_or(*problem));
}

Problem read_parameters(std::string_view query, Settings& settings) {
  std::set<std::string_view> seen;
  for (const std::string_view pair : split(query, '&')) {
    if (pair.empty()) continue;
    const std::string_view name = pair.substr(0, pair.find('='));
    const auto known = parameters();
    const auto parameter = std::ranges::find(known, name, &Parameter::name);
    if (parameter == known.end()) return unknown_parameter(name, seen.size() + 1);
    if (!seen.insert(name).second) return about(name) + ": it is given twice";
    if (const Problem problem = read_value(*parameter, pair.substr(std::min(name.size() + 1, pair.size())), settings))
      return about(name) + ": " + *problem;
  }
  return check_together(settings);
}

Problem check_characters(std::string_view url) {
  if (url.empty()) return "it is empty or not set; write norikv://host:port";
  if (url.find('#') != nowhere) return "it contains a #; write %23 for the sign";
  const auto control = std::ranges::find_if(url, [](unsigned char c) { return c < ' ' || c == 0x7f; });
  if (control == url.end()) return std::nullopt;
  return "character " + std::to_string(control - url.begin() + 1) + " is a line break or another control character";
}

}  // namespace

std::string about(std::string_view parameter) { return "URL parameter " + std::string{parameter}; }

tl::expected<Settings, std::string> parse(std::string_view url) {
  url = util::trimmed(url);
  std::string_view nodes = url.substr(0, url.find('?'));
  const std::string_view query = url.substr(std::min(nodes.size() + 1, url.size()));
  Settings settings;
  Problem problem = check_characters(url);
  if (!problem) problem = take_scheme(nodes, settings);
  if (!problem) problem = read_nodes(nodes, settings);
  if (problem) return tl::make_unexpected("URL: " + *problem);
  problem = read_parameters(query, settings);
  if (problem) return tl::make_unexpected(std::move(*problem));
  return settings;
}

}  // namespace norikv::url
