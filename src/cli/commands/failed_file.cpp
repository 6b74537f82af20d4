#include "cli/commands/failed_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"
#include "cli/commands/replacement.hpp"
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

/// Whether the path names a pipe, a device, stdout or stderr. Those are written directly, and not replaced.
bool is_stream(const std::string& path) {
  struct stat status {};
  return own_stream(path) || (::stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode));
}

/// Whether the file holds nothing, or only the entries that an import has left.
bool may_replace(const std::string& path) {
  struct stat status {};
  if (is_stream(path) || ::stat(path.c_str(), &status) != 0 || status.st_size == 0) return true;
  std::ifstream file(path, std::ios::binary);
  std::string line;
  for (bool is_first = true; file.peek() == '{' && std::getline(file, line); is_first = false) {
    // An import of an earlier release that was killed may have left half a line at the end.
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

void check(const std::string& path, const EntryFile& input) {
  if (is_open_as(input.descriptor(), path))
    throw usage_failure("--failed names the file that is imported, which would be overwritten: choose another");
  if (may_replace(path)) return;
  throw usage_failure(
      fmt::format("--failed would overwrite {}, which does not hold the entries left by an import: choose another "
                  "name, or remove it",
                  path));
}

/// A failure shows in `ferror`.
void write_line(std::FILE* file, std::string_view line) {
  static_cast<void>(std::fwrite(line.data(), 1, line.size(), file));
  static_cast<void>(std::fputc('\n', file));
}

/// The mark comes first, so that `import` stores nothing even if it reads the file through a pipe.
void write_mark_and_old_entries(std::FILE* file, const std::string& path) {
  write_line(file, incomplete_mark);
  if (is_stream(path)) return;
  std::ifstream old(path, std::ios::binary);
  for (std::string line; std::getline(old, line);) {
    if (is_left_entry(line) && line != incomplete_mark) write_line(file, line);
  }
}

/// An empty file that can't be marked, as on a full disk, is removed. An import of it would succeed.
bool try_mark(const std::string& path, mode_t mode) {
  Replacement marked{path, mode};
  if (marked.file() != nullptr) write_mark_and_old_entries(marked.file(), path);
  if (marked.file() != nullptr && marked.commit()) return true;
  const int error = errno;
  if (struct stat status{}; ::stat(path.c_str(), &status) == 0 && status.st_size == 0) ::unlink(path.c_str());
  errno = error;
  return false;
}

}  // namespace

void FailedFile::mark_existing(const std::string& path) {
  if (::access(path.c_str(), F_OK) == 0 && !is_stream(path) && may_replace(path)) try_mark(path, DEFFILEMODE);
}

FailedFile::FailedFile(std::string path, const EntryFile& input) : path_(std::move(path)) {
  check(path_, input);
  if (is_stream(path_)) {
    const std::optional<int> own = own_stream(path_);
    const int descriptor = own ? ::dup(*own) : ::open(path_.c_str(), O_WRONLY | O_APPEND);
    if (descriptor >= 0) stream_.reset(::fdopen(descriptor, "w"));
    if (!stream_) throw usage_failure(unwritable().message);
    return;
  }
  // The folder can decide the group of a new file, so an empty one is made to find that group.
  const Replacement trial{path_, S_IRUSR | S_IWUSR};
  struct stat status {};
  if (trial.file() == nullptr || ::fstat(::fileno(trial.file()), &status) != 0)
    throw usage_failure(unwritable().message);
  mode_ = permitted_mode(input, status.st_gid);
  // An early mark also covers an import that is killed. But a pipe's writer may not have opened this file yet.
  if (!input.is_pipe() && !try_mark(path_, mode_)) throw usage_failure(unwritable().message);
}

FailedFile::~FailedFile() {
  if (is_written_) return;
  if (stream_)
    write_line(stream_.get(), incomplete_mark);
  else
    try_mark(path_, mode_);
}

void FailedFile::write(const WriteReport& report, EntryFile& input, Work& work) {
  const BulkResult& result = report.result;
  std::vector<std::uint64_t> listed;
  listed.reserve(result.failed.size() + result.not_tried.size());
  for (const BulkResult::Failed& entry : result.failed) listed.push_back(entry.index);
  for (const BulkResult::NotTried& entry : result.not_tried) listed.push_back(entry.index);
  std::ranges::sort(listed);
  if (!report.outcome) work.start("saving", [this] { return Progress{entries_}; });
  // A regular file has been checked already, but the rest of a pipe may be malformed.
  if (!report.outcome && input.is_pipe()) unread_ = read_input(input, work, [](const Record&) {});

  std::optional<Replacement> replacement;
  std::FILE* const file = stream_ ? stream_.get() : replacement.emplace(path_, mode_).file();
  if (file == nullptr) throw unwritable();
  if (!unread_ || report.has_lost_writes) write_mark_and_old_entries(file, path_);
  if (!report.outcome) {
    Outcome<void> read = read_input(input, work, [&, index = std::uint64_t{0}](const Record& record) mutable {
      if (index >= result.taken || std::ranges::binary_search(listed, index)) add(file, record);
      ++index;
    });
    if (!read && unread_) throw std::move(read.error());
  }
  const bool is_saved = replacement ? replacement->commit() : std::fflush(file) == 0 && std::ferror(file) == 0;
  if (!is_saved) throw unwritable();
  is_written_ = true;
}

/// Visits the input's entries from the first one on, until its end or the first error.
Outcome<void> FailedFile::read_input(EntryFile& input, Work& work, const std::function<void(const Record&)>& visit) {
  input.rewind();
  return attempt([&] {
    while (const std::optional<Record> record = input.next()) {
      visit(*record);
      last_line_ = record->line;
      work.draw();
    }
  });
}

std::string FailedFile::advice(const EntryFile& input) const {
  if (entries_ == 0 && unread_) return "";
  std::string left = fmt::format("; {} has {} left to import", path_, counted(entries_, "entry"));
  if (unread_) return left;
  return fmt::format("{}, but lacks what follows the entry in line {} of {}", left, last_line_, input.name());
}

void FailedFile::add(std::FILE* file, const Record& record) {
  std::string line = JsonObject{}.bytes("key", record.key).bytes("value", record.value).str();
  write_line(file, line.replace(line.size() - 1, 1, left_entry_end));
  if (std::ferror(file) != 0) throw unwritable();
  ++entries_;
}

Failure FailedFile::unwritable() const { return system_failure("--failed: can't write " + shown_path(path_), errno); }

}  // namespace norikv::cli
