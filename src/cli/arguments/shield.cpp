#include "cli/arguments/shield.hpp"

#include <algorithm>
#include <cstddef>

namespace norikv::cli {
namespace {

constexpr char mark = '=';
/// Begins the mark of a word that follows "--".
constexpr std::string_view mark_after_options = "=--";

bool is_option(std::string_view word) { return word.size() > 1 && word.front() == '-'; }

std::string marked(const std::string& text, std::size_t position, std::string_view start = {&mark, 1}) {
  return std::string{start} + std::to_string(position) + mark + text;
}

/// Marks the value in "--name=value".
std::string shield_option(const std::string& word, std::size_t position) {
  const std::size_t equals = word.find('=');
  if (equals == std::string::npos) return word;
  return word.substr(0, equals + 1) + marked(word.substr(equals + 1), position);
}

}  // namespace

Shielded shield(const std::vector<std::string>& arguments, const std::vector<std::string>& takes_text) {
  Shielded shielded;
  bool options_ended = false;
  bool text_follows = false;
  for (std::size_t position = 1; position <= arguments.size(); ++position) {
    const std::string& word = arguments[position - 1];
    if (options_ended || word != "--") shielded.positions.push_back(position);
    if (!options_ended && word == "--") {
      options_ended = true;  // not passed to CLI11: a marked word never looks like an option
    } else if (!options_ended && is_option(word)) {
      text_follows = std::find(takes_text.begin(), takes_text.end(), word) != takes_text.end();
      shielded.words.push_back(shield_option(word, position));
      continue;
    } else if (options_ended) {
      shielded.words.push_back(marked(word, position, mark_after_options));
    } else if (shielded.command.empty() && !text_follows) {
      shielded.command = word;
      shielded.words.push_back(word);
    } else {
      shielded.words.push_back(marked(word, position));
    }
    text_follows = false;
  }
  return shielded;
}

std::string unshield(std::string_view word) {
  // The only unmarked values are option values that begin with a dash.
  if (!word.empty() && word.front() == mark) word.remove_prefix(word.find(mark, 1) + 1);
  return std::string{word};
}

bool follows_double_dash(std::string_view word) { return word.starts_with(mark_after_options); }

}  // namespace norikv::cli
