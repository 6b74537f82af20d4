#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "cli/commands/bulk_write.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/disk_warning.hpp"
#include "cli/commands/entry_file.hpp"
#include "cli/commands/failed_file.hpp"
#include "cli/output/load_report.hpp"

namespace norikv::cli {
namespace {

void check_only(EntryFile& input, Work& work) {
  const std::uint64_t entries = input.check();
  work.print(work.prints_json() ? JsonObject{}.number("entries", entries).str() + '\n'
                                : fmt::format("Checked {}; nothing was sent.\n", counted(entries, "entry")));
}

void load_file(const Import& import, Client& client, EntryFile& input, std::optional<FailedFile>& failed, Work& work) {
  if (failed) input.keep_copy();
  DiskWarning disk_warning{client, import.target, work};
  RecordSource source{[&] {
    std::optional<Record> record = input.next();
    if (record) disk_warning.on_key(record->key);
    return record;
  }};
  if (Outcome<void> checked = attempt([&] { source.total = input.check_if_regular(); }); !checked) {
    if (work.stop().requested()) checked.error().message += " during the check; nothing was sent";
    throw std::move(checked.error());
  }
  input.on_idle = [&source] {
    if (source.on_idle) source.on_idle();
  };

  WriteReport report = write_all(client, import.target, Write::put,
                                 {.ttl = import.ttl, .unenforced = import.ttl.has_value()}, source, work);
  const Duration passed = work.passed();
  if (report.outcome) disk_warning.finish();
  const std::uint64_t stored = report.result.succeeded;
  const Outcome<void> saved = attempt([&] {
    if (failed) failed->write(report, input, work);
  });

  JsonObject json;
  json.number("stored", stored).raw("seconds", seconds_text(passed));
  if (source.total) json.number("entries", *source.total);
  if (failed && saved) json.number("left", failed->entries());
  const std::string of = !report.outcome && source.total ? fmt::format("{} of ", grouped(stored)) : "";
  const std::string text =
      fmt::format("{} {}{} {}.", report.has_lost_writes ? "Sent" : "Stored", of,
                  counted(of.empty() ? stored : *source.total, "entry"), pace_text(stored, passed));
  const Outcome<void> printed = attempt([&] { work.print((work.prints_json() ? json.str() : text) + '\n'); });
  if (report.outcome && (!saved || !printed)) throw Failure{saved ? printed.error() : saved.error()};
  if (report.outcome) return;
  std::string& message = report.outcome.error().message;
  if (!saved) {
    message += "; " + saved.error().message;
  } else if (!report.has_lost_writes) {  // otherwise the file of --failed does not complete the load
    message += failed ? failed->advice(input) : "; repeat the import, with --failed FILE to keep what is left";
  }
  throw std::move(report.outcome.error());
}

}  // namespace

Outcome<void> run(const Import& import, Format format) {
  Outcome<File> file = EntryFile::open(import.input.path);
  if (!file && import.failed && !import.dry_run) FailedFile::mark_existing(*import.failed);
  if (!file) return tl::unexpected(std::move(file.error()));
  Work work{format};
  EntryFile input{std::move(*file), import.input, work};
  if (import.dry_run) {
    work.stop().listen();
    return attempt([&] { check_only(input, work); });
  }
  std::optional<FailedFile> failed;
  Outcome<void> opened = attempt([&] {
    if (import.failed) failed.emplace(*import.failed, input);
  });
  if (!opened) return opened;
  Outcome<Client> client = connect(import.target, options_for_writes(import.target, import.allow_large));
  if (!client) return tl::unexpected(std::move(client.error()));
  work.begin_with(*client, import.target);
  return work.end_with(*client, attempt([&] { load_file(import, *client, input, failed, work); }));
}

}  // namespace norikv::cli
