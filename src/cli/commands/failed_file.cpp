#include "cli/commands/failed_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"
#include "cli/input/left_entries.hpp"

namespace norikv::cli {
namespace {

bool is_open_as(int descriptor, const std::string& path) {
  struct stat open {};
  struct stat named {};
  return ::fstat(descriptor, &open) == 0 && ::stat(path.c_str(), &named) == 0 && open.st_dev == named.st_dev &&
         open.st_ino == named.st_ino;
}

/// Stdout or stderr, if the path names one of them. They may lead to a log, which is continued.
std::optional<int> own_stream(const std::string& path) {
  for (const int stream : {STDERR_FILENO, STDOUT_FILENO}) {
    if (is_open_as(stream, path) && (::fcntl(stream, F_GETFL) & O_ACCMODE) != O_RDONLY) return stream;
  }
  return std::nullopt;
}

/// Whether the file holds nothing, or only the entries that an import has left.
bool may_replace(const std::string& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode) || status.st_size == 0 || own_stream(path))
    return true;
  std::ifstream file(path, std::ios::binary);
  std::string line;
  for (bool is_first = true; file.peek() == '{' && std::getline(file, line); is_first = false) {
    // An import that was killed may have left half a line at the end.
    const bool may_be_cut = !is_first && file.eof();
    if (!is_left_entry(line) && !may_be_cut) return false;
  }
  return file.eof();
}

/// The permissions that a copy of the input may have if it belongs to `group`. A pipe may carry anything.
mode_t permitted_mode(const EntryFile& input, gid_t group) {
  constexpr mode_t owner = S_IRUSR | S_IWUSR;
  struct stat status {};
  if (::fstat(input.descriptor(), &status) != 0 || !S_ISREG(status.st_mode)) return owner;
  const mode_t others = status.st_mode & (S_IROTH | S_IWOTH);
  const mode_t members = status.st_gid == group ? status.st_mode & (S_IRGRP | S_IWGRP) : others << 3U;
  return owner | members | others;
}

}  // namespace

void FailedFile::check(const std::string& path, const EntryFile& input) {
  if (is_open_as(input.descriptor(), path))
    throw usage_failure("--failed names the file that is imported, which would be overwritten: choose another");
  if (may_replace(path)) return;
  throw usage_failure(
      fmt::format("--failed would overwrite {}, which does not hold the entries left by an import: choose another "
                  "name, or remove it",
                  path));
}

FailedFile::FailedFile(std::string path, const EntryFile& input, Work& work) : path_(std::move(path)) {
  const std::optional<int> stream = own_stream(path_);
  const int descriptor = stream
                             ? ::dup(*stream)
                             : ::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND, permitted_mode(input, ::getegid()));
  if (descriptor >= 0) file_.reset(::fdopen(descriptor, "w"));
  struct stat status {};
  if (!file_ || ::fstat(descriptor, &status) != 0) throw usage_failure(unwritable().message);
  is_replaced_ = !stream && S_ISREG(status.st_mode);
  const mode_t permitted = permitted_mode(input, status.st_gid);
  const bool others_may_read = (status.st_mode & ~permitted & (S_IRGRP | S_IROTH)) != 0;
  if (is_replaced_ && others_may_read && ::fchmod(descriptor, status.st_mode & permitted) != 0)
    work.warn(system_failure(fmt::format("--failed: can't make {} as private as the input", path_), errno).message);
}

void FailedFile::write(const WriteReport& report, EntryFile& input, Work& work) {
  const BulkResult& result = report.result;
  if (is_replaced_ && ::ftruncate(::fileno(file_.get()), 0) != 0) throw unwritable();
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

std::string FailedFile::advice(const EntryFile& input) const {
  if (entries_ == 0 && unread_) return "";
  std::string left = fmt::format("; {} has {} left to import", path_, counted(entries_, "entry"));
  if (unread_) return left;
  return fmt::format("{}, but lacks what follows the entry in line {} of {}", left, last_line_, input.name());
}

void FailedFile::add(const Record& record) {
  std::string line = JsonObject{}.bytes("key", record.key).bytes("value", record.value).str();
  line.replace(line.size() - 1, 1, left_entry_end) += '\n';
  if (std::fwrite(line.data(), 1, line.size(), file_.get()) != line.size()) throw unwritable();
  ++entries_;
}

Failure FailedFile::unwritable() const { return system_failure("--failed: can't write " + shown_path(path_), errno); }

}  // namespace norikv::cli
