#include "cli/input/json_reader.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/arguments/parse.hpp"
#include "cli/input/json_object.hpp"
#include "cli/input/table_layout.hpp"

namespace norikv::cli {
namespace {

bool has_field(const JsonFields& object, std::string_view wanted) {
  return std::ranges::any_of(object.names, [wanted](const auto& name) { return equal_but_for_case(name, wanted); });
}

/// These programs write base64 without saying so, which would otherwise be stored as text.
void refuse_unmarked_base64(const JsonFields& object) {
  const auto refuse = [&object](std::string_view program, std::string_view parts) {
    throw InputError{object.line,
                     fmt::format("this looks like an export of {}, which uses base64: pass --base64 {}, or "
                                 "--base64 none to store the text as it is",
                                 program, parts)};
  };
  if (has_field(object, "mod_revision")) refuse("etcd", "both");
  if (has_field(object, "flags") && has_field(object, "value")) refuse("Consul", "value");
}

/// The advice for the object's longest array of objects. Many APIs wrap their records in such a field.
std::optional<std::string> advice_for_arrays(const JsonFields& object) {
  std::optional<std::string> advice;
  std::size_t longest = 0;
  for (std::size_t index = 0; index < object.names.size(); ++index) {
    const auto& [text, is_string] = object.values[index];
    if (is_string || text.size() <= longest) continue;
    if (std::optional<std::string> found = advice_for_array(object.names[index], text, object.nesting)) {
      advice = std::move(found);
      longest = text.size();
    }
  }
  return advice;
}

InputError missing_field(Part part, const JsonFields& object, const InputOptions& options) {
  if (has_field(object, "kvs") && object.nesting == Nesting::top_level)
    return {object.line, "this looks like the output of etcdctl: pipe it through jq -c .kvs, and pass --base64 both"};
  const char* const other_way = part == Part::key
                                    ? ", or pass --format json-map if the names are the keys, as for jq's to_entries"
                                    : ", or pass --whole-record to store the whole object";
  std::vector<std::string> names(std::min<std::size_t>(object.names.size(), 8));
  std::transform(object.names.begin(), object.names.begin() + std::ssize(names), names.begin(), in_quotes);
  std::string advice = fmt::format("name the field with --{}-field{}", to_string(part), other_way);
  if (const std::optional<std::string> for_array = part == Part::key ? advice_for_arrays(object) : std::nullopt)
    advice = fmt::format("{}; otherwise {}", *for_array, advice);
  return {object.line, fmt::format("the object has no field {} (it has {}{}): {}", shown_field(part, options),
                                   names.empty() ? "none" : fmt::to_string(fmt::join(names, ", ")),
                                   names.size() < object.names.size() ? " and more" : "", advice)};
}

std::string json_bytes(const JsonFields::Value& value, Part part, Field field, const InputOptions& options,
                       std::uint64_t line) {
  if (!value.is_string && field.is_base64) {
    if (part == Part::value && value.text == "null") return {};  // Consul writes an empty value so
    throw InputError{line, fmt::format("the {} is in base64, so it must be a string", to_string(part))};
  }
  if (!value.is_string && part == Part::key && value.text.find_first_of("-0123456789") != 0)
    throw InputError{line, fmt::format("the key must be a string or a number, not {}", in_quotes(value.text))};
  return field_bytes(value.text, part, field, options, line);
}

std::string json_key(const JsonFields& object, const InputOptions& options) {
  const std::optional<Field> field = find_field(Part::key, object.names, options, object.line);
  if (!field) throw missing_field(Part::key, object, options);
  return json_bytes(object.values[field->index], Part::key, *field, options, object.line);
}

/// Whether a field other than the key holds text or further fields, so that the value may only have another name.
/// etcd's HTTP API writes its numbers as strings.
bool may_have_value_elsewhere(const JsonFields& object, const InputOptions& options) {
  const std::size_t key = find_field(Part::key, object.names, options, object.line).value_or(Field{}).index;
  for (std::size_t index = 0; index < object.values.size(); ++index) {
    const auto& [text, is_string] = object.values[index];
    const bool may_be_value =
        is_string ? text.find_first_not_of("-0123456789") != std::string::npos : text.find_first_of("{[") == 0;
    if (index != key && may_be_value) return true;
  }
  return false;
}

std::string json_value(const JsonFields& object, const InputOptions& options) {
  if (options.whole_record) return object.source;
  if (std::optional<Field> field = find_field(Part::value, object.names, options, object.line)) {
    if (const auto mark = find_base64_mark(object.names, *field, options))
      field = with_base64_mark(*field, object.values[*mark].text, options, object.line);
    return json_bytes(object.values[field->index], Part::value, *field, options, object.line);
  }
  // etcd leaves out an empty value.
  if (is_given_in_base64(Part::value, options) && !may_have_value_elsewhere(object, options)) return {};
  throw missing_field(Part::value, object, options);
}

bool has_field(const JsonFields& object, std::string_view name, std::string_view value) {
  for (std::size_t index = 0; index < object.names.size(); ++index) {
    if (object.names[index] == name && object.values[index].text == value) return true;
  }
  return false;
}

void check_left_mark(const JsonFields& object, LeftMark mark) {
  const bool is_marked = has_field(object, left_mark_name, left_mark_value);
  if (is_marked && has_field(object, incomplete_mark_name, incomplete_mark_value)) {
    throw InputError{object.line,
                     "this file of --failed would not complete its import, and may have entries of an earlier one: "
                     "repeat that import, or delete this line to load the entries anyway"};
  }
  if (mark == LeftMark::optional || is_marked == (mark == LeftMark::required)) return;
  throw InputError{
      object.line,
      is_marked
          ? "this entry is from a file of --failed: read that file by itself, without the options that describe a file"
          : "this entry follows a file of --failed, for which the options that describe a file are ignored: read the "
            "files one by one"};
}

bool is_white(int byte) { return byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r'; }

}  // namespace

/// Takes what stands between elements. Returns false at the end of the text.
bool JsonReader::find_element() {
  const bool allows_scalars = options_.keys_only && !options_.key_field && options_.format == FileFormat::json;
  for (;; text_.take()) {
    while (place_ == Place::outside && text_.try_take(byte_order_mark)) {  // files may have been joined
    }
    const int byte = text_.peek();
    if (is_white(byte)) continue;
    const bool is_scalar = byte == '"' || byte == '-' || (byte >= '0' && byte <= '9');
    if ((byte == '{' || (is_scalar && allows_scalars)) && place_ != Place::after_element) return true;
    if (byte == Text::end && place_ == Place::outside) return false;
    if (byte == Text::end) throw InputError{text_.line(), "the file ends inside the array"};
    if (byte == '[' && place_ == Place::outside) {
      place_ = Place::after_bracket;
    } else if (byte == ',' && place_ == Place::after_element) {
      place_ = Place::after_comma;
    } else if (byte == ']' && (place_ == Place::after_bracket || place_ == Place::after_element)) {
      place_ = Place::outside;
    } else {
      const char* const wanted =
          place_ == Place::after_element ? "a comma or ]" : R"(an object such as {"key":"k","value":"v"})";
      throw InputError{text_.line(), fmt::format("expected {}, not {}", wanted, in_quotes(next_line(text_)))};
    }
  }
}

/// Takes what stands before the next name of a map. Returns false at the end of the text.
bool JsonReader::find_member() {
  const auto peek = [this] {
    while (is_white(text_.peek())) text_.take();
    return text_.peek();
  };
  for (;;) {
    if (!is_in_map_ && !find_element()) return false;
    // A member ends only before a comma or a closing brace, and an element begins with an opening one.
    const int separator = text_.take();
    is_in_map_ = separator != '}';
    if (is_in_map_ && peek() == '"') return true;
    if (is_in_map_ && (separator == ',' || text_.peek() != '}'))
      throw InputError{text_.line(), fmt::format("expected a key in quotes, not {}", in_quotes(next_line(text_)))};
    if (place_ != Place::outside) place_ = Place::after_element;
  }
}

std::optional<Record> JsonReader::next_member() {
  if (!find_member()) return std::nullopt;
  const JsonFields member = take_json_member(text_, nesting());
  check_left_mark(member, mark_);
  const auto bytes = [&](const JsonFields::Value& value, Part part) {
    return json_bytes(value, part, {0, is_given_in_base64(part, options_)}, options_, member.line);
  };
  return Record{bytes({member.names.front(), true}, Part::key),
                options_.keys_only ? "" : bytes(member.values.front(), Part::value), member.line};
}

std::optional<Record> JsonReader::next() {
  if (options_.format == FileFormat::json_map) return next_member();
  if (!find_element()) return std::nullopt;
  if (place_ != Place::outside) place_ = Place::after_element;
  if (text_.peek() != '{') {
    const JsonFields key = take_json_scalar(text_);
    const Field field{0, is_given_in_base64(Part::key, options_)};
    return Record{json_bytes(key.values.front(), Part::key, field, options_, key.line), {}, key.line};
  }
  const JsonFields object = take_json_object(text_, nesting());
  check_left_mark(object, mark_);
  Record record{json_key(object, options_), {}, object.line};
  if (!options_.base64) refuse_unmarked_base64(object);
  if (options_.keys_only) return record;
  record.value = json_value(object, options_);
  return record;
}

}  // namespace norikv::cli
