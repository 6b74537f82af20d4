#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/description.hpp"
#include "cli/arguments/help.hpp"

// The versions of CLI11 differ in whether and how they wrap, and all list the options before the commands.
namespace norikv::cli {
namespace {

constexpr std::size_t help_width = 79;
/// Where the texts of options and of commands begin.
constexpr std::size_t option_column = 26;
constexpr std::size_t command_column = 16;

/// The first word of the text. JSON has no spaces, so a word also ends with a comma before a quote.
std::string_view first_word(std::string_view text) {
  const std::size_t comma = text.find(",\"");
  return text.substr(0, std::min(text.find(' '), comma == std::string_view::npos ? comma : comma + 1));
}

/// Continues `line` with the text, in as many lines as it needs. The later ones are indented as far as `line` is long.
std::string filled(std::string line, std::string_view text) {
  const std::size_t indent = line.size();
  std::string lines;
  for (bool follows_space = false; !text.empty();) {
    const std::string_view word = first_word(text);
    if (line.size() > indent && line.size() + (follows_space ? 1 : 0) + word.size() > help_width) {
      lines += std::exchange(line, std::string(indent, ' ')) + '\n';
    } else if (follows_space) {
      line += ' ';
    }
    line += word;
    text.remove_prefix(word.size());
    follows_space = text.starts_with(' ');
    if (follows_space) text.remove_prefix(1);
  }
  return lines + line + '\n';
}

std::string help_item(std::string_view term, std::string_view text, std::size_t column) {
  if (term.size() + 4 > column) return fmt::format("  {}\n", term) + filled(std::string(column, ' '), text);
  return filled(fmt::format("  {:<{}}", term, column - 2), text);
}

/// Running text is filled again. An indented line is an item of a list if it has two columns, and otherwise an example.
std::string help_paragraphs(std::string_view text) {
  std::string page;
  std::string running;
  const auto end_running = [&] {
    if (!running.empty()) page += filled("", std::exchange(running, {}));
  };
  for (std::size_t end = 0; !text.empty(); text.remove_prefix(std::min(end + 1, text.size()))) {
    end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    const bool is_running = !line.empty() && !line.starts_with("  ");
    if (!is_running || line.starts_with("--json:")) end_running();
    if (is_running) {
      if (!running.empty() && !(running.ends_with(',') && line.starts_with('"') && running.contains('{')))
        running += ' ';
      running += line;
    } else if (const std::size_t gap = line.find("  ", 2); gap != std::string_view::npos) {
      const std::size_t second = line.find_first_not_of(' ', gap);
      page += help_item(line.substr(2, gap - 2), line.substr(second), second);
    } else {
      page += fmt::format("{}\n", line);
    }
  }
  end_running();
  return page;
}

std::string help_options(const CommandDescription& command) {
  std::string arguments;
  std::string options;
  for (const OptionDescription& option : command.options) {
    const bool has_value = !option.is_positional() && !option.type.empty();
    std::string& section = option.is_positional() ? arguments : options;
    section += help_item(has_value ? option.name + ' ' + option.type : option.name, option.help, option_column);
  }
  return fmt::format("{}{}\nOptions:\n{}", arguments.empty() ? "" : "\nArguments:\n", arguments, options);
}

}  // namespace

std::string synopsis(const CommandDescription& command) {
  std::string text = "norikv " + command.name;
  for (const OptionDescription& option : command.options) {
    if (!option.is_positional()) continue;
    const std::string name = option.name + (option.is_repeated ? "..." : "");
    text += option.is_required ? " " + name : " [" + name + "]";
  }
  return text;
}

std::string program_help(const CommandDescription& program) {
  std::string page = filled("", program.summary) + "\nUsage: norikv COMMAND [OPTION...] [ARGUMENT...]\n\nCommands:\n";
  for (const CommandDescription& command : program.commands)
    page += help_item(command.name, command.summary, command_column);
  return fmt::format("{}\nExamples:\n{}{}\n{}\nEnvironment:\n{}\nExit codes:\n{}", page,
                     help_paragraphs(help::examples), help_options(program), help_paragraphs(program.details),
                     help_paragraphs(help::environment), help_paragraphs(help::exit_codes));
}

std::string command_help(const CommandDescription& command) {
  return fmt::format("{}\nUsage: {} [OPTION...]\n{}\n{}", filled("", command.summary), synopsis(command),
                     help_options(command), help_paragraphs(command.details));
}

}  // namespace norikv::cli
