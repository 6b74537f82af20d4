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

InputError missing_field(Part part, const JsonFields& object, const InputOptions& options) {
  if (has_field(object, "kvs"))
    return {object.line, "this looks like the output of etcdctl: pipe it through jq .kvs, and pass --base64 both"};
  std::vector<std::string> names(std::min<std::size_t>(object.names.size(), 8));
  std::transform(object.names.begin(), object.names.begin() + std::ssize(names), names.begin(), in_quotes);
  return {object.line, fmt::format("the object has no field {} (it has {}{}): name the field with --{}-field",
                                   in_quotes(field_name(part, options)),
                                   names.empty() ? "none" : fmt::format("{}", fmt::join(names, ", ")),
                                   names.size() < object.names.size() ? " and more" : "", to_string(part))};
}

std::string json_part(Part part, const JsonFields& object, const InputOptions& options) {
  const std::optional<Field> field = find_field(part, object.names, options, object.line);
  if (!field) throw missing_field(part, object, options);
  const JsonFields::Value& value = object.values[field->index];
  if (!value.is_string && field->is_base64)
    throw InputError{object.line, fmt::format("the {} is in base64, so it must be a string", to_string(part))};
  if (!value.is_string && part == Part::key && value.text.find_first_of("-0123456789") != 0)
    throw InputError{object.line, fmt::format("the key must be a string or a number, not {}", in_quotes(value.text))};
  return field_bytes(value.text, part, *field, options, object.line);
}

}  // namespace

/// Takes what stands between objects. Returns false at the end of the text.
bool JsonReader::find_object() {
  for (;; text_.take()) {
    while (place_ == Place::outside && text_.try_take(byte_order_mark)) {  // files may have been joined
    }
    const int byte = text_.peek();
    if (byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r') continue;
    if (byte == '{' && place_ != Place::after_element) return true;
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

std::optional<Record> JsonReader::next() {
  if (!find_object()) return std::nullopt;
  const JsonFields object = take_json_object(text_);
  if (place_ != Place::outside) place_ = Place::after_element;
  Record record{json_part(Part::key, object, options_), {}, object.line};
  if (!options_.base64) refuse_unmarked_base64(object);
  if (!options_.keys_only) record.value = json_part(Part::value, object, options_);
  return record;
}

}  // namespace norikv::cli
