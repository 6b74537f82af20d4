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

struct Content {
  bool is_foreign = false;  ///< It holds something other than the entries that an import has left.
  bool ends_with_mark = false;
  bool lacks_line_end = false;
};

bool is_replaceable_kind(const std::string& path) {
  struct stat status {};
  return ::stat(path.c_str(), &status) == 0 && S_ISREG(status.st_mode) && !own_stream(path);
}

Content content_of(const std::string& path) {
  struct stat status {};
  if (!is_replaceable_kind(path) || ::stat(path.c_str(), &status) != 0 || status.st_size == 0) return {};
  std::ifstream file(path, std::ios::binary);
  Content content;
  // An import that was killed may have left half a line at the end, which a later import has followed with the mark.
  bool is_cut = false;
  std::string line;
  for (bool is_first = true; file.peek() == '{' && std::getline(file, line); is_first = false) {
    content.ends_with_mark = line == incomplete_mark;
    content.lacks_line_end = file.eof();
    if (is_cut && !content.ends_with_mark) return {.is_foreign = true};
    is_cut = !is_left_entry(line);
    if (is_cut && is_first) return {.is_foreign = true};
  }
  content.is_foreign = !file.eof() || (is_cut && !content.lacks_line_end);
  return content;
}

/// What must be appended so that the file ends with the mark, in a line of its own.
std::string missing_mark(const Content& content) {
  const std::string line_end = content.lacks_line_end ? "\n" : "";
  return content.ends_with_mark ? line_end : fmt::format("{}{}\n", line_end, incomplete_mark);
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
  if (!content_of(path).is_foreign) return;
  throw usage_failure(
      fmt::format("--failed would overwrite {}, which does not hold the entries left by an import: choose another "
                  "name, or remove it",
                  path));
}

}  // namespace

void FailedFile::mark_existing(const std::string& path) {
  const Content content = content_of(path);
  if (is_replaceable_kind(path) && !content.is_foreign) std::ofstream(path, std::ios::app) << missing_mark(content);
}

FailedFile::FailedFile(std::string path, const EntryFile& input, Work& work) : path_(std::move(path)) {
  check(path_, input);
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
  // An early mark also covers an import that is killed. But the source of a pipe may be this file.
  if (is_replaced_ && !input.is_pipe()) mark();
}

FailedFile::~FailedFile() { mark(); }

void FailedFile::mark() {
  if (!std::exchange(needs_mark_, false)) return;
  static_cast<void>(std::fflush(file_.get()));
  static_cast<void>(std::fputs(missing_mark(content_of(path_)).c_str(), file_.get()));
  static_cast<void>(std::fflush(file_.get()));
}

void FailedFile::write(const WriteReport& report, EntryFile& input, Work& work) {
  const BulkResult& result = report.result;
  if (!report.outcome) work.start("saving", [this] { return Progress{entries_}; });
  // A regular file has been checked already, but the rest of a pipe may be malformed.
  if (!report.outcome && input.is_pipe()) read_input(input, work, [](const Record&) {});
  if (!unread_ || report.has_lost_writes) {
    mark();
  } else if (is_replaced_) {
    if (::ftruncate(::fileno(file_.get()), 0) != 0) throw unwritable();
    needs_mark_ = true;
  }

  std::vector<std::uint64_t> listed;
  listed.reserve(result.failed.size() + result.not_tried.size());
  for (const BulkResult::Failed& entry : result.failed) listed.push_back(entry.index);
  for (const BulkResult::NotTried& entry : result.not_tried) listed.push_back(entry.index);
  std::ranges::sort(listed);
  if (!report.outcome) {
    read_input(input, work, [&, index = std::uint64_t{0}](const Record& record) mutable {
      if (index >= result.taken || std::ranges::binary_search(listed, index)) add(record);
      ++index;
    });
  }
  if (std::fflush(file_.get()) != 0 || std::ferror(file_.get()) != 0) throw unwritable();
  if (unread_) needs_mark_ = false;
}

/// Visits the input's entries from the first one on, until its end or the first error.
void FailedFile::read_input(EntryFile& input, Work& work, const std::function<void(const Record&)>& visit) {
  input.rewind();
  Outcome<void> read = attempt([&] {
    while (const std::optional<Record> record = input.next()) {
      visit(*record);
      last_line_ = record->line;
      work.draw();
    }
  });
  if (!read) unread_ = std::move(read);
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
