#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/commands/bulk_write.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/entry_file.hpp"
#include "cli/output/load_report.hpp"

namespace norikv::cli {
namespace {

/// The file of --failed. It keeps its old content until the end, because a pipe may still be reading it.
class FailedFile {
 public:
  explicit FailedFile(std::string path) : path_(std::move(path)), file_(std::fopen(path_.c_str(), "a")) {
    if (!file_) throw usage_failure(unwritable().message);
  }

  /// Writes the entries that were not stored, in the order of the input, so that the last of equal keys still wins.
  void write(const WriteReport& report, EntryFile& input, Work& work) {
    const BulkResult& result = report.result;
    struct stat status {};
    const int descriptor = ::fileno(file_.get());
    if (::fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode) && ::ftruncate(descriptor, 0) != 0)
      throw unwritable();
    std::vector<std::uint64_t> listed;
    listed.reserve(result.failed.size() + result.not_tried.size());
    for (const BulkResult::Failed& entry : result.failed) listed.push_back(entry.index);
    for (const BulkResult::NotTried& entry : result.not_tried) listed.push_back(entry.index);
    std::ranges::sort(listed);
    if (!report.outcome) {
      work.start("saving", [this] { return Progress{entries_}; });
      input.rewind();
      unread_ = attempt([&] {
        for (std::uint64_t index = 0; const std::optional<Record> record = input.next(); ++index) {
          if (index >= result.taken || std::ranges::binary_search(listed, index)) add(*record);
          last_line_ = record->line;
          work.draw();
        }
      });
    }
    if (std::fflush(file_.get()) != 0 || std::ferror(file_.get()) != 0) throw unwritable();
  }

  [[nodiscard]] std::uint64_t entries() const { return entries_; }

  [[nodiscard]] std::string advice(const EntryFile& input) const {
    if (entries_ == 0 && unread_) return "";
    std::string left = fmt::format("; {} has {} left to import", path_, counted(entries_, "entry"));
    if (unread_) return left;
    return fmt::format("{}, but lacks what follows the entry in line {} of {}", left, last_line_, input.name());
  }

 private:
  void add(const Record& record) {
    const std::string line = JsonObject{}.bytes("key", record.key).bytes("value", record.value).str() + '\n';
    if (std::fwrite(line.data(), 1, line.size(), file_.get()) != line.size()) throw unwritable();
    ++entries_;
  }

  [[nodiscard]] Failure unwritable() const { return system_failure("--failed: can't write " + path_, errno); }

  const std::string path_;
  const File file_;
  std::uint64_t entries_ = 0;
  std::uint64_t last_line_ = 0;
  Outcome<void> unread_;  // why the input could not be read to its end
};

void check_only(EntryFile& input, Work& work) {
  const std::uint64_t entries = input.check();
  work.print(work.prints_json() ? JsonObject{}.number("entries", entries).str() + '\n'
                                : fmt::format("Checked {}; nothing was sent.\n", counted(entries, "entry")));
}

void load_file(const Import& import, Client& client, EntryFile& input, Work& work) {
  if (import.failed && input.is_same_as(*import.failed))
    throw usage_failure("--failed names the file that is imported, which would be overwritten: choose another");
  if (import.failed) input.keep_copy();
  RecordSource source{[&input] { return input.next(); }};
  if (Outcome<void> checked = attempt([&] { source.total = input.check_if_regular(); }); !checked) {
    if (work.stop().requested()) checked.error().message += " during the check; nothing was sent";
    throw std::move(checked.error());
  }
  std::optional<FailedFile> failed;
  if (import.failed) failed.emplace(*import.failed);
  input.on_idle = [&source] { source.on_idle ? source.on_idle() : void(); };

  WriteReport report = write_all(client, import.target, Write::put, {.ttl = import.ttl}, source, work);
  const Duration passed = work.passed();
  const std::uint64_t stored = report.result.succeeded;
  const Outcome<void> saved = attempt([&] { failed ? failed->write(report, input, work) : void(); });

  JsonObject json;
  json.number("stored", stored).raw("seconds", seconds_text(passed));
  if (source.total) json.number("entries", *source.total);
  if (failed && saved) json.number("left", failed->entries());
  const std::string of = !report.outcome && source.total ? fmt::format("{} of ", grouped(stored)) : "";
  const std::string text = fmt::format("Stored {}{} {}.", of, counted(of.empty() ? stored : *source.total, "entry"),
                                       pace_text(stored, passed));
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
  if (!file) return tl::unexpected(std::move(file.error()));
  Work work{format};
  EntryFile input{std::move(*file), import.input, work};
  if (import.dry_run) {
    work.stop().listen();
    return attempt([&] { check_only(input, work); });
  }
  Outcome<Client> client = connect(import.target, options_for_writes(import.target, import.allow_large));
  if (!client) return tl::unexpected(std::move(client.error()));
  work.stop().listen();
  return attempt([&] { load_file(import, *client, input, work); });
}

}  // namespace norikv::cli
