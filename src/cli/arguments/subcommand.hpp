#pragma once

#include <functional>

#include "cli/arguments/options.hpp"

namespace norikv::cli {

using Command = decltype(Invocation::command);

/// One subcommand: its CLI11 definition, and a function that builds the `Command` from the parsed options.
struct Subcommand {
  CLI::App* app;
  SharedOptions own;
  std::function<Command(const Settings&)> take;
};

CLI::App& add_command(CLI::App& program, const char* name, const char* what, const char* more);
/// A positional argument that may be given any number of times.
CLI::Option* add_keys(CLI::App& app, const char* help);
const CLI::Option* add_allow_large(CLI::App& app);
const CLI::Option* add_repeatable(CLI::App& app);

// The commands for data, in data_arguments.cpp.
Subcommand put_entry(CLI::App& program);
Subcommand get_entry(CLI::App& program);
Subcommand del_entry(CLI::App& program);
Subcommand import_entry(CLI::App& program);
Subcommand verify_entry(CLI::App& program);

// The commands that describe the others, in manual_arguments.cpp. `help` must be added last.
Subcommand completion_entry(CLI::App& program);
Subcommand man_entry(CLI::App& program);
Subcommand help_entry(CLI::App& program);
/// The help of the command with this name; that of the program if there is none.
[[nodiscard]] std::string help_of(const CLI::App& program, const std::string& name);
/// The usage error for a word that is no command, or is empty.
[[nodiscard]] std::string no_command(const CLI::App& program, const std::string& word);

}  // namespace norikv::cli
