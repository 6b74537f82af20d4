#include "url/parse.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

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

std::string lower_case(std::string_view text) {
  std::string lower{text};
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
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

/// Removes the scheme from `text`, if there is one.
Problem take_scheme(std::string_view& text, Settings& settings) {
  const std::size_t end = text.find("://");
  if (end == nowhere) return std::nullopt;
  const std::string scheme = lower_case(text.substr(0, end));
  if (scheme != "norikv" && scheme != "norikvs") return "it must begin with norikv://, or with norikvs:// for TLS";
  if (scheme == "norikvs") settings.options.tls.emplace();
  text.remove_prefix(end + 3);
  return std::nullopt;
}

/// The node as `ClientOptions::nodes` takes it.
tl::expected<std::string, std::string> address_of(std::string_view node) {
  const auto wrong = [](std::string why) { return tl::make_unexpected(std::move(why)); };
  if (node.empty()) return wrong("it is missing; write norikv://host:port");
  if (node.find("://") != nowhere) return wrong("only the first node has a scheme; write norikv://a:7447,b:7447");
  std::optional<std::string> address;
  if (node.starts_with("unix:")) {
    address = percent_decoded(node);
    if (!address) return wrong(bad_escape);
    // The client would trim it, and dial another path.
    if (util::trimmed(*address) != *address) return wrong("the path ends with white space");
  } else {
    if (node.ends_with('/')) node.remove_suffix(1);
    if (node.find('/') != nowhere)
      return wrong("a path has no meaning; write ?key_prefix=NAME to share a server, or unix:/path for a socket");
    address = node;
    if (node.find(':') == nowhere || node.ends_with(']')) *address += default_port;
  }
  if (auto parsed = util::parse_address(*address); !parsed) return wrong(std::move(parsed.error()));
  return std::move(*address);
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
         lower_case(name).find_first_not_of("abcdefghijklmnopqrstuvwxyz_-.") == nowhere;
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
  const std::optional<std::string> value = percent_decoded(text);
  return value ? parameter.apply(settings, *value) : bad_escape;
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
  Settings settings = defaults();
  Problem problem = check_characters(url);
  if (!problem) problem = take_scheme(nodes, settings);
  if (!problem) problem = read_nodes(nodes, settings);
  if (problem) return tl::make_unexpected("URL: " + *problem);
  problem = read_parameters(query, settings);
  if (problem) return tl::make_unexpected(std::move(*problem));
  return settings;
}

}  // namespace norikv::url
