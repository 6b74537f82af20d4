#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace norikv::cli {

/// The name of a command or option that the user has probably meant: one with few typing errors, one that begins with
/// the word, or the command that other tools call so.
[[nodiscard]] std::optional<std::string> likely_name(std::string_view word, const std::vector<std::string>& names);

}  // namespace norikv::cli
