#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include <norikv/version.hpp>

#include "cli/arguments/description.hpp"
#include "cli/arguments/help.hpp"

namespace norikv::cli {
namespace {

/// Keeps dashes and quotes in ASCII, so that examples can be copied.
std::string roff_text(std::string_view text) {
  std::string roff = text.starts_with('.') ? "\\&" : "";
  for (const char letter : text) {
    switch (letter) {
      case '\\':
        roff += "\\e";
        break;
      case '-':
        roff += "\\-";
        break;
      case '\'':
        roff += "\\(aq";
        break;
      case '`':
        roff += "\\(ga";
        break;
      case ',':
      case '|':
        roff += std::string{letter} + "\\:";  // JSON and lists of choices have no spaces to break at
        break;
      default:
        roff += letter;
    }
  }
  return roff;
}

/// The text of --help: running text is filled again, and an indented line with two columns is an item of a list.
std::string roff_paragraphs(std::string_view text) {
  std::string roff = ".PP\n";
  bool in_list = false;
  for (std::size_t end = 0; !text.empty(); text.remove_prefix(std::min(end + 1, text.size()))) {
    end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    const bool was_in_list = std::exchange(in_list, line.starts_with("  "));
    if (const std::size_t gap = line.find("  ", 2); in_list && gap != std::string_view::npos) {
      const std::size_t second = line.find_first_not_of(' ', gap);
      roff += fmt::format(".TP {}\n.B {}\n{}\n", second - 2, roff_text(line.substr(2, gap - 2)),
                          roff_text(line.substr(second)));
    } else if (in_list) {
      roff += fmt::format(".IP \"\" 2\n{}\n", roff_text(line.substr(2)));
    } else {
      if (line.empty() || was_in_list || line.starts_with("--json:")) roff += roff.ends_with(".PP\n") ? "" : ".PP\n";
      if (!line.empty()) roff += roff_text(line) + '\n';
    }
  }
  return roff;
}

std::string roff_option(const OptionDescription& option) {
  return fmt::format(".TP 7\n\\fB{}\\fR \\fI{}\\fR\n{}\n", roff_text(option.name), roff_text(option.type),
                     roff_text(option.help));
}

std::string roff_command(const CommandDescription& command, const CommandDescription& program) {
  std::string options;
  for (const OptionDescription& option : command.options) {
    if (!std::ranges::contains(program.options, option)) options += roff_option(option);
  }
  return fmt::format(".SS \"{}\"\n{}.\n{}{}", roff_text(synopsis(command)), roff_text(command.summary), options,
                     roff_paragraphs(command.details));
}

}  // namespace

std::string man_page(const CommandDescription& program) {
  std::string page = fmt::format(
      ".TH NORIKV 1 \"\" \"norikv {}\"\n.ad l\n.nh\n.SH NAME\nnorikv \\- command\\-line client for the NoriKV "
      "key\\-value store\n.SH SYNOPSIS\n"
      "\\fBnorikv\\fR \\fICOMMAND\\fR [\\fIOPTION\\fR...] [\\fIARGUMENT\\fR...]\n.SH DESCRIPTION\n{}\n",
      version(), roff_text(program.summary));
  for (const CommandDescription& command : program.commands)
    page += fmt::format(".TP 14\n.B {}\n{}\n", roff_text(command.name), roff_text(command.summary));
  page += roff_paragraphs(program.details) + ".SH OPTIONS\nEach command takes those that apply to it.\n";
  for (const OptionDescription& option : program.options) page += roff_option(option);
  page += ".SH COMMANDS\n";
  for (const CommandDescription& command : program.commands) page += roff_command(command, program);
  const auto section = [](const char* title, std::string_view text) {
    return fmt::format(".SH {}\n{}", title, roff_paragraphs(text).substr(std::string_view{".PP\n"}.size()));
  };
  return page + section("EXIT STATUS", help::exit_codes) + section("ENVIRONMENT", help::environment) +
         section("EXAMPLES", help::examples);
}

}  // namespace norikv::cli
