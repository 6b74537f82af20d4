#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"
#include "cli/commands/bulk_read.hpp"
#include "cli/commands/bulk_write.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/entry_file.hpp"
#include "cli/commands/list_check.hpp"
#include "cli/input/key_list.hpp"
#include "cli/output/events.hpp"
#include "cli/output/load_report.hpp"

// `get` and `del` with several keys or with --keys.
namespace norikv::cli {
namespace {

/// When a command prints to stdout.
enum class Printing : bool { at_the_end, for_each_key };

/// Connects, and calls `use(client, source, input, work)` with the keys of the command line or of the file. Only a file
/// has an `input`.
template <class Use>
Outcome<void> with_keys(const Target& target, const KeyList& keys, Format format, Printing printing, Use use) {
  Outcome<File> file = keys.file ? EntryFile::open(keys.file->path) : File{};
  if (!file) return tl::unexpected(std::move(file.error()));
  Work work{format};
  if (printing == Printing::for_each_key) work.yield_to_reader();
  Outcome<Client> client = connect(target);
  if (!client) return tl::unexpected(std::move(client.error()));
  work.begin_with(*client, target);
  if (!keys.file) {
    auto next = [&keys, index = std::size_t{0}]() mutable {
      return index < keys.given.size() ? std::optional{Record{keys.given[index++], {}}} : std::nullopt;
    };
    RecordSource source{next, keys.given.size()};
    return work.end_with(*client, use(*client, source, nullptr, work));
  }
  EntryFile input{std::move(*file), *keys.file, work};
  RecordSource source{[&input] { return input.next(); }};
  input.on_idle = [&source] {
    if (source.on_idle) source.on_idle();
  };
  const Outcome<void> checked = attempt([&] { source.total = input.check_if_regular(); });
  return work.end_with(*client, checked ? use(*client, source, &input, work) : checked);
}

void print_entry(const std::string& key, const Entry& entry, Work& work) {
  if (work.prints_json()) return work.print(to_json(key, entry) + '\n');
  work.print(fmt::format("{}\t{}\n", printable(key), printable(entry.value)));
}

void name_missing(const std::string& key, Work& work) {
  work.tell(fmt::format("the key does not exist: {}", printable(key)),
            JsonObject{}
                .text("error", to_string(ErrorCode::not_found))
                .text("message", missing_key_failure().message)
                .number("exit_code", static_cast<std::uint64_t>(ExitCode::refused))
                .bytes("key", key));
}

void name_not_removed(const std::string& key, Work& work) {
  work.tell(fmt::format("may not be removed: {}", printable(key)),
            JsonObject{}.text("note", "may not be removed").bytes("key", key));
}

void name_padded(const PaddedKeys& keys, std::string_view consequence, const EntryFile* input, Work& work) {
  if (const auto note = keys.note(consequence))
    work.tell(input == nullptr ? note->message : input->failure(*note).message);
}

}  // namespace

Outcome<void> run(const GetMany& get, Format format) {
  return with_keys(
      get.target, get.keys, format, Printing::for_each_key,
      [&get](Client& client, RecordSource& source, const EntryFile* input, Work& work) {
        std::uint64_t done = 0;
        std::uint64_t missing = 0;
        std::vector<Record> first_missing;
        PaddedKeys padded;
        work.start("reading", [&] { return progress_of(done, source.total); });
        const auto visit = [&](const Record& record, const std::optional<Entry>& stored) {
          if (stored) {
            print_entry(record.key, *stored, work);
          } else {
            name_missing(record.key, work);
            ++missing;
            padded.add(record);
            if (done < first_lines_of_list) first_missing.push_back(record);
          }
          ++done;
        };
        Outcome<void> read = read_all(client, get.target, {.consistency = get.consistency}, source, visit, work);
        if (!read && read.error().name == "broken_pipe") return read;
        if (input != nullptr && input->is_guessed_list() &&
            first_missing.size() == std::min<std::uint64_t>(done, first_lines_of_list)) {
          if (const auto doubt = doubt_about_list(first_missing)) work.tell(input->failure(*doubt).message);
        }
        name_padded(padded, "was not read", input, work);
        if (get.keys.file || work.stop().requested()) {
          work.tell(
              fmt::format("read {} {}: {} missing", counted(done, "key"), pace_text(done, work.passed()),
                          grouped(missing)),
              JsonObject{}.number("read", done).number("missing", missing).raw("seconds", seconds_text(work.passed())));
        }
        if (read && missing > 0) read = tl::unexpected(work.told_failure("not_found"));
        return read;
      });
}

Outcome<void> run(const DelMany& del, Format format) {
  return with_keys(
      del.target, del.keys, format, Printing::at_the_end,
      [&del](Client& client, RecordSource& source, EntryFile* input, Work& work) {
        Outcome<void> checked = attempt([&] {
          if (input != nullptr) refuse_table_as_list(client, del.target, source, *input, work);
        });
        if (!checked) return checked;
        PaddedKeys padded;
        source.next = [&padded, next = std::move(source.next)] {
          std::optional<Record> record = next();
          if (record) padded.add(*record);
          return record;
        };
        WriteReport report = write_all(client, del.target, Write::remove, {.repeatable = del.repeatable}, source, work);
        name_padded(padded, "was not removed", input, work);
        const BulkResult& result = report.result;
        const std::uint64_t removed = result.succeeded;
        if (!result.stopped) {  // otherwise these are thousands of keys, and not all that are left
          for (const BulkResult::Failed& entry : result.failed) name_not_removed(entry.key, work);
          for (const BulkResult::NotTried& entry : result.not_tried) name_not_removed(entry.key, work);
        }
        const Outcome<void> printed = attempt([&] {
          if (work.prints_json()) {
            work.print(JsonObject{}.number("removed", removed).raw("seconds", seconds_text(work.passed())).str() +
                       '\n');
          } else if (del.keys.file || !report.outcome) {
            work.print(fmt::format("Removed {} {}.\n", counted(removed, "key"), pace_text(removed, work.passed())));
          }
        });
        return report.outcome ? printed : report.outcome;
      });
}

}  // namespace norikv::cli
