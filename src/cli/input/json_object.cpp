#include "cli/input/json_object.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/arguments/parse.hpp"
#include "cli/input/fields.hpp"
#include "util/encoding.hpp"

// The library validates and decodes. It can neither stop after one element of an array nor tell where a value was, so
// the text of an object is first cut out by counting brackets.
namespace norikv::cli {
namespace {

struct ObjectSource {
  std::string text;
  std::vector<std::pair<std::size_t, std::size_t>> values;  ///< Where each value of the object begins and ends.
  std::string problem;                                      ///< Why the text ends before the object does.
};

enum class Extent : bool { object, member };

/// A member is given the braces of an object. What ends it, a comma or a brace, is not taken.
ObjectSource cut_object(Text& text, Extent extent) {
  const bool is_member = extent == Extent::member;
  ObjectSource source;
  source.text = is_member ? "{" : "";
  std::size_t depth = is_member ? 1 : 0;
  const char* const map_hint = is_member ? "" : "; if its names are the keys, pass --format json-map";
  bool in_string = false;
  bool escaped = false;
  do {
    const bool ends_member = is_member && depth == 1 && !in_string && (text.peek() == ',' || text.peek() == '}');
    const int byte = ends_member ? '}' : text.take();
    if (byte == Text::end) {
      source.problem = "the file ends inside this object";
      break;
    }
    source.text += static_cast<char>(byte);
    if (in_string) {
      if (ends_line(byte)) break;  // the library will name the error
      in_string = escaped || byte != '"';
      escaped = !escaped && byte == '\\';
    } else {
      in_string = byte == '"';
      if (depth == 1 && byte == ':') source.values.emplace_back(source.text.size(), source.text.size());
      if (depth == 1 && (byte == ',' || byte == '}') && !source.values.empty())
        source.values.back().second = source.text.size() - 1;
      if (byte == '{' || byte == '[') ++depth;
      if (byte == '}' || byte == ']') --depth;
    }
    if (depth > max_json_depth)
      source.problem = fmt::format("the object is nested deeper than {} levels, which is the limit", max_json_depth);
    if (source.values.size() > max_fields)
      source.problem = fmt::format("the object has more than {} fields, which is the limit{}", max_fields, map_hint);
    if (source.text.size() > max_record_bytes)
      source.problem =
          fmt::format("the object is longer than {} MiB, which is the limit{}", max_record_bytes >> 20U, map_hint);
  } while (depth > 0 && source.problem.empty());
  return source;
}

/// Collects the names and strings of the outermost object.
class FieldCollector final : public nlohmann::json::json_sax_t {
 public:
  struct Wrong {
    std::size_t position;  ///< How many bytes were read, the end of the text included.
    std::string message;
  };
  JsonFields fields;
  std::optional<Wrong> wrong;

  bool key(std::string& name) override {
    if (depth_ > 1) return true;
    fields.names.push_back(std::move(name));
    fields.values.emplace_back();
    return true;
  }
  bool string(std::string& text) override {
    if (depth_ == 1) fields.values.back() = {std::move(text), true};
    return true;
  }
  bool start_object(std::size_t /*size*/) override { return nest(1); }
  bool end_object() override { return nest(-1); }
  bool start_array(std::size_t /*size*/) override { return nest(1); }
  bool end_array() override { return nest(-1); }
  bool null() override { return true; }
  bool boolean(bool /*value*/) override { return true; }
  bool number_integer(number_integer_t /*value*/) override { return true; }
  bool number_unsigned(number_unsigned_t /*value*/) override { return true; }
  bool number_float(number_float_t /*value*/, const std::string& /*text*/) override { return true; }
  bool binary(binary_t& /*value*/) override { return true; }
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const nlohmann::json::exception& error) override {
    wrong = Wrong{position, error.what()};
    return false;
  }

 private:
  bool nest(int levels) {
    depth_ += levels;
    return true;
  }
  int depth_ = 0;
};

/// The cause in a message of the library, without its position in the object and the text that it quotes.
std::string json_cause(std::string_view message) {
  if (message.contains("UTF-8")) return fmt::format("a string is not UTF-8: {}", encoding_advice);
  if (message.contains("number overflow")) return "a number is beyond 1e308: put it in quotes";
  if (const std::size_t dash = message.find(" - "); dash != std::string_view::npos) message.remove_prefix(dash + 3);
  return fmt::format("invalid JSON: {}", message.substr(0, message.find("; last read")));
}

/// The filter of jq that selects a field, quoted for a shell.
std::string jq_filter(std::string_view name) {
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; };
  if (!name.empty() && std::ranges::all_of(name, is_plain)) return fmt::format(".{}", name);
  std::string filter = "'.[";
  for (const char c : nlohmann::json(name).dump()) filter += c == '\'' ? std::string{"\\u0027"} : std::string{c};
  return filter + "]'";
}

JsonFields parse_object(ObjectSource source, std::uint64_t line, Nesting nesting = Nesting::top_level) {
  FieldCollector collector;
  nlohmann::json::sax_parse(source.text, &collector);
  // A missing bracket is better explained by the syntax error that follows it than by a limit.
  if (const auto& wrong = collector.wrong; wrong && (source.problem.empty() || wrong->position <= source.text.size())) {
    const std::string_view before = std::string_view{source.text}.substr(0, wrong->position - 1);
    const auto lines = static_cast<std::uint64_t>(std::ranges::count(before, '\n'));
    const std::string start = lines == 0 ? "" : fmt::format(" (the object begins in line {})", line);
    throw InputError{line + lines, json_cause(wrong->message) + start};
  }
  if (source.text.size() > max_record_bytes && !source.values.empty() && !collector.fields.names.empty()) {
    const std::string_view last_value = std::string_view{source.text}.substr(source.values.back().first);
    if (const std::optional<std::string> advice = advice_for_array(collector.fields.names.back(), last_value, nesting))
      source.problem += "; " + *advice;
  }
  if (!source.problem.empty()) throw InputError{line, source.problem};
  JsonFields fields = std::move(collector.fields);
  fields.line = line;
  fields.nesting = nesting;
  for (std::size_t index = 0; index < fields.values.size(); ++index) {
    if (fields.values[index].is_string) continue;
    const auto [begin, end] = source.values[index];
    fields.values[index].text = trimmed(std::string_view{source.text}.substr(begin, end - begin));
  }
  fields.source = std::move(source.text);
  return fields;
}

}  // namespace

JsonFields take_json_object(Text& text, Nesting nesting) {
  const std::uint64_t line = text.line();
  return parse_object(cut_object(text, Extent::object), line, nesting);
}

JsonFields take_json_member(Text& text, Nesting nesting) {
  const std::uint64_t line = text.line();
  return parse_object(cut_object(text, Extent::member), line, nesting);
}

JsonFields take_json_scalar(Text& text) {
  const std::uint64_t line = text.line();
  ObjectSource source;
  source.text = R"({"":)";
  const std::size_t begin = source.text.size();
  const auto take = [&] {
    source.text += static_cast<char>(text.take());
    return source.text.back();
  };
  const auto has_more = [&] { return !ends_line(text.peek()) && source.text.size() < max_record_bytes; };
  if (take() == '"') {
    for (bool escaped = false; has_more();) {
      const char byte = take();
      if (byte == '"' && !escaped) break;
      escaped = !escaped && byte == '\\';
    }
  } else {
    constexpr std::string_view of_number = "0123456789+-.eE";
    while (has_more() && of_number.contains(static_cast<char>(text.peek()))) take();
  }
  source.values.emplace_back(begin, source.text.size());
  source.text += '}';
  return parse_object(std::move(source), line);
}

std::optional<std::string> advice_for_array(std::string_view name, std::string_view value, Nesting nesting) {
  if (nesting == Nesting::in_array) return std::nullopt;
  value = trimmed(value);
  if (!value.starts_with('[') || !trimmed(value.substr(1)).starts_with('{')) return std::nullopt;
  // Without -c, jq's indentation would become part of each value that is an object or an array.
  return fmt::format(
      "if the entries are in its array {}, pipe the file through jq -c {} (jq up to 1.6 rounds numbers of more than 15 "
      "digits, also in keys)",
      in_quotes(name), jq_filter(name));
}

std::string row_as_json(std::span<const std::string> names, std::span<const std::string> cells, std::uint64_t line) {
  const auto quoted = [line](const std::string& text) {
    if (!util::is_utf8(text)) throw InputError{line, fmt::format("the row is not UTF-8: {}", encoding_advice)};
    return nlohmann::json(text).dump();
  };
  std::string json;  // the library's objects would drop one of two columns with the same name
  for (std::size_t column = 0; column < cells.size(); ++column) {
    if (column > 0) json += ',';
    if (!names.empty()) json += quoted(names[column]) + ':';
    json += quoted(cells[column]);
  }
  return names.empty() ? '[' + json + ']' : '{' + json + '}';
}

}  // namespace norikv::cli
