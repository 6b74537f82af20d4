#pragma once

#include <string>
#include <vector>

// The command line as plain values, taken from the definitions behind --help, and the texts that are made from them.
namespace norikv::cli {

struct OptionDescription {
  std::string name;  ///< "--ttl", or "KEY" for a positional argument.
  std::string type;  ///< Of its value: "TIME", "FILE", or choices as in "grpc|h2". Empty for a flag.
  std::string help;
  bool is_required = false;
  bool is_repeated = false;

  [[nodiscard]] bool is_positional() const { return !name.starts_with('-'); }
  [[nodiscard]] bool takes_file() const { return type == "FILE" || name == "FILE"; }
  /// Separated by spaces; empty if it takes any text.
  [[nodiscard]] std::string choices() const;

  friend bool operator==(const OptionDescription&, const OptionDescription&) = default;
};

struct CommandDescription {
  std::string name;
  std::string summary;
  std::string details;
  std::vector<OptionDescription> options{};
  std::vector<CommandDescription> commands{};
};

/// "norikv import FILE", with the positional arguments.
[[nodiscard]] std::string synopsis(const CommandDescription& command);

/// The text of --help, for a terminal of 80 columns.
[[nodiscard]] std::string program_help(const CommandDescription& program);
[[nodiscard]] std::string command_help(const CommandDescription& command);

[[nodiscard]] std::string bash_completion(const CommandDescription& program);
[[nodiscard]] std::string zsh_completion(const CommandDescription& program);
[[nodiscard]] std::string fish_completion(const CommandDescription& program);
/// In roff.
[[nodiscard]] std::string man_page(const CommandDescription& program);

}  // namespace norikv::cli
