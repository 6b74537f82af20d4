#pragma once

#include <cstdint>
#include <optional>

#include "cli/input/fields.hpp"
#include "cli/input/json_object.hpp"
#include "cli/input/left_entries.hpp"

namespace norikv::cli {

/// Reads entries from JSON objects that follow each other or stand in an array, one object at a time. In the format
/// json-map each member of an object is an entry. If only keys are read, a string or a number may replace an object.
class JsonReader {
 public:
  JsonReader(Text& text, const InputOptions& options, LeftMark mark) : text_(text), options_(options), mark_(mark) {}
  [[nodiscard]] std::optional<Record> next();

 private:
  enum class Place : std::uint8_t { outside, after_bracket, after_element, after_comma };
  bool find_element();
  bool find_member();
  std::optional<Record> next_member();
  [[nodiscard]] Nesting nesting() const { return place_ == Place::outside ? Nesting::top_level : Nesting::in_array; }

  Text& text_;
  const InputOptions& options_;
  const LeftMark mark_;
  Place place_ = Place::outside;
  bool is_in_map_ = false;
};

}  // namespace norikv::cli
