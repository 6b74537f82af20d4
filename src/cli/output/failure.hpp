#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <tl/expected.hpp>

#include <norikv/error.hpp>

#include "cli/arguments/invocation.hpp"

namespace norikv::cli {

/// Scripts rely on these numbers.
enum class ExitCode : int {
  ok = 0,
  refused = 1,      ///< The key does not exist, a precondition failed, or `status` or `verify` found a problem.
  usage = 2,        ///< The command line, the environment or the input is invalid.
  unreachable = 3,  ///< No node could be reached, or the time ran out.
  other = 4,
};

/// The reason for a non-zero exit code.
struct Failure {
  ExitCode exit_code = ExitCode::other;
  std::string name;  ///< For machines: "usage", "input", "io", "interrupted" and others, or the name of an `ErrorCode`.
  std::string message;           ///< For people: what is wrong and what to do. Empty if it was already printed.
  std::optional<Error> error{};  ///< The client's error, if any.
  std::string told_line{};       ///< The line on stderr that the command has printed instead of a message.
};

template <class T>
using Outcome = tl::expected<T, Failure>;

[[nodiscard]] Failure usage_failure(std::string message);
/// `what` failed with this errno.
[[nodiscard]] Failure system_failure(std::string_view what, int error_number);
/// The failure of `get` for a missing key.
[[nodiscard]] Failure missing_key_failure();
/// Returns a usage failure if `size` (key plus value) exceeds the default limit and `allow_large` is not set.
[[nodiscard]] std::optional<Failure> check_entry(std::size_t size, bool allow_large);
/// Converts a client error to an exit code and a message.
[[nodiscard]] Failure client_failure(Error error, const Target& target);

/// What the transport or a proxy has said about the cause of the error.
[[nodiscard]] std::string detail_of(const Error& error);
/// What to do about a wrong number of shards. It names an option only if the user has set it.
[[nodiscard]] std::string shards_advice(const Target& target);

/// "norikv: MESSAGE" in one line, without the newline.
[[nodiscard]] std::string to_line(const Failure& failure);
/// One JSON object: error, message, exit_code, and what else is known: node, shard, attempts, maybe_applied, cause,
/// expected, actual.
[[nodiscard]] std::string to_json(const Failure& failure);

}  // namespace norikv::cli
