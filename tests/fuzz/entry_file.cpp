#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "cli/arguments/parse.hpp"
#include "cli/input/entry_reader.hpp"
#include "cli/input/left_entries.hpp"
#include "fuzz/property.hpp"
#include "util/encoding.hpp"

// Files of entries: the result does not depend on how the bytes arrive, survives writing as CSV or escaped TSV and
// reading again, and for a JSON array or map agrees with the library's own parser. The first byte chooses the options.
namespace {

using namespace norikv;
using namespace norikv::cli;
using norikv::fuzz::require;

using Entries = std::vector<std::pair<std::string, std::string>>;

std::optional<Entries> entries_of(std::string_view file, const InputOptions& options, std::size_t chunk = 65536) {
  try {
    EntryReader reader{bytes_of(file, chunk), options};
    Entries entries;
    while (auto record = reader.next()) entries.emplace_back(record->key, record->value);
    return entries;
  } catch (const InputError& error) {
    require(error.line >= 1 && error.line <= file.size() + 1 && !error.message.empty());
    return std::nullopt;
  }
}

void check_as_csv(const Entries& entries) {
  const auto cell = [](const std::string& text) {
    std::string quoted = "\"";
    for (const char letter : text) quoted.append(letter == '"' ? 2 : 1, letter);
    return quoted + '"';
  };
  std::string file;
  for (const auto& [key, value] : entries) {
    if (key.empty()) return;
    file += cell(key) + ',' + cell(value) + "\r\n";
  }
  require(entries_of(file,
                     {.format = FileFormat::csv, .encoding = Encoding::bytes, .delimiter = ',', .has_header = false}) ==
          entries);
}

void check_as_escaped_tsv(const Entries& entries) {
  std::string file;
  for (const auto& [key, value] : entries) {
    if (key.empty()) return;
    file += printable(key) + '\t' + printable(value) + '\n';
  }
  const InputOptions options{.format = FileFormat::escaped_tsv, .encoding = Encoding::bytes, .has_header = false};
  require(entries_of(file, options) == entries);
}

bool has_base64_field(const nlohmann::json& object) {
  for (const auto& field : object.items()) {
    if (equal_but_for_case(field.key(), "base64")) return true;
  }
  return false;
}

void check_with_library(std::string_view file, const Entries& entries) {
  if (!file.starts_with('[') || file.contains('\0')) return;
  const auto array = nlohmann::json::parse(file, nullptr, false);
  if (array.is_discarded()) return;  // more may follow the array
  require(array.size() == entries.size());
  for (std::size_t index = 0; index < entries.size(); ++index) {
    if (!array[index].contains("value") || has_base64_field(array[index])) continue;
    const nlohmann::json& value = array[index]["value"];
    const std::string& stored = entries[index].second;
    require(value == (value.is_string() ? nlohmann::json(stored) : nlohmann::json::parse(stored)));
  }
}

void check_map_with_library(std::string_view file, const Entries& entries) {
  if (!file.starts_with('{') || file.contains('\0')) return;
  const auto object = nlohmann::json::parse(file, nullptr, false);
  if (object.is_discarded()) return;  // more may follow the object
  std::map<std::string, std::string> last;
  for (const auto& [key, value] : entries) last[key] = value;
  require(object.size() == last.size());
  for (const auto& [key, stored] : last) {
    const nlohmann::json& value = object.at(key);
    require(value == (value.is_string() ? nlohmann::json(stored) : nlohmann::json::parse(stored)));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view file = fuzz::text_of(data + 1, size - 1);
  InputOptions options{.has_header = (data[0] & 1U) == 0, .keys_only = (data[0] & 2U) != 0};
  if ((data[0] & 4U) != 0) options.encoding = Encoding::windows1252;
  options.only_lf = (data[0] & 48U) == 16;
  const bool is_json = (data[0] & 15U) == 8;
  if (is_json) options.format = FileFormat::json;
  const bool is_map = (data[0] & 15U) == 9;
  if (is_map) options.format = FileFormat::json_map;
  if ((data[0] & 15U) == 10) options.format = FileFormat::json;  // keys, which may be strings and numbers
  if (!options.format && (data[0] & 64U) != 0) options.format = FileFormat::escaped_tsv;
  options.whole_record = !is_json && !is_map && !options.keys_only && (data[0] & 128U) != 0;

  const std::optional<Entries> entries = entries_of(file, options);
  require(entries == entries_of(file, options, 3));
  require(from_base64(util::base64(file)) == file);
  require(util::is_utf8(printable(file)));
  if (!entries) return 0;
  std::size_t bytes = 0;
  for (const auto& [key, value] : *entries) bytes += key.size() + value.size();
  // A byte of Windows-1252 can become three. A whole row repeats the header.
  require(options.whole_record || bytes <= 3 * file.size());
  const bool follows_options = !is_left_entry(file.substr(0, file.find('\n')));
  for (const auto& [key, value] : *entries)
    require(!follows_options || !options.whole_record || nlohmann::json::accept(value));
  check_as_csv(*entries);
  check_as_escaped_tsv(*entries);
  if (is_json) check_with_library(file, *entries);
  if (is_map && follows_options) check_map_with_library(file, *entries);
  return 0;
}
