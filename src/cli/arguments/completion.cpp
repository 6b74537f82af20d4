#include <algorithm>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/arguments/description.hpp"

namespace norikv::cli {
namespace {

/// The text with a backslash before each of the `special` characters.
std::string with_backslashes(std::string_view text, std::string_view special) {
  std::string escaped;
  for (const char letter : text) {
    if (special.contains(letter)) escaped += '\\';
    escaped += letter;
  }
  return escaped;
}

std::string in_zsh_quotes(std::string_view text) {
  std::string quoted = "'";
  for (const char letter : text) quoted += letter == '\'' ? std::string{"'\\''"} : std::string{letter};
  return quoted + "'";
}

std::string in_fish_quotes(std::string_view text) { return "'" + with_backslashes(text, "'\\") + "'"; }

/// The options after which the next word is a value, and not the command.
std::vector<std::string> options_with_value(const CommandDescription& command) {
  std::vector<std::string> names;
  for (const OptionDescription& option : command.options) {
    if (!option.is_positional() && !option.type.empty()) names.push_back(option.name);
  }
  return names;
}

std::string bash_reply(const OptionDescription& option) {
  return option.takes_file() ? "files=1" : fmt::format("words='{}'", option.choices());
}

/// The branch of one command, or that of the program before a command is given.
std::string bash_branch(std::string_view pattern, const CommandDescription& command) {
  std::string values;
  std::string names;
  std::string positional;
  for (const OptionDescription& option : command.options) {
    if (option.is_positional()) {
      positional = bash_reply(option);
      continue;
    }
    names += option.name + ' ';
    if (!option.type.empty()) values += fmt::format("        {}) {} ;;\n", option.name, bash_reply(option));
  }
  if (!command.commands.empty()) {
    positional = "words='";
    for (const CommandDescription& each : command.commands) positional += each.name + ' ';
    positional += "'";
  }
  return fmt::format(
      "    {})\n      case $previous in\n{}        *) if [[ $current == -* ]]; then words='{}'; else {}; fi ;;\n"
      "      esac ;;\n",
      pattern, values, names, positional.empty() ? ":" : positional);
}

std::string zsh_arguments(const CommandDescription& command) {
  std::string specs;
  for (const OptionDescription& option : command.options) {
    const std::string choices = option.choices();
    const std::string action = option.takes_file() ? "_files" : choices.empty() ? " " : "(" + choices + ")";
    const std::string help = with_backslashes(option.help, "[]:\\");
    const std::string spec =
        option.is_positional() ? fmt::format("{}:{}:{}", option.is_repeated ? "*" : "", option.name, action)
        : option.type.empty()
            ? fmt::format("{}[{}]", option.name, help)
            : fmt::format("{}=[{}]:{}:{}", option.name, help, with_backslashes(option.type, ":"), action);
    specs += " \\\n      " + in_zsh_quotes(spec);
  }
  return specs;
}

std::string fish_lines(std::string_view condition, const CommandDescription& command) {
  std::string lines;
  for (const OptionDescription& option : command.options) {
    const std::string choices = option.choices();
    if (option.is_positional() && !option.takes_file() && choices.empty()) continue;
    lines += fmt::format("complete -c norikv -n {}", in_fish_quotes(condition));
    if (!option.is_positional())
      lines += fmt::format(" -l {}{} -d {}", option.name.substr(2),
                           option.type.empty()   ? ""
                           : option.takes_file() ? " -r"
                                                 : " -x",
                           in_fish_quotes(option.help));
    if (option.takes_file()) lines += " -F";
    if (!choices.empty()) lines += " -a " + in_fish_quotes(choices);
    lines += '\n';
  }
  return lines;
}

}  // namespace

std::string OptionDescription::choices() const {
  std::string words = type.contains('|') ? type : "";
  std::ranges::replace(words, '|', ' ');
  return words;
}

std::string bash_completion(const CommandDescription& program) {
  std::string branches = bash_branch("''", program);
  std::vector<std::string> names;
  names.reserve(program.commands.size());
  for (const CommandDescription& command : program.commands) {
    branches += bash_branch(command.name, command);
    names.push_back(command.name);
  }
  // Bash splits words at : and =, so the command is recognised by its name and not by its position.
  return fmt::format(R"(_norikv() {{
  local current=${{COMP_WORDS[COMP_CWORD]}} previous=${{COMP_WORDS[COMP_CWORD-1]}} command= words= files= at
  if [[ $current == = ]]; then current=; elif [[ $previous == = ]]; then previous=${{COMP_WORDS[COMP_CWORD-2]}}; fi
  for ((at = 1; at < COMP_CWORD; at++)); do
    case ${{COMP_WORDS[at]}} in
      {}|=) ((++at)) ;;
      {}) command=${{COMP_WORDS[at]}}; break ;;
    esac
  done
  case $command in
{}  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  if [[ $files ]]; then compopt -o default 2>/dev/null; fi
  return 0
}}
complete -F _norikv norikv
)",
                     fmt::join(options_with_value(program), "|"), fmt::join(names, "|"), branches);
}

std::string zsh_completion(const CommandDescription& program) {
  std::string commands;
  std::string branches;
  for (const CommandDescription& command : program.commands) {
    commands += "\n    " + in_zsh_quotes(command.name + ':' + command.summary);
    branches += fmt::format("    {}) _arguments -S{} ;;\n", command.name, zsh_arguments(command));
  }
  // Without (-), the options of the program would also be taken from the words after the command.
  return fmt::format(R"(#compdef norikv
_norikv() {{
  local curcontext=$curcontext state state_descr line
  local -A opt_args
  local -a subcommands=({})
  _arguments -C{} \
      '(-):command:->command' '(-)*::argument:->argument' && return
  [[ $state == command ]] && {{ _describe command subcommands; return }}
  [[ $state == argument ]] || return
  case $words[1] in
{}  esac
}}
if [[ $zsh_eval_context[-1] == loadautofunc ]]; then _norikv "$@"; else compdef _norikv norikv; fi
)",
                     commands, zsh_arguments(program), branches);
}

std::string fish_completion(const CommandDescription& program) {
  std::string script = fmt::format(R"(function __norikv_command_is
  set -l words (commandline -opc)
  set -e words[1]
  while string match -q -- '-*' "$words[1]"
    if contains -- $words[1] {}
      set -e words[1]
    end
    set -e words[1]
  end
  test "$words[1]" = "$argv[1]"
end
complete -c norikv -f
)",
                                   fmt::join(options_with_value(program), " "));
  script += fish_lines("__norikv_command_is", program);
  for (const CommandDescription& command : program.commands) {
    script += fmt::format("complete -c norikv -n __norikv_command_is -a {} -d {}\n", command.name,
                          in_fish_quotes(command.summary));
    script += fish_lines("__norikv_command_is " + command.name, command);
  }
  return script;
}

}  // namespace norikv::cli
