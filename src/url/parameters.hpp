#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "url/parse.hpp"

namespace norikv::url {

/// What is wrong, without the text that is wrong; nothing if all is well.
using Problem = std::optional<std::string>;

/// One parameter of a URL.
struct Parameter {
  std::string_view name;
  /// Applies a value, which is decoded and not empty.
  Problem (*apply)(Settings& settings, const std::string& value);
  /// Nothing would reveal a wrong value later, so one that looks like a mistake is refused.
  bool takes_any_text = false;
};

[[nodiscard]] std::span<const Parameter> parameters();

/// Checks the parameters that depend on each other. The problem is a whole message.
[[nodiscard]] Problem check_together(const Settings& settings);

}  // namespace norikv::url
