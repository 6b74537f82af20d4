#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/arguments/description.hpp"
#include "cli/arguments/help.hpp"
#include "cli/arguments/subcommand.hpp"
#include "cli/arguments/suggestion.hpp"

namespace norikv::cli {
namespace {

CommandDescription description_of(const CLI::App& app) {
  CommandDescription command{app.get_name(), app.get_description(), app.get_footer()};
  for (const CLI::Option* option : app.get_options()) {
    const bool is_flag = option->get_items_expected_max() == 0;
    command.options.push_back({option->get_name(), is_flag ? "" : option->get_type_name(), option->get_description(),
                               option->get_required(), option->get_expected_max() > 1});
  }
  for (const CLI::App* each : app.get_subcommands([](const CLI::App*) { return true; }))
    command.commands.push_back(description_of(*each));
  return command;
}

std::vector<std::string> command_names(const CLI::App& program) {
  std::vector<std::string> names;
  for (const CLI::App* each : program.get_subcommands([](const CLI::App*) { return true; }))
    names.push_back(each->get_name());
  return names;
}

}  // namespace

std::string help_of(const CLI::App& program, const std::string& name) {
  const CommandDescription description = description_of(program);
  for (const CommandDescription& command : description.commands) {
    if (command.name == name) return command_help(command);
  }
  return program_help(description);
}

std::string no_command(const CLI::App& program, const std::string& word) {
  const std::vector<std::string> names = command_names(program);
  if (word.empty()) return fmt::format("name a command: {} (see norikv --help)", fmt::join(names, ", "));
  if (const std::optional<std::string> likely = likely_name(word, names))
    return fmt::format("{} is not a command: did you mean {}? (see norikv --help)", in_quotes(word), *likely);
  return fmt::format("the given word is not a command: use one of {}", fmt::join(names, ", "));
}

Subcommand completion_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "completion", "Print the completion script for a shell", help::completion_more);
  const CLI::Option* shell = add_text(app, "SHELL", "bash|zsh|fish", "The shell that reads the script")->required();
  return {&app, {}, [shell, &program](const Settings&) -> Command {
            const std::string name = *given(shell);
            if (name == "bash") return Show{bash_completion(description_of(program))};
            if (name == "zsh") return Show{zsh_completion(description_of(program))};
            if (name == "fish") return Show{fish_completion(description_of(program))};
            throw UsageError{"the shell is not known: use one of bash, zsh, fish"};
          }};
}

Subcommand man_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "man", "Print the man page in roff", help::man_more);
  return {&app, {}, [&program](const Settings&) -> Command { return Show{man_page(description_of(program))}; }};
}

Subcommand help_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "help", "Print the help of a command", help::help_more);
  const std::vector<std::string> names = command_names(program);
  const std::string choices = fmt::to_string(fmt::join(names, "|"));
  const CLI::Option* command = add_text(app, "COMMAND", choices.c_str(), "Without it, the list of commands");
  return {&app, {}, [command, names, &program](const Settings&) -> Command {
            const std::string name = given(command).value_or("");
            if (!name.empty() && !std::ranges::contains(names, name)) throw UsageError{no_command(program, name)};
            return Show{help_of(program, name)};
          }};
}

}  // namespace norikv::cli
