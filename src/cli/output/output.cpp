#include "cli/output/output.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <string>

#include <fmt/format.h>

namespace norikv::cli {
namespace {

/// After EAGAIN, waits until the descriptor is ready and returns true: another process may have made it non-blocking.
bool waited_for(int descriptor, short events) {
  pollfd watched{descriptor, events, 0};
  return (errno == EAGAIN || errno == EWOULDBLOCK) && ::poll(&watched, 1, -1) >= 0;
}

/// Returns 0 on success, otherwise errno.
int write_all(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(descriptor, bytes.data(), bytes.size());
    if (written < 0 && waited_for(descriptor, POLLOUT)) continue;
    if (written < 0) return errno;
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return 0;
}

/// Opens /dev/null for each closed standard stream (`open` returns the lowest free descriptor). It is opened in the
/// wrong direction, so that using the stream still fails.
void open_missing_streams() {
  for (int stream = 0; stream <= 2; ++stream) {
    if (::fcntl(stream, F_GETFD) < 0 && errno == EBADF) (void)::open("/dev/null", stream == 0 ? O_WRONLY : O_RDONLY);
  }
}

// Only the main thread uses these.
bool progress_is_wanted = true;
std::string last_line;

/// A job in the background would draw over the shell's prompt.
bool may_show_progress() {
  if (!progress_is_wanted || ::isatty(STDERR_FILENO) != 1) return false;
  const pid_t foreground = ::tcgetpgrp(STDERR_FILENO);
  return foreground <= 0 || foreground == ::getpgrp();
}

#ifdef __linux__
// gRPC opens a descriptor while its library is being loaded; only .preinit_array runs earlier.
__attribute__((section(".preinit_array"), used)) void (*const before_all_libraries)() = open_missing_streams;
#endif

}  // namespace

void prepare_streams() {
  open_missing_streams();
  (void)std::signal(SIGPIPE, SIG_IGN);
  (void)::setenv("GRPC_VERBOSITY", "NONE", 0);  // NOLINT(concurrency-mt-unsafe): no other thread runs yet
}

Outcome<void> write_stdout(std::string_view bytes) {
  if (const int error = write_all(STDOUT_FILENO, bytes)) {
    return tl::unexpected(system_failure("can't write to stdout", error));
  }
  return {};
}

void write_stderr(std::string_view line) {
  last_line = line;
  (void)write_all(STDERR_FILENO, last_line + '\n');
}

void end_stderr_with(std::string_view line) {
  if (line != last_line) write_stderr(line);
}

void turn_progress_off() { progress_is_wanted = false; }

void show_progress(std::string_view line) {
  if (may_show_progress()) (void)write_all(STDERR_FILENO, fmt::format("\r\x1b[K{}", line));
}

std::optional<std::size_t> progress_columns() {
  const char* const terminal = std::getenv("TERM");
  if (!may_show_progress() || (terminal != nullptr && std::string_view{terminal} == "dumb")) return std::nullopt;
  winsize size{};
  return ::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

bool stdout_is_terminal() { return ::isatty(STDOUT_FILENO) == 1; }

bool stdout_is_pipe() {
  struct stat status {};
  return ::fstat(STDOUT_FILENO, &status) == 0 && (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode));
}

Outcome<std::string> read_stdin(std::size_t limit) {
  std::string bytes;
  std::array<char, 65536> chunk{};
  for (;;) {
    const ssize_t count = ::read(STDIN_FILENO, chunk.data(), chunk.size());
    if (count == 0) return bytes;
    if (count < 0 && waited_for(STDIN_FILENO, POLLIN)) continue;
    if (count < 0) return tl::unexpected(system_failure("can't read the value from stdin", errno));
    bytes.append(chunk.data(), static_cast<std::size_t>(count));
    if (bytes.size() > limit) {
      return tl::unexpected(usage_failure(
          fmt::format("the value on stdin is larger than {} bytes, the server's limit: split it", limit)));
    }
  }
}

}  // namespace norikv::cli
