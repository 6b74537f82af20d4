#pragma once

#include <string>

#include <norikv/types.hpp>

#include "cli/output/failure.hpp"

namespace norikv::cli {

/// A token from --token-file.
struct TokenFile {
  std::string token;
  bool has_more_lines = false;  ///< More lines follow the token.
  bool is_regular = false;      ///< A regular file, which unlike a pipe or terminal can be read again.
};

/// Reads the first line that is not blank. Waits at most `limit` for the writer of a pipe.
[[nodiscard]] Outcome<TokenFile> read_token_file(const std::string& path, Duration limit);

}  // namespace norikv::cli
