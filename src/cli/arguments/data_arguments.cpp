#include <algorithm>
#include <limits>
#include <vector>

#include "cli/arguments/help.hpp"
#include "cli/arguments/subcommand.hpp"

namespace norikv::cli {
namespace {

/// A script writes "--" to pass text that it does not know. If a "-" there read stdin, it could take the input of the
/// script's own loop.
bool is_ambiguous_dash(const CLI::Option* option) {
  return given(option) == "-" && follows_double_dash(option->results().back());
}

/// The options that describe a file. Without `value_field` only its keys are read.
struct FileOptions {
  const CLI::Option* file = nullptr;
  const CLI::Option* format = nullptr;
  const CLI::Option* key_field = nullptr;
  const CLI::Option* value_field = nullptr;
  const CLI::Option* whole_record = nullptr;
  const CLI::Option* base64 = nullptr;
  const CLI::Option* no_header = nullptr;
  const CLI::Option* delimiter = nullptr;
  const CLI::Option* line_end = nullptr;
  const CLI::Option* skip_lines = nullptr;
  const CLI::Option* encoding = nullptr;
  const CLI::Option* large = nullptr;

  static FileOptions for_entries(CLI::App& app) {
    FileOptions options{add_text(app, "FILE", "", "CSV, TSV, JSON Lines or a JSON array; - reads stdin")->required()};
    options.format =
        add_text(app, "--format", "csv|tsv|raw-tsv|escaped-tsv|json|json-map", "See below [from the content]");
    options.add_key_field(app);
    options.value_field = add_text(app, "--value-field", "NAME", "The column or field of the values [value]");
    options.whole_record = add_flag(app, "--whole-record", "The value is the whole object or row, as JSON");
    options.base64 = add_text(app, "--base64", "key|value|both|none", "What the file gives in base64");
    options.add_layout(app);
    options.large = add_allow_large(app);
    return options;
  }

  static FileOptions for_keys(CLI::App& app) {
    FileOptions options{add_text(app, "--keys", "FILE", "Take the keys from a file, one per line; - reads stdin")};
    options.format =
        add_text(app, "--format", "lines|csv|tsv|raw-tsv|escaped-tsv|json|json-map", "The format of --keys [lines]");
    options.add_key_field(app);
    options.base64 = add_text(app, "--base64", "key|none", "Whether the file gives the keys in base64");
    options.add_layout(app);
    return options;
  }

  void add_key_field(CLI::App& app) {
    key_field = add_text(app, "--key-field", "NAME", "The column or field of the keys [key]");
  }

  void add_layout(CLI::App& app) {
    no_header = add_flag(app, "--no-header", "The first row is an entry; columns have numbers, from 1");
    delimiter = add_text(app, "--delimiter", "CHAR", "One character, or tab [from the first row]");
    line_end = add_text(app, "--line-end", "any|lf", "With lf, a carriage return is text [any: LF, CRLF or CR]");
    skip_lines = add_text(app, "--skip-lines", "N", "Ignore the first N lines");
    encoding = add_text(app, "--encoding", "utf-8|utf-16le|utf-16be|windows-1252|bytes",
                        "Of a file without a byte-order mark [utf-8]");
  }

  [[nodiscard]] InputOptions take(const Target& target) const {
    if (is_ambiguous_dash(file))
      throw UsageError{"the FILE - is ambiguous after --: write ./- for a file, or leave out -- to read stdin"};
    InputOptions input{*given(file)};
    if (const auto text = given(format)) input.format = checked("--format", parse_file_format(*text));
    if (const auto text = given(encoding)) input.encoding = checked("--encoding", parse_encoding(*text));
    if (const auto text = given(delimiter)) input.delimiter = checked("--delimiter", parse_delimiter(*text));
    if (const auto text = given(base64)) input.base64 = checked("--base64", parse_base64_parts(*text));
    if (const auto text = given(skip_lines))
      input.skip_lines = checked("--skip-lines", parse_number(*text, 0, std::numeric_limits<std::uint32_t>::max()));
    const std::string ends = given(line_end).value_or("any");
    if (ends != "any" && ends != "lf") throw UsageError{"--line-end: the value is neither any nor lf"};
    input.only_lf = ends == "lf";
    input.key_field = given(key_field);
    input.value_field = given(value_field);
    input.has_header = !is_given(no_header);
    input.keys_only = value_field == nullptr;
    input.prefix_bytes = target.base.key_prefix.size();
    if (is_given(large)) input.entry_bytes = max_key_size + max_value_size;
    if (input.format == FileFormat::lines && !input.keys_only)
      throw UsageError{"--format lines has no values: name the format of a table or of JSON"};
    input.whole_record = is_given(whole_record);
    if (input.whole_record && (input.value_field || input.base64 == Base64::value || input.base64 == Base64::both))
      throw UsageError{"--whole-record can't be combined with --value-field, or with --base64 for values"};
    if (input.format == FileFormat::json_map && (input.key_field || input.value_field || input.whole_record))
      throw UsageError{"--format json-map has no records with fields: each name is a key, and has its value"};
    return input;
  }

  /// The keys of `get` and `del`.
  [[nodiscard]] KeyList take_keys(const CLI::Option* keys, const Target& target) const {
    if (is_given(keys) && is_given(file)) throw UsageError{"KEY and --keys: give one of them"};
    if (is_given(file)) return {{}, take(target)};
    if (!is_given(keys)) throw UsageError{"KEY is required, or --keys FILE"};
    for (const CLI::Option* option :
         {format, key_field, base64, no_header, delimiter, line_end, skip_lines, encoding}) {
      if (is_given(option)) throw UsageError{option->get_name() + " describes the file of --keys, which is not given"};
    }
    KeyList list{std::vector<std::string>(keys->results().size())};
    std::ranges::transform(keys->results(), list.given.begin(), unshield);
    return list;
  }
};

/// The VALUE of `put`, and the flags that say what "-" means.
struct ValueOptions {
  const CLI::Option* value = nullptr;
  const CLI::Option* literal = nullptr;
  const CLI::Option* from_stdin = nullptr;

  static ValueOptions add(CLI::App& app) {
    const std::string help = fmt::format("Up to {} bytes together with KEY; - reads stdin", LimitOptions{}.entry_bytes);
    return {add_text(app, "VALUE", "", help), add_flag(app, "--literal", "Store VALUE as it is, even if it is -"),
            add_flag(app, "--stdin", "Read the value from stdin; VALUE is left out, or is -")};
  }

  /// Empty if the value comes from stdin.
  [[nodiscard]] std::optional<std::string> take() const {
    std::optional<std::string> text = given(value);
    if (is_given(from_stdin)) {
      if (is_given(literal)) throw UsageError{"--stdin can't be combined with --literal"};
      if (text && text != "-") throw UsageError{"VALUE and --stdin: give one of them"};
      return std::nullopt;
    }
    if (!text) throw UsageError{"put: VALUE is required, or --stdin (see norikv put --help)"};
    if (text != "-" || is_given(literal)) return text;
    if (is_ambiguous_dash(value))
      throw UsageError{
          "the VALUE - is ambiguous after --: before --, add --literal to store it or --stdin to read stdin"};
    return std::nullopt;
  }
};

/// --ttl, and the flag that it needs.
struct TtlOptions {
  const CLI::Option* ttl = nullptr;
  const CLI::Option* unenforced = nullptr;

  static TtlOptions add(CLI::App& app, const char* help) {
    return {add_text(app, "--ttl", "TIME", help),
            add_flag(app, "--unenforced", "Accept that NoriKV 0.1.0 forgets the time of --ttl")};
  }

  /// The library would refuse the time to live too, but only after the command has read its input.
  [[nodiscard]] std::optional<Duration> take() const {
    const auto text = given(ttl);
    if (!text) return std::nullopt;
    const Duration time = checked("--ttl", parse_duration(*text));
    if (is_given(unenforced)) return time;
    throw UsageError{
        "--ttl is not enforced: NoriKV 0.1.0 forgets times to live about every 30 s, and the key then stays forever, "
        "or exists again after it has expired; store the expiry in the value instead, or accept that with "
        "--unenforced"};
  }
};

}  // namespace

Subcommand put_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "put", "Store a value", help::put_more);
  const CLI::Option* key = add_text(app, "KEY", "", "Up to 1024 bytes")->required();
  const ValueOptions value = ValueOptions::add(app);
  const CLI::Option* large = add_allow_large(app);
  const TtlOptions ttl = TtlOptions::add(app, "Time to live; needs --unenforced, see below");
  const CLI::Option* condition = add_text(app, "--if-version", "T:I", "Write only if the key has this version");
  const CLI::Option* if_absent = add_flag(app, "--if-absent", "Write only if the key does not exist");
  const CLI::Option* token =
      add_text(app, "--idempotency-key", "K", "Lets the server drop duplicates; never reuse K for another write");
  const CLI::Option* repeatable = add_repeatable(app);
  const SharedOptions own = SharedOptions::all(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            Put put{settings.target(own), *given(key), value.take(), {}, {}, given(token), is_given(large)};
            put.ttl = ttl.take();
            if (const auto text = given(condition)) put.if_version = checked("--if-version", parse_version(*text));
            if (put.idempotency_key == "") throw UsageError{"--idempotency-key: must not be empty"};
            put.repeatable = is_given(repeatable);
            put.if_absent = is_given(if_absent);
            if (put.repeatable && (put.if_version || put.idempotency_key))
              throw UsageError{"--repeatable can't be combined with --if-version or --idempotency-key"};
            if (put.if_absent && (put.if_version || put.repeatable))
              throw UsageError{"--if-absent can't be combined with --if-version or --repeatable"};
            return put;
          }};
}

Subcommand get_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "get", "Write values to stdout, or watch a key", help::get_more);
  const CLI::Option* keys = add_keys(app, "Up to 1024 bytes each");
  const CLI::Option* level =
      add_text(app, "--consistency", "lease|linearizable|stale|bounded", "How fresh a read has to be [lease]");
  const CLI::Option* watch = add_flag(app, "--watch", "Print the key's state, then each change");
  const CLI::Option* interval = add_text(app, "--interval", "TIME", "The time between two reads of --watch [1s]");
  const FileOptions file = FileOptions::for_keys(app);
  const SharedOptions own = SharedOptions::all(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            const Target target = settings.target(own);
            const KeyList list = file.take_keys(keys, target);
            if (is_given(watch)) {
              if (list.given.size() != 1) throw UsageError{"--watch takes one KEY"};
              if (is_given(level)) throw UsageError{"--watch can't be combined with --consistency"};
              WatchKey command{target, list.given.front()};
              if (const auto text = given(interval)) command.interval = checked("--interval", parse_duration(*text));
              return command;
            }
            if (is_given(interval)) throw UsageError{"--interval needs --watch"};
            const Consistency consistency = checked("--consistency", parse_consistency(given(level).value_or("lease")));
            if (list.given.size() == 1) return Get{target, list.given.front(), consistency};
            return GetMany{target, list, consistency};
          }};
}

Subcommand del_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "del", "Remove keys", help::del_more);
  const CLI::Option* keys = add_keys(app, "Up to 1024 bytes each");
  const CLI::Option* repeatable = add_repeatable(app);
  const FileOptions file = FileOptions::for_keys(app);
  const SharedOptions own = SharedOptions::all(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            const Target target = settings.target(own);
            const KeyList list = file.take_keys(keys, target);
            const bool repeats = is_given(repeatable) || target.base.writes.repeatable;
            if (list.given.size() == 1) return Del{target, list.given.front(), repeats};
            return DelMany{target, list, repeats};
          }};
}

Subcommand import_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "import", "Store the entries of a file", help::import_more);
  const CLI::Option* dry_run = add_flag(app, "--dry-run", "Only check the file; contacts no server");
  const CLI::Option* failed = add_text(app, "--failed", "FILE", "Write the entries that are left, for another import");
  const TtlOptions ttl = TtlOptions::add(app, "Time to live of each entry; needs --unenforced, as for put");
  const FileOptions file = FileOptions::for_entries(app);
  const SharedOptions own = SharedOptions::all(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            const Target target = settings.target(own);
            Import import{target, file.take(target), is_given(dry_run), given(failed), {}, is_given(file.large)};
            if (import.failed == "-") throw UsageError{"--failed needs the name of a file: stdout has the summary"};
            import.ttl = ttl.take();
            return import;
          }};
}

Subcommand verify_entry(CLI::App& program) {
  CLI::App& app =
      add_command(program, "verify", "Name the keys of a file that are missing or differ", help::verify_more);
  const FileOptions file = FileOptions::for_entries(app);
  const SharedOptions own = SharedOptions::all(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            const Target target = settings.target(own);
            return Verify{target, file.take(target)};
          }};
}

}  // namespace norikv::cli
