#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "util/escapes.hpp"

// Inline, because the command uses it too and is not linked to this layer.
namespace norikv::util {

/// Names a file of certificates in an error: "the file PATH", or only "the file" if the text may be a key or another
/// secret that was passed in place of the path.
[[nodiscard]] inline std::string certificate_file_name(std::string_view path) {
  // A key in Base64 has no dot, and can have slashes but then has capitals too. A token's last part is longer than an
  // extension.
  constexpr std::size_t longest_extension = 6;  // "bundle"
  const std::size_t dot = path.rfind('.');
  const bool has_extension = dot != std::string_view::npos && path.size() - dot - 1 <= longest_extension;
  const bool has_folder = path.contains('/');
  const bool has_capitals = std::ranges::any_of(path, [](char letter) { return letter >= 'A' && letter <= 'Z'; });
  const bool looks_like_path = has_extension || (has_folder && !has_capitals);
  const bool is_url = path.contains("://");  // which can have a password
  const bool is_one_plain_line = escaped(path) == path;
  return looks_like_path && !is_url && is_one_plain_line ? "the file " + std::string{path} : "the file";
}

}  // namespace norikv::util
