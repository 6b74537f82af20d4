#include "cli/output/json.hpp"

#include <cstddef>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "util/encoding.hpp"
#include "util/escapes.hpp"

namespace norikv::cli {
namespace {

using Json = nlohmann::ordered_json;

/// JSON permits some characters that terminals act on, so the library does not escape them.
std::string serialised(const Json& json) {
  const std::string dumped = json.dump(-1, ' ', false, Json::error_handler_t::replace);
  std::string text;
  text.reserve(dumped.size());
  for (std::string_view rest = dumped; !rest.empty();) {
    const std::string_view character = rest.substr(0, util::utf8_length(rest));
    if (util::is_control(character)) {
      const std::string quoted = Json(character).dump(-1, ' ', true);
      text.append(quoted, 1, quoted.size() - 2);
    } else {
      text += character;
    }
    rest.remove_prefix(character.size());
  }
  return text;
}

}  // namespace

std::string json_string(std::string_view text) { return serialised(text); }

struct JsonObject::Fields {
  Json object = Json::object();
};

JsonObject::JsonObject() : fields_(std::make_unique<Fields>()) {}
JsonObject::~JsonObject() = default;

JsonObject& JsonObject::text(std::string_view name, std::string_view value) {
  fields_->object[std::string{name}] = value;
  return *this;
}

JsonObject& JsonObject::bytes(std::string_view name, std::string_view value) {
  if (util::is_utf8(value)) return text(name, value);
  return text(fmt::format("{}_base64", name), util::base64(value));
}

JsonObject& JsonObject::number(std::string_view name, std::uint64_t value) {
  fields_->object[std::string{name}] = value;
  return *this;
}

JsonObject& JsonObject::raw(std::string_view name, std::string_view json) {
  fields_->object[std::string{name}] = Json::parse(json);
  return *this;
}

std::string JsonObject::str() const { return serialised(fields_->object); }

}  // namespace norikv::cli
