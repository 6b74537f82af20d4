#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

// Escapes arguments for CLI11, which interprets some of them ("{}" and "[a,b]" are lists, "++" ends a subcommand). Keys
// and values may be any text, so every word other than an option name or the subcommand is prefixed with a mark.
// The mark contains the position of the word, which tells equal words apart, and says whether it follows "--".
namespace norikv::cli {

/// The command line to pass to CLI11: same order, values marked, "--" applied and removed.
struct Shielded {
  std::vector<std::string> words;
  /// For each word, its position among the arguments, from 1.
  std::vector<std::size_t> positions;
  /// The subcommand: the first word that is neither an option nor an option's value. Empty if there is none.
  std::string command;
};

/// `takes_text` lists the top-level options that take a value, such as "--nodes".
[[nodiscard]] Shielded shield(const std::vector<std::string>& arguments, const std::vector<std::string>& takes_text);

/// Removes the mark.
[[nodiscard]] std::string unshield(std::string_view word);

/// Whether a marked word was given after "--".
[[nodiscard]] bool follows_double_dash(std::string_view word);

}  // namespace norikv::cli
