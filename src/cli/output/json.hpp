#pragma once

#include <concepts>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

// JSON as the command prints it: one object per line, without control characters. The library that writes it is kept
// out of this header, because it takes seconds to compile.
namespace norikv::cli {

/// A JSON string, quotes included. Bytes that are not UTF-8 are replaced by U+FFFD.
[[nodiscard]] std::string json_string(std::string_view text);

/// One JSON object, with its fields in the order of the calls.
class JsonObject {
 public:
  JsonObject();
  ~JsonObject();

  /// A string, as `json_string` writes it.
  JsonObject& text(std::string_view name, std::string_view value);
  /// Any bytes: as `name` if they are UTF-8, else in base64 as `name` + "_base64".
  JsonObject& bytes(std::string_view name, std::string_view value);
  JsonObject& number(std::string_view name, std::uint64_t value);
  JsonObject& boolean(std::string_view name, std::same_as<bool> auto value) {
    return raw(name, value ? "true" : "false");
  }
  /// Adds a value that is already serialised.
  JsonObject& raw(std::string_view name, std::string_view json);

  [[nodiscard]] std::string str() const;

 private:
  struct Fields;
  std::unique_ptr<Fields> fields_;
};

}  // namespace norikv::cli
