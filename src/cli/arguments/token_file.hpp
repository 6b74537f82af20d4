#pragma once

#include <string>

#include <norikv/security.hpp>

#include "cli/output/failure.hpp"

namespace norikv::cli {

/// `token_from_file` for --token-file. Waits at most `limit` for the writer of a pipe.
[[nodiscard]] Outcome<TokenSource> read_token_file(const std::string& path, Duration limit);

}  // namespace norikv::cli
