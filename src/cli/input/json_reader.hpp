#pragma once

#include <cstdint>
#include <optional>

#include "cli/input/fields.hpp"

namespace norikv::cli {

/// Reads entries from JSON objects that follow each other or stand in an array, one object at a time.
class JsonReader {
 public:
  JsonReader(Text& text, const InputOptions& options) : text_(text), options_(options) {}
  [[nodiscard]] std::optional<Record> next();

 private:
  enum class Place : std::uint8_t { outside, after_bracket, after_element, after_comma };
  bool find_object();

  Text& text_;
  const InputOptions& options_;
  Place place_ = Place::outside;
};

}  // namespace norikv::cli
