#include "cli/output/json.hpp"

#include <cstddef>

#include <fmt/format.h>

#include "util/encoding.hpp"

namespace norikv::cli {

std::string json_string(std::string_view text) {
  std::string json = "\"";
  for (std::size_t length = 0; !text.empty(); text.remove_prefix(length)) {
    length = util::utf8_length(text);
    const char letter = length == 0 ? '?' : text.front();
    const auto code = static_cast<unsigned char>(letter);
    if (length > 1) {
      json += text.substr(0, length);
    } else if (letter == '"' || letter == '\\') {
      json += '\\';
      json += letter;
    } else if (letter == '\n') {
      json += "\\n";
    } else if (letter == '\t') {
      json += "\\t";
    } else if (code < 0x20 || code == 0x7f) {
      json += fmt::format("\\u{:04x}", static_cast<unsigned>(code));
    } else {
      json += letter;
    }
    length = std::max<std::size_t>(length, 1);
  }
  return json + '"';
}

JsonObject& JsonObject::text(std::string_view name, std::string_view value) { return raw(name, json_string(value)); }

JsonObject& JsonObject::bytes(std::string_view name, std::string_view value) {
  if (util::is_utf8(value)) return text(name, value);
  return text(fmt::format("{}_base64", name), util::base64(value));
}

JsonObject& JsonObject::number(std::string_view name, std::uint64_t value) { return raw(name, fmt::to_string(value)); }

JsonObject& JsonObject::raw(std::string_view name, std::string_view json) {
  if (body_.size() > 1) body_ += ',';
  body_ += json_string(name);
  body_ += ':';
  body_ += json;
  return *this;
}

}  // namespace norikv::cli
