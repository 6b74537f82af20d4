#include "cli/commands/entry_file.hpp"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"

namespace norikv::cli {

Outcome<File> EntryFile::open(const std::string& path) {
  File file{path == "-" ? ::fdopen(::dup(STDIN_FILENO), "r") : std::fopen(path.c_str(), "r")};
  struct stat status {};
  const int error = !file || ::fstat(::fileno(file.get()), &status) != 0 ? errno : S_ISDIR(status.st_mode) ? EISDIR : 0;
  if (error == 0) return file;
  return tl::unexpected(
      usage_failure(system_failure("can't read " + (path == "-" ? "stdin" : shown_path(path)), error).message));
}

EntryFile::EntryFile(File file, InputOptions options, Work& work)
    : file_(std::move(file)),
      options_(std::move(options)),
      name_(options_.path == "-" ? "stdin" : options_.path),
      work_(work) {
  struct stat status {};
  if (::fstat(::fileno(file_.get()), &status) != 0 || !S_ISREG(status.st_mode)) {
    options_.is_pipe = true;
    work_.set_pipe(Work::Pipe::silent);
    return;
  }
  size_ = static_cast<std::uint64_t>(status.st_size);
  start_ = static_cast<std::uint64_t>(::lseek(::fileno(file_.get()), 0, SEEK_CUR));
  offset_ = start_;
}

void EntryFile::keep_copy() {
  if (size_) return;
  const char* const folder = std::getenv("TMPDIR");
  std::string path = fmt::format("{}/norikv-XXXXXX", folder != nullptr && *folder != '\0' ? folder : "/tmp");
  const int descriptor = ::mkstemp(path.data());
  if (descriptor < 0) throw system_failure(fmt::format("can't keep a copy of {} in TMPDIR", name_), errno);
  ::unlink(path.c_str());
  copy_.reset(::fdopen(descriptor, "w+"));
}

std::uint64_t EntryFile::check(const std::function<void(const Record&)>& visit) {
  std::uint64_t count = 0;
  work_.start("checking", [&] { return Progress{count, progress_of(offset_, size_).share}; });
  for (; const std::optional<Record> record = next(); ++count) {
    if (visit) visit(*record);
    work_.check();
  }
  rewind();
  return count;
}

std::optional<std::uint64_t> EntryFile::check_if_regular() { return size_ ? std::optional{check()} : std::nullopt; }

std::optional<Record> EntryFile::next() {
  try {
    if (!reader_) {
      reader_.emplace([this](std::span<char> buffer) { return read(buffer); }, options_);
      if (!std::exchange(note_was_told_, true) && !reader_->note().empty())
        work_.tell(fmt::format("{}: {}", name_, reader_->note()));
    }
    std::optional<Record> record = reader_->next();
    if (!std::exchange(first_was_read_, true) && !record)
      work_.tell(fmt::format("{} has no {}", name_, options_.keys_only ? "keys" : "entries"));
    return record;
  } catch (const InputError& error) {
    throw failure(error);
  }
}

bool EntryFile::has_line() {
  try {
    return reader_ && reader_->has_line([this] {
      pollfd watched{descriptor(), POLLIN, 0};
      return ::poll(&watched, 1, 0) > 0;
    });
  } catch (const InputError& error) {
    throw failure(error);
  }
}

Failure EntryFile::failure(const InputError& error) const {
  return {ExitCode::usage, "input", fmt::format("{}:{}: {}", name_, error.line, error.message)};
}

void EntryFile::rewind() {
  reader_.reset();
  offset_ = start_;
}

std::size_t EntryFile::read(std::span<char> buffer) {
  std::FILE* const stored = size_ ? file_.get() : offset_ < copied_ ? copy_.get() : nullptr;
  const std::size_t count =
      stored == nullptr ? read_pipe(buffer)
                        : checked(::pread(::fileno(stored), buffer.data(), buffer.size(), static_cast<off_t>(offset_)));
  offset_ += count;
  return count;
}

std::size_t EntryFile::read_pipe(std::span<char> buffer) {
  if (pipe_has_ended_) return 0;
  work_.set_pipe(Work::Pipe::silent);
  ssize_t result = -1;
  do {
    work_.check();
    pollfd watched{::fileno(file_.get()), POLLIN, 0};
    const int ready = ::poll(&watched, 1, static_cast<int>(Work::redraw_interval.count()));
    result = ready > 0 ? ::read(watched.fd, buffer.data(), buffer.size()) : -1;
    if (ready == 0 && on_idle) on_idle();
    if (ready == 0) errno = EAGAIN;
  } while (result < 0 && (errno == EAGAIN || errno == EINTR));
  const std::size_t count = checked(result);
  if (count == 0) work_.check();  // the same signal may have ended the writer
  pipe_has_ended_ = count == 0;
  work_.set_pipe(pipe_has_ended_ ? Work::Pipe::none : Work::Pipe::flowing);
  if (copy_) {
    if (std::fwrite(buffer.data(), 1, count, copy_.get()) != count || std::fflush(copy_.get()) != 0)
      throw system_failure(fmt::format("can't keep a copy of {} in TMPDIR", name_), errno);
    copied_ += count;
  }
  return count;
}

std::size_t EntryFile::checked(std::ptrdiff_t count) const {
  if (count < 0) throw system_failure("can't read " + name_, errno);
  return static_cast<std::size_t>(count);
}

}  // namespace norikv::cli
