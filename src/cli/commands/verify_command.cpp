#include <string>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"
#include "cli/commands/bulk_read.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/entry_file.hpp"
#include "cli/input/last_entries.hpp"
#include "cli/output/load_report.hpp"

namespace norikv::cli {
namespace {

/// Prints each difference, and counts.
struct Comparison {
  std::uint64_t compared = 0;
  std::uint64_t missing = 0;
  std::uint64_t different = 0;

  void add(const Record& record, const std::optional<Entry>& stored, Work& work) {
    ++compared;
    if (stored && stored->value == record.value) return;
    if (stored)
      ++different;
    else
      ++missing;
    const char* const problem = stored ? "differs" : "missing";
    if (!work.prints_json()) return work.print(fmt::format("{} {}\n", problem, printable(record.key)));
    JsonObject json;
    json.bytes("key", record.key).bytes("value", record.value).text("problem", problem).number("line", record.line);
    work.print(json.str() + '\n');
  }
};

Outcome<void> compare(const Verify& verify, Client& client, EntryFile& input, Work& work) {
  LastEntries last;
  std::uint64_t entries = 0;
  Outcome<void> checked = attempt([&] {
    input.keep_copy();
    entries = input.check([&last](const Record& record) { last.add(record.key); });
  });
  if (!checked) return checked;

  Comparison comparison;
  std::uint64_t replaced = 0;
  RecordSource source{[&] {
    std::optional<Record> record = input.next();
    for (; record && !last.is_last(record->key); record = input.next(), ++replaced) work.check();
    return record;
  }};
  work.start("comparing", [&] { return progress_of(comparison.compared + replaced, entries); });
  const auto visit = [&](const Record& record, const auto& stored) { comparison.add(record, stored, work); };
  Outcome<void> read = read_all(client, verify.target, {}, source, visit, work);
  if (!read && read.error().name == "broken_pipe") return read;

  const auto [compared, missing, different] = comparison;
  JsonObject json;
  json.number("compared", compared).number("missing", missing).number("different", different);
  work.tell(fmt::format("compared {} {}: {} missing, {} different", counted(compared, "key"),
                        pace_text(compared, work.passed()), grouped(missing), grouped(different)),
            json.raw("seconds", seconds_text(work.passed())));
  if (!read || missing + different == 0) return read;
  return tl::unexpected(work.told_failure("different"));
}

}  // namespace

Outcome<void> run(const Verify& verify, Format format) {
  Outcome<File> file = EntryFile::open(verify.input.path);
  if (!file) return tl::unexpected(std::move(file.error()));
  Work work{format};
  work.yield_to_reader();
  EntryFile input{std::move(*file), verify.input, work};
  Outcome<Client> client = connect(verify.target);
  if (!client) return tl::unexpected(std::move(client.error()));
  work.begin_with(*client, verify.target);
  return work.end_with(*client, compare(verify, *client, input, work));
}

}  // namespace norikv::cli
