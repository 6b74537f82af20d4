#include "platform/files.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "platform/posix/descriptors.hpp"

namespace norikv::platform {

std::filesystem::path to_path(const std::string& text) { return text; }

std::string to_text(const std::filesystem::path& path) { return path.native(); }

int check_readable(const std::string& path) {
  return ::faccessat(AT_FDCWD, path.c_str(), R_OK, AT_EACCESS) == 0 ? 0 : -errno;
}

InputFile::InputFile(const std::string& path, Opening opening)
    : handle_(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY | (opening == Opening::at_once ? O_NONBLOCK : 0))),
      open_error_(handle_ < 0 ? -errno : 0) {}

InputFile::~InputFile() {
  if (open_error_ == 0) ::close(handle_);
}

bool InputFile::is_regular() const noexcept {
  struct stat status {};
  return ::fstat(handle_, &status) == 0 && S_ISREG(status.st_mode);
}

std::optional<std::ptrdiff_t> InputFile::read(std::span<char> to, TimePoint end) const noexcept {
  if (open_error_ != 0) return open_error_;
  for (;;) {
    pollfd watched{handle_, POLLIN, 0};
    const int ready = end == TimePoint::max() ? 1 : poll_until({&watched, 1}, end);
    if (ready == 0) return std::nullopt;
    const ssize_t count = ready < 0 ? -1 : ::read(handle_, to.data(), to.size());
    if (count >= 0) return count;
    if (errno != EAGAIN && errno != EINTR) return -errno;
  }
}

}  // namespace norikv::platform
