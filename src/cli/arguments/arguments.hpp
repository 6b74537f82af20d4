#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/arguments/invocation.hpp"
#include "cli/output/failure.hpp"

namespace norikv::cli {

/// Looks up an environment variable; returns nullopt if it is not set.
using Environment = std::function<std::optional<std::string>(const char* name)>;

/// Reads a command line (without the program's name). Fails with ExitCode::usage only.
[[nodiscard]] Outcome<Invocation> parse_arguments(const std::vector<std::string>& arguments,
                                                  const Environment& environment);

/// Whether a possibly invalid command line contains --json, so that usage errors can be printed as JSON too.
[[nodiscard]] bool asks_for_json(const std::vector<std::string>& arguments);

}  // namespace norikv::cli
