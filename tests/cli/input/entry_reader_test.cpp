#include "cli/input/entry_reader.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cli/input/key_list.hpp"
#include "cli/input/last_entries.hpp"
#include "support/catch.hpp"

namespace norikv::entry_reader_test {

using namespace norikv::cli;
using namespace std::string_literals;

namespace {

using Entries = std::vector<std::pair<std::string, std::string>>;

Entries drain(ReadBytes bytes, const InputOptions& options) {
  EntryReader reader{std::move(bytes), options};
  Entries entries;
  while (auto record = reader.next()) entries.emplace_back(record->key, record->value);
  return entries;
}

/// The entries of a file, which must not depend on how its bytes arrive.
Entries entries_of(const std::string& file, const InputOptions& options = {}) {
  try {
    Entries entries = drain(bytes_of(file), options);
    CHECK(drain(bytes_of(file, 1), options) == entries);
    return entries;
  } catch (const InputError& error) {
    FAIL(error.line << ": " << error.message);
    return {};
  }
}

/// "LINE: MESSAGE".
std::string refusal(ReadBytes bytes, const InputOptions& options = {}) {
  try {
    (void)drain(std::move(bytes), options);
    return "0: accepted";
  } catch (const InputError& error) {
    return std::to_string(error.line) + ": " + error.message;
  }
}

void check_refusal(const std::string& file, int line, const std::string& cause, const InputOptions& options = {}) {
  const std::string message = refusal(bytes_of(file), options);
  CAPTURE(file, message);
  CHECK(message.starts_with(std::to_string(line) + ": "));
  CHECK(message.contains(cause));
}

std::string in_utf16(const std::u16string& text, Encoding order) {
  std::string bytes;
  for (const char16_t unit : text) {
    const auto high = static_cast<char>(unit >> 8U);
    const auto low = static_cast<char>(unit);
    bytes += order == Encoding::utf16be ? std::string{high, low} : std::string{low, high};
  }
  return bytes;
}

/// `start`, and then `filler` for ever.
ReadBytes endless(const std::string& start, char filler) {
  return [start, filler, first = true](std::span<char> buffer) mutable {
    std::ranges::fill(buffer, filler);
    if (std::exchange(first, false)) start.copy(buffer.data(), buffer.size());
    return buffer.size();
  };
}

}  // namespace

TEST_CASE("a table gives the same entries however it was saved") {
  const std::string file =
      GENERATE("key,value\n007, x \nb,\n", "key,value\n007, x \nb,", "key,value\r\n007, x \r\nb,\r\n",
               "key,value\r007, x \rb,\r", "\xef\xbb\xbfkey,value\n007, x \nb,\n", "key;value\n007; x \nb;\n",
               "key\tvalue\n007\t x \nb\t\n", "key|value\n007| x \nb|\n", "sep=;\r\nkey;value\n007; x \nb;\n",
               "KEY,Value\n007, x \nb,\n", "\n,\nkey,value\n\n007, x \n,\n  \nb,\n\n",
               "Report,\nof May\n\nkey,value\n007, x \nb,\n", "Report, May\nkey;value\n007; x \nb;\n",
               "\"key\",\"value\"\n\"007\",\" x \"\n\"b\",\"\"\n",
               "\"key\"\t\"value\"\n\"007\"\t\" x \"\n\"b\"\t\"\"\n", ",value,\"a\nb\",key\n0, x ,,007\n1,,z,b\n",
               "key,value,,\n007, x ,,\nb,,,\n", "key,value_base64\n007,IHgg\nb,\n");
  CAPTURE(file);
  CHECK(entries_of(file) == Entries{{"007", " x "}, {"b", ""}});
}

TEST_CASE("quotes keep delimiters, quotes and line breaks as they are") {
  CHECK(entries_of("key,value\r\n\"a,b\",\"1\r\n\"\"2\"\"\n\"\r\nc,5\" disk\r\n") ==
        Entries{{"a,b", "1\r\n\"2\"\n"}, {"c", "5\" disk"}});
}

TEST_CASE("UTF-16 and Windows-1252 are stored as UTF-8") {
  const Encoding order = GENERATE(Encoding::utf16le, Encoding::utf16be);
  const std::u16string text = u"key,value\r\n\u00e9,\u20ac\U0001f600\r\n";
  const Entries expected{{"\u00e9", "\u20ac\U0001f600"}};
  CHECK(entries_of(in_utf16(u"\ufeff" + text, order)) == expected);
  CHECK(entries_of(in_utf16(text, order), {.encoding = order}) == expected);
  check_refusal(in_utf16(text, order), 1, "--encoding "s + std::string{to_string(order)});
  check_refusal(in_utf16(u"\ufeff" + text + char16_t{0xd83d} + u",xyz", order), 3, "UTF-16");
  const std::string western = "key,value\n\xe9,\x80\n";
  check_refusal(western, 2, "--encoding windows-1252");
  CHECK(entries_of(western, {.encoding = Encoding::windows1252}) == Entries{{"\u00e9", "\u20ac"}});
  CHECK(entries_of(western, {.encoding = Encoding::bytes}) == Entries{{"\xe9", "\x80"}});
}

TEST_CASE("a first row that may or may not be a header is not guessed at") {
  check_refusal("id,name\n1,a\n", 1, "--no-header");
  CHECK(entries_of("id,name\n1,a\n", {.key_field = "ID", .value_field = "name"}) == Entries{{"1", "a"}});
  CHECK(entries_of("id;name\n1;a,b\n", {.has_header = false}) == Entries{{"id", "name"}, {"1", "a,b"}});
  CHECK(entries_of("a,b,c\n", {.key_field = "3", .value_field = "1", .has_header = false}) == Entries{{"c", "a"}});
  check_refusal("a,1\nkey,value\nb,2\n", 1, "--skip-lines 1");
  CHECK(entries_of("a,1\r\nkey,value\r\nb,2\r\n", {.skip_lines = 1}) == Entries{{"b", "2"}});
  check_refusal("a;1,5\n", 1, "--delimiter", {.has_header = false});
  check_refusal("a,1,5\n", 1, "column 3 is not empty", {.has_header = false});
}

TEST_CASE("without a header, a first row whose cells hold only white space is an entry") {
  const InputOptions options{.has_header = false};
  CHECK(entries_of("\" \",\"\"\na,1\n", options) == Entries{{" ", ""}, {"a", "1"}});
  CHECK(entries_of(" , \na,1\n", options) == Entries{{" ", " "}, {"a", "1"}});
  CHECK(entries_of(" \n,\n\"\",\"\"\na,1\n", options) == Entries{{"a", "1"}});
}

TEST_CASE("a skipped title is reported") {
  CHECK(EntryReader{bytes_of("Prices\n\nkey,value\n"), {}}.note() ==
        "the header is in line 3; skipped the title \"Prices\"");
}

TEST_CASE("a wrong table is refused with line and cause") {
  check_refusal("key,value\n\"a\nb\",1\r\nc,1,5\n", 4, "3 columns");
  check_refusal("key\tvalue\na\tone\ntwo\n", 3, "line break");
  check_refusal("key,value\na,\"1\nb,2\n", 2, "never closed");
  check_refusal("key,value\na,\"1\"2\n", 2, "after its closing quote");
  check_refusal("key,value\n,1\n", 2, "key is empty");
  check_refusal("key,value,\na,1,5\n", 2, "column 3 is not empty");
  check_refusal("key, value\na, 1\n", 1, "white space");
  check_refusal("key,value,value_base64\n", 1, "could hold the value");
  check_refusal("key,value\na,1\nkey,value\n", 3, "repeats the header");
  check_refusal(
      "key,value\na,1\n\xef\xbb\xbf"
      "b,2\n",
      3, "byte-order mark");
  check_refusal("key,value\na,x!\n", 2, "base64", {.base64 = Base64::value});
  check_refusal("Title\nkey,val\na,1\n", 2, "no column \"value\"");
  check_refusal("// note\n{\"key\":1}\n", 2, "--skip-lines 1");
  check_refusal("PK\x03\x04", 1, "workbook");
}

TEST_CASE("a footer is named as such") {
  for (const std::string footer : {"(2 rows)", "(1 row)", "(2 Zeilen)", "(2 rows affected)"}) {
    const std::string cause = '"' + footer + "\" looks like a footer";
    check_refusal("key|value\na|1\n" + footer + "\n", 3, cause, {.format = FileFormat::raw_tsv, .delimiter = '|'});
    check_refusal("key,value\ra,1\r\r" + footer + "\r", 4, cause);
  }
  check_refusal("key,value\na,1\nEnd of report\n", 3, "footer");
  CHECK(entries_of("key,value\n(2 rows),(2 rows)\n") == Entries{{"(2 rows)", "(2 rows)"}});
}

TEST_CASE("quotes are not advised for a format that has none") {
  check_refusal("key\tvalue\na\t1\t2\n", 2, "needs another format", {.format = FileFormat::raw_tsv});
  check_refusal("key\tvalue\na\t1\t2\n", 2, "needs an escape", {.format = FileFormat::escaped_tsv});
}

TEST_CASE("quotes in TSV are dropped only if the header or an option shows that they are quoting") {
  const std::string file = "key\tvalue\na\t\"x\"\n";
  check_refusal(file, 2, "--format raw-tsv");
  CHECK(entries_of(file, {.format = FileFormat::tsv}) == Entries{{"a", "x"}});
  CHECK(entries_of(file, {.format = FileFormat::raw_tsv}) == Entries{{"a", "\"x\""}});
  const std::string rows = "a\t\"open\nb\tmid\nc\t5\"\n";
  const Entries joined{{"a", "open\nb\tmid\nc\t5"}};
  check_refusal("key\tvalue\n" + rows, 2, "--format raw-tsv");
  check_refusal("key\tvalue\na\t\"1\"\"2\"\n", 2, "--format raw-tsv");
  CHECK(entries_of("key\tvalue\n" + rows, {.format = FileFormat::raw_tsv}) ==
        Entries{{"a", "\"open"}, {"b", "mid"}, {"c", "5\""}});
  CHECK(entries_of("key\tvalue\n" + rows, {.format = FileFormat::tsv}) == joined);
  CHECK(entries_of("\"key\"\t\"value\"\n" + rows) == joined);
}

TEST_CASE("a second header is refused in any letter case and order") {
  for (const std::string header : {"Key,Value", "value,key", "VALUE, key", "key,value_base64"}) {
    check_refusal("key,value\na,1\n" + header + "\n", 3, "repeats the header");
    check_refusal("key,value\na,1\n" + header + "\n", 3, "repeats the header",
                  {.format = FileFormat::csv, .keys_only = true});
  }
  check_refusal("key,value,note\na,1,\ncomment,value,key\n", 3, "repeats the header");
  CHECK(entries_of("key,value\nkey,key\nvalue,1\n") == Entries{{"key", "key"}, {"value", "1"}});
  CHECK(entries_of("key,value\nvalue,key\n", {.has_header = false, .skip_lines = 1}) == Entries{{"value", "key"}});
}

TEST_CASE("JSON may be lines, indented objects or an array") {
  const std::string file =
      GENERATE(R"({"key":"a","value":"\u00e9\"}"})"
               "\r\n\r\n"
               R"({"x":{"key":"no"},"Value":"","KEY":7})",
               "\xef\xbb\xbf [\n{\n \"key\": \"a\",\n \"value\": \"\u00e9\\\"}\"\n},\n{\"key\":7,\"value\":\"\"}]\n",
               R"([{"key_base64":"YQ==","value_base64":"w6kifQ"}][]{"key":"7","value":""})");
  CHECK(entries_of(file) == Entries{{"a", "\u00e9\"}"}, {"7", ""}});
}

TEST_CASE("a JSON value that is no string is stored as its source text") {
  const std::string value = GENERATE("123456789012345678901234567890", "1.10", "-0", "1E5", "null", "true", "[ 1,2 ]",
                                     R"({"b": "\u00e9,:}", "a": [{}]})");
  CHECK(entries_of(R"({"value": )" + value + R"( ,"key":"k"})") == Entries{{"k", value}});
  CHECK(entries_of(R"({"key":"k","value":)" + value + "}") == Entries{{"k", value}});
}

TEST_CASE("wrong JSON is refused with line and cause") {
  const std::string good = "{\"key\":\"a\",\"value\":1}\n";
  check_refusal(good + "{\"key\":\"b\",\"value\":01}\n", 2, "invalid JSON");
  check_refusal(good + "{\"key\":\"b\",\"value\":1\n" + good, 3, "begins in line 2");
  check_refusal(good + "{\"key\":\"b\n" + good, 2, "invalid JSON");
  check_refusal(good + "{\"key\":\"b\"", 2, "ends inside");
  check_refusal(good + "{\"key\":\"b\",\"val\":1}", 2, "--value-field");
  check_refusal(good + "{\"key\":null,\"value\":1}", 2, "string or a number");
  check_refusal(good + "{\"key\":\"b\",\"value\":1,\"value\":2}", 2, "could hold the value");
  check_refusal(good + "{\"key\":\"\xe9\",\"value\":1}", 2, "--encoding");
  check_refusal("[" + good, 2, "ends inside the array");
  check_refusal("[" + good + good + "]", 2, "a comma");
  check_refusal("[" + good + ",]", 2, "expected an object");
}

TEST_CASE("exports with unmarked base64 need --base64") {
  const std::string consul = R"([{"key":"a","flags":0,"value":"aGk="}])";
  check_refusal(consul, 1, "--base64 value");
  CHECK(entries_of(consul, {.base64 = Base64::value}) == Entries{{"a", "hi"}});
  CHECK(entries_of(consul, {.base64 = Base64::none}) == Entries{{"a", "aGk="}});
  const std::string etcd = R"([{"key":"YQ==","mod_revision":2,"value":"aGk="}])";
  check_refusal(etcd, 1, "--base64 both");
  check_refusal(R"({"header":{},"kvs":)" + etcd + "}", 1, "jq -c .kvs");
  CHECK(entries_of(etcd, {.base64 = Base64::both}) == Entries{{"a", "hi"}});
}

TEST_CASE("a value that its object marks as base64 is decoded") {
  const std::string marked = R"({"key":"YQ==","value":"aGk=","note":"aGk=","base64":true})";
  CHECK(entries_of(marked + R"({"key":"b","value":"aGk=","base64":false}{"key":"c","value":"aGk="})") ==
        Entries{{"YQ==", "hi"}, {"b", "aGk="}, {"c", "aGk="}});
  CHECK(entries_of(marked, {.base64 = Base64::key}) == Entries{{"a", "hi"}});
  CHECK(entries_of(marked, {.base64 = Base64::value}) == Entries{{"YQ==", "hi"}});
  CHECK(entries_of(marked, {.base64 = Base64::none}) == Entries{{"YQ==", "aGk="}});
  CHECK(entries_of(marked, {.value_field = "note"}) == Entries{{"YQ==", "aGk="}});
  CHECK(entries_of(marked, {.whole_record = true}) == Entries{{"YQ==", marked}});
  CHECK(entries_of(R"({"key":"a","data":"aGk=","base64":true})", {.value_field = "data"}) == Entries{{"a", "hi"}});
  CHECK(entries_of(R"({"key":"a","base64":true})", {.value_field = "base64"}) == Entries{{"a", "true"}});
  check_refusal(R"({"key":"a","value":"hi!","base64":true})", 1, "not valid base64");
}

TEST_CASE("escaped TSV is decoded, and NULL is empty") {
  InputOptions options{.format = FileFormat::escaped_tsv, .has_header = false};
  CHECK(
      entries_of("a\\tb\tC:\\\\new\n"
                 "q\t\"x\" \\n\\r\\b\\f\\v\\0\\x41\n"
                 "null\t\\N\n"
                 "text\t\\\\N\n"
                 "mysql\t1\\\t2\\\n3\n"
                 "\\.\n",
                 options) ==
      Entries{{"a\tb", "C:\\new"}, {"q", "\"x\" \n\r\b\f\v\0A"s}, {"null", ""}, {"text", "\\N"}, {"mysql", "1\t2\n3"}});
  for (const std::string value : {"C:\\dir", "\\x4", "a\\N", "\\"})
    check_refusal("a\t1\nb\t" + value, 2, "no escape", options);
  options.delimiter = '|';
  CHECK(entries_of("a\\|b|c\n", options) == Entries{{"a|b", "c"}});
}

TEST_CASE("TSV without a format is refused if every backslash may be an escape") {
  const std::string value = GENERATE("C:\\\\new", "one\\ntwo", "C:\\temp", "\\x0a");
  const std::string file = "key\tvalue\na\t1\nb\t" + value + "\n";
  check_refusal(file, 3, "--format escaped-tsv");
  check_refusal(file, 3, "--format raw-tsv", {.delimiter = '\t'});
  const Entries as_written{{"a", "1"}, {"b", value}};
  CHECK(entries_of(file, {.format = FileFormat::raw_tsv}) == as_written);
  CHECK(entries_of(file, {.format = FileFormat::tsv}) == as_written);
  CHECK(entries_of(file + "\nc\tC:\\dir\n").at(1).second == value);
  CHECK(entries_of("key\tvalue\nc\tC:\\dir\nb\t" + value).at(1).second == value);
  CHECK(entries_of("key,value\nb," + value) == Entries{{"b", value}});
  CHECK(entries_of("key\tvalue\tnote\nb\t1\t" + value) == Entries{{"b", "1"}});
}

TEST_CASE("a table with the marks of a database export is refused") {
  const std::string file = "key\tvalue\na\tone\\ntwo\nb\t\\N\n";
  check_refusal(file, 2, "--format escaped-tsv");
  check_refusal("key\tvalue\tnote\na\t1\t\\N\nb\t\\t\t\n", 3, "--format escaped-tsv");
  check_refusal("key\tvalue\na\t\\n\n\\.\n", 3, "--format escaped-tsv");
  check_refusal("key\tvalue\nb\t\\N\n", 2, "--format escaped-tsv", {.is_pipe = true});
  CHECK(entries_of(file, {.format = FileFormat::tsv}).at(1).second == "\\N");
  CHECK(entries_of(file + "c\tC:\\dir\n").at(1).second == "\\N");
  CHECK(entries_of("key\tvalue\tnote\nb\t1\t\\N\n") == Entries{{"b", "1"}});
}

TEST_CASE("a pipe is refused before its first ambiguous entry is used, unless a later row shows its format") {
  const std::string rows = "key|value\na|1\nb|C:\\temp\nc|2\n";
  for (const std::string& pipe : {rows, rows + "d|x\\|y\n"}) {
    EntryReader reader{bytes_of(pipe), {.is_pipe = true}};
    CHECK(reader.next().value().key == "a");
    CHECK_THROWS_AS(reader.next(), InputError);
  }
  CHECK(entries_of(rows + "d|C:\\dir\n", {.is_pipe = true}).at(1).second == "C:\\temp");
}

TEST_CASE("a row at any distance shows that the backslashes of a file are text") {
  std::string file = "key\tvalue\na\tC:\\temp\n";
  while (file.size() < 2 * max_record_bytes) file.append("b\t").append(100'000, 'x').append("\n");
  file += "c\tC:\\dir\n";
  CHECK(refusal(bytes_of(file)) == "0: accepted");
}

TEST_CASE("an escaped apostrophe is decoded as escaped TSV, and otherwise counts like any other escape") {
  const std::string header = "key\tvalue\n";
  const std::string apostrophe = "a\tit\\'s\n";
  const std::string null = "b\t\\N\n";
  CHECK(entries_of(header + apostrophe, {.format = FileFormat::escaped_tsv}) == Entries{{"a", "it's"}});
  check_refusal(header + apostrophe, 2, "--format escaped-tsv");
  check_refusal(header + apostrophe + null, 2, "--format escaped-tsv");
  check_refusal(header + null + apostrophe, 2, "--format escaped-tsv");
  CHECK(entries_of(header + null + apostrophe + "c\tC:\\dir\n").at(1).second == "it\\'s");
}

TEST_CASE("a first row that may be CSV, or TSV whose quotes are text, needs an option") {
  const std::string file = "a,x\t\"y\" z\n";
  for (const std::string row : {file.c_str(), "a\t\"x, y\" z\n", "a\t\"x\"y,\"z\"\n"})
    check_refusal(row, 1, "--format escaped-tsv", {.has_header = false});
  const Entries as_csv{{"a", "x\t\"y\" z"}};
  CHECK(entries_of(file, {.delimiter = ',', .has_header = false}) == as_csv);
  CHECK(entries_of(file, {.format = FileFormat::csv, .has_header = false}) == as_csv);
  CHECK(entries_of("sep=,\n" + file, {.has_header = false}) == as_csv);
}

TEST_CASE("a tab inside the quotes of CSV is not ambiguous") {
  CHECK(entries_of("\"a\",\"x\ty\"\n", {.has_header = false}) == Entries{{"a", "x\ty"}});
}

TEST_CASE("a line of get that looks like something else is read exactly or refused") {
  const InputOptions guessed{.has_header = false};
  const InputOptions escaped{.format = FileFormat::escaped_tsv, .has_header = false};
  for (const std::string key : {"sep=", R"({"key":"x","value":"y"})"}) {
    CHECK(entries_of(key + "\t\n", escaped) == Entries{{key, ""}});
    CHECK(entries_of(key + "\t\n", {.format = FileFormat::raw_tsv, .has_header = false}) == Entries{{key, ""}});
    check_refusal(key + "\t\n", 1, "--format escaped-tsv", guessed);
  }
  check_refusal("\t\na\t1\n", 1, "key is empty", escaped);
  check_refusal("a\t1\n\t\n", 2, "key is empty", escaped);
}

TEST_CASE("the footer of a table with one column is not stored") {
  check_refusal("key\na\n(1 row)\n", 3, "footer", {.whole_record = true});
  CHECK(entries_of("key\n\"(1 row)\"\n(1)\n", {.format = FileFormat::csv, .whole_record = true}).size() == 2);
}

TEST_CASE("a column can mark values as base64, and a mark must not contradict --base64") {
  const std::string table = "key,value,base64\na,aGk=,true\nb,aGk=,false\nc,aGk=,\n";
  CHECK(entries_of(table) == Entries{{"a", "hi"}, {"b", "aGk="}, {"c", "aGk="}});
  CHECK(entries_of(table, {.base64 = Base64::none}).at(0).second == "aGk=");
  CHECK(entries_of(R"({"key":"a","value":"aGk=","base64":1})") == Entries{{"a", "hi"}});
  check_refusal(table, 3, "not in base64", {.base64 = Base64::value});
  check_refusal(R"({"key":"a","value":"aGk=","base64":false})", 1, "not in base64", {.base64 = Base64::value});
}

TEST_CASE("the cells of a line are those of any table or JSON that it could belong to") {
  for (const char* line : {"u 1,a", "a;u 1", " u 1 | a", "u 1\ta,b", R"("u 1","a")", R"(u 1,"open)", R"(  "u\u00201",)",
                           R"([7,"u 1"])", " u 1"}) {
    CAPTURE(line);
    CHECK(cells_of(line).contains("u 1"));
  }
  CHECK(cells_of("u1  a") == std::set<std::string>{"u1", "a"});
  CHECK(cells_of("a b,c") == std::set<std::string>{"a b", "c"});
  CHECK(cells_of("plain").empty());
}

TEST_CASE("possible escapes are refused beside every delimiter that is not CSV's") {
  const std::string file = "key|value\np1|a\\nb\\\\c\n";
  check_refusal(file, 2, "--format escaped-tsv --delimiter '|'");
  check_refusal("p1:a\\nb\n", 1, "--format escaped-tsv --delimiter ':'", {.delimiter = ':', .has_header = false});
  check_refusal("key|value\np1|a\\|b\n", 2, "--format escaped-tsv --delimiter '|'");
  CHECK(entries_of(file, {.format = FileFormat::escaped_tsv, .delimiter = '|'}) == Entries{{"p1", "a\nb\\c"}});
  CHECK(entries_of(file, {.format = FileFormat::csv}) == Entries{{"p1", "a\\nb\\\\c"}});
  CHECK(entries_of(file + "p2|C:\\dir\n").at(0).second == "a\\nb\\\\c");
  CHECK(entries_of("key;value\np1;a\\nb\n") == Entries{{"p1", "a\\nb"}});
}

TEST_CASE("a key that get may have escaped is refused, whatever its value has") {
  check_refusal("a\\x5cb\tC:\\dir\n", 1, "the key may have an escape", {.has_header = false});
}

TEST_CASE("each refusal of TSV for its quotes offers the format with escapes") {
  for (const std::string row : {"a\t\"x\"", "a\t\"x\" y", "a\t\"x", "\"a\" b\tx"})
    check_refusal(row + "\n", 1, "--format escaped-tsv", {.has_header = false});
}

TEST_CASE("quotes beside a delimiter that is not CSV's need a format") {
  const std::string file = "key|value\na|\"x\"\n";
  check_refusal(file, 2, "--format raw-tsv --delimiter '|'");
  check_refusal("a|\"x\" y\n", 1, "--format raw-tsv --delimiter '|'", {.has_header = false});
  CHECK(entries_of(file, {.format = FileFormat::raw_tsv, .delimiter = '|'}) == Entries{{"a", "\"x\""}});
  CHECK(entries_of(file, {.format = FileFormat::csv}) == Entries{{"a", "x"}});
  check_refusal(file, 2, "--format csv", {.delimiter = '|'});
  CHECK(entries_of("sep=|\n" + file) == Entries{{"a", "x"}});
  CHECK(entries_of("key;value\na;\"x\"\n") == Entries{{"a", "x"}});
}

TEST_CASE("the refusal of an object that wraps its entries names the array and a filter for it") {
  const std::string entry = R"({"key":"a","value":"1"})";
  check_refusal(R"({"items": [ )" + entry + "]}", 1, R"(its array "items", pipe the file through jq -c .items ()");
  check_refusal(R"({"links":[{}],"my rows":[)" + entry + R"(],"more":[{}]})", 1, R"(jq -c '.["my rows"]' ()");
  check_refusal(R"({"it's":[)" + entry + "]}", 1, R"(jq -c '.["it\u0027s"]' ()");
  check_refusal(R"({"ports":[1,2],"text":"[{}]"})", 1, "): name the field with --key-field");
  const std::string too_long = R"({"total":1,"items":[{"value":")" + std::string(max_record_bytes, 'x') + R"("}]})";
  const std::string message = refusal(bytes_of(too_long));
  CHECK(message.contains("jq -c .items (jq up to 1.6 rounds numbers of more than 15 digits"));
  // A large map whose values are arrays of objects begins in the same way.
  CHECK(message.contains("--format json-map"));
}

TEST_CASE("the refusal of a record inside an array names no filter for jq, which would not work") {
  const std::string too_long = R"([{"tags":[{"name":")" + std::string(max_record_bytes, 'x') + R"("}]}])";
  for (const std::string& file :
       {std::string{R"([{"id":1,"tags":[{"name":"a"}]}])"}, std::string{R"([{"kvs":[{}]}])"}, too_long}) {
    const std::string message = refusal(bytes_of(file));
    CAPTURE(message);
    CHECK(message.contains("--format json-map"));
    CHECK(!message.contains("through jq"));
  }
}

TEST_CASE("an object of keys and values is loaded as a map, of any size") {
  const InputOptions map{.format = FileFormat::json_map};
  const std::string file = R"({"host":"db1", "a,}\"" : {"b":[1,2]} ,"port":5432})";
  check_refusal(file, 1, "--format json-map");
  CHECK(entries_of(file, map) == Entries{{"host", "db1"}, {"a,}\"", R"({"b":[1,2]})"}, {"port", "5432"}});
  CHECK(entries_of("[{ },{\"a\":\"\"},\n{\"b\":null}] {\"c\":1}", map) ==
        Entries{{"a", ""}, {"b", "null"}, {"c", "1"}});
  std::string large = "{\"k\":0";
  for (std::size_t field = 0; field < max_fields; ++field) large += ",\"k\":0";
  check_refusal(large + "}", 1, "--format json-map");
  CHECK(drain(bytes_of(large + "}"), map).size() == max_fields + 1);
  check_refusal("{\"a\":1,\n}", 2, "expected a key", map);
  check_refusal("{\"a\":1,\n\"b\"}", 2, "invalid JSON", map);
  check_refusal("{\"a\":1 \"b\":2}", 1, "invalid JSON", map);
  check_refusal("{\"a\":1]", 1, "invalid JSON", map);
  check_refusal("{\"a\":1", 1, "ends inside", map);
}

TEST_CASE("a whole object or row can be the value") {
  const InputOptions whole{.key_field = "id", .whole_record = true};
  check_refusal(R"({"id":7,"name":"a"})", 1, "--whole-record", {.key_field = "id"});
  CHECK(entries_of(R"([{"id":7, "n":1.10}])", whole) == Entries{{"7", R"({"id":7, "n":1.10})"}});
  CHECK(entries_of("id,name,\n007,\"a\"\"\n\",\n", whole) == Entries{{"007", R"({"id":"007","name":"a\"\n"})"}});
  CHECK(entries_of("a,b,c\n", {.has_header = false, .whole_record = true}) == Entries{{"a", R"(["a","b","c"])"}});
  check_refusal("id,name\n1,\xe9\n", 2, "not UTF-8", whole);
  check_refusal("id\tname\n1\ta\\nb\n", 2, "--format escaped-tsv", whole);
}

TEST_CASE("with --base64 a missing or null value is empty, unless it may have another name") {
  CHECK(entries_of(R"([{"key":"YQ==","mod_revision":"1234"}])", {.base64 = Base64::both}) == Entries{{"a", ""}});
  CHECK(entries_of(R"([{"Key":"dir/","Flags":0,"Value":null}])", {.base64 = Base64::value}) == Entries{{"dir/", ""}});
  check_refusal(R"({"key":"a","data":"aGk="})", 1, "--value-field", {.base64 = Base64::value});
  for (const std::string other :
       {R"("valeu":"aGk=")", R"("val":"hello world")", R"("data":{"a":1})", R"("all":["aGk="])"})
    check_refusal("{\"key\":\"a\",\"value\":\"\"}\n{\"key\":\"b\"," + other + "}", 2, "--value-field",
                  {.base64 = Base64::value});
  check_refusal(R"({"key":"a","data":{"value":"aGk="}})", 1, "no field",
                {.value_field = "data.value", .base64 = Base64::value});
  check_refusal(R"({"key":"YQ=="})", 1, "--value-field", {.base64 = Base64::key});
  check_refusal(R"({"key":null,"value":""})", 1, "must be a string", {.base64 = Base64::both});
}

TEST_CASE("keys may be JSON strings and numbers") {
  const InputOptions keys{.format = FileFormat::json, .keys_only = true};
  CHECK(entries_of("\"a\\\"\\\\\"\n[\"b\", -7,8]\n", keys) == Entries{{"a\"\\", ""}, {"b", ""}, {"-7", ""}, {"8", ""}});
  check_refusal("\"a\"\n\"b\n", 2, "invalid JSON", keys);
  check_refusal("\"a\"\n", 1, "expected an object", {.format = FileFormat::json});
}

TEST_CASE("a compressed file is named as such") {
  const auto [start, tool] = GENERATE(table<std::string, std::string>({{"\x1f\x8b\x08", "zcat"},
                                                                       {"BZh91AY&SY", "bzcat"},
                                                                       {"\xfd\x37zXZ", "xzcat"},
                                                                       {"\x28\xb5\x2f\xfd", "zstdcat"},
                                                                       {"\x04\x22\x4d\x18", "lz4cat"}}));
  check_refusal(start + "\x01\x02", 1, "through " + tool);
  CHECK(refusal(bytes_of(start, 1), {.keys_only = true}).contains("compressed"));
  CHECK(entries_of("BZh9,1\n", {.has_header = false}) == Entries{{"BZh9", "1"}});
}

TEST_CASE("a file of --failed is read right under the options of the first import") {
  const std::string file = "{\"key\":\"Gr\u00fc\u00dfe\",\"value\":\"8080\",\"left_by\":\"norikv import\"}\n";
  for (const InputOptions& options : std::vector<InputOptions>{{.format = FileFormat::escaped_tsv, .has_header = false},
                                                               {.format = FileFormat::json_map},
                                                               {.encoding = Encoding::windows1252},
                                                               {.encoding = Encoding::utf16le},
                                                               {.key_field = "value", .value_field = "key"},
                                                               {.base64 = Base64::value},
                                                               {.skip_lines = 1},
                                                               {.whole_record = true}}) {
    CHECK(entries_of(file, options) == Entries{{"Gr\u00fc\u00dfe", "8080"}});
    CHECK(EntryReader{bytes_of(file), options}.note().contains("ignored"));
  }
  CHECK(EntryReader{bytes_of(file), {}}.note().empty());
}

TEST_CASE("entries of --failed that are joined with others or formatted are refused if options describe the file") {
  const std::string left = "{\"key\":\"a\",\"value\":\"8080\",\"left_by\":\"norikv import\"}\n";
  const std::string other = "{\"key\":\"b\",\"value\":\"aGk=\"}\n";
  const std::string formatted = "{\n \"key\": \"a\",\n \"left_by\": \"norikv import\",\n \"value\": \"8080\"\n}\n";
  const InputOptions options{.base64 = Base64::value};
  check_refusal(other + left, 2, "is from a file of --failed", options);
  check_refusal(left + other, 2, "follows a file of --failed", options);
  check_refusal(formatted, 1, "is from a file of --failed", options);
  check_refusal(formatted, 3, "is from a file of --failed", {.format = FileFormat::json_map});
  CHECK(entries_of(left + formatted, options) == Entries{{"a", "8080"}, {"a", "8080"}});
  CHECK(entries_of(left + other + formatted) == Entries{{"a", "8080"}, {"b", "aGk="}, {"a", "8080"}});
}

TEST_CASE("a carriage return outside quotes, as pandas may write it, is text with --line-end lf") {
  const std::string file = "key,value\na,1\r2\n\rb,3\r\n";
  check_refusal(file, 3, "--line-end lf");
  check_refusal("key,value\na\rb,1\n", 2, "--line-end lf");
  CHECK(entries_of(file, {.only_lf = true}) == Entries{{"a", "1\r2"}, {"\rb", "3\r"}});
}

TEST_CASE("an empty file has no entries") { CHECK(entries_of(GENERATE("", "\n\n", "[]", "key,value\n")).empty()); }

TEST_CASE("endless input is refused at a limit") {
  const auto [start, filler, cause] = GENERATE(table<std::string, char, std::string>({{"key,value\na,", 'x', "8 MiB"},
                                                                                      {"key,value\na", ',', "16384"},
                                                                                      {"{\"key\":\"", 'x', "8 MiB"},
                                                                                      {"{\"key\":", '[', "256"}}));
  const std::string message = refusal(endless(start, filler));
  CAPTURE(message);
  CHECK(message.contains(cause));
}

TEST_CASE("sizes are checked as the client would, with the key prefix") {
  const std::string file = "key,value\n" + std::string(1024, 'k') + ",v\n";
  CHECK(entries_of(file).size() == 1);
  check_refusal(file, 2, "1025 bytes", {.prefix_bytes = 1});
  check_refusal(file, 2, "--allow-large", {.entry_bytes = 1024});
}

TEST_CASE("a list of keys has one per line, and is not confused with a table or JSON") {
  CHECK(entries_of("\xef\xbb\xbf{user}:1\r\n\r\n a,b \n", {.keys_only = true}) ==
        Entries{{"{user}:1", ""}, {" a,b ", ""}});
  check_refusal("id;Key\n1;a\n", 1, "--format", {.keys_only = true});
  check_refusal("{\"key\":\"a\"}\n", 1, "--format", {.keys_only = true});
  CHECK(entries_of("id;Key\n1;a\n", {.format = FileFormat::csv, .keys_only = true}) == Entries{{"a", ""}});
  CHECK(entries_of("{\"key\":\"a\"}\n", {.format = FileFormat::json, .keys_only = true}) == Entries{{"a", ""}});
}

TEST_CASE("only the last entry of each key counts") {
  const std::string keys = "abacab";
  LastEntries last;
  for (const char key : keys) last.add({&key, 1});
  std::string marks;
  for (const char key : keys) marks += last.is_last({&key, 1}) ? key : '.';
  CHECK(marks == "...cab");
}

}  // namespace norikv::entry_reader_test
