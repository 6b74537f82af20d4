#include "cli/arguments/token_file.hpp"

#include <utility>

#include <norikv/token_file.hpp>

namespace norikv::cli {

Outcome<TokenSource> read_token_file(const std::string& path, Duration limit) {
  return token_from_file(path, {.wait = limit, .name = "--token-file"}).map_error([](Error error) {
    if (error.code != ErrorCode::deadline_exceeded) return usage_failure(std::move(error.message));
    return Failure{ExitCode::unreachable, std::string{to_string(error.code)}, std::move(error.message)};
  });
}

}  // namespace norikv::cli
