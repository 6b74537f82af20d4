#include "cli/commands/replacement.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <random>
#include <system_error>

#include <fmt/format.h>

namespace norikv::cli {

namespace {

/// Where a path leads, even if that file does not exist yet.
std::filesystem::path target_of(std::filesystem::path path) {
  constexpr int most_links = 40;  // as in Linux
  for (int links = 0; links < most_links; ++links) {
    std::error_code is_no_link;
    const std::filesystem::path next = std::filesystem::read_symlink(path, is_no_link);
    if (is_no_link) break;
    path = path.parent_path() / next;
  }
  return path;
}

}  // namespace

// A symbolic link stays, and its target is replaced.
Replacement::Replacement(const std::string& path, mode_t mode) : target_(target_of(path)) {
  if (struct stat old{}; ::stat(target_.c_str(), &old) == 0) {
    if (::access(target_.c_str(), W_OK) != 0) return;
    mode &= old.st_mode;
  }
  temporary_ = fmt::format("{}.{:08x}", target_, std::random_device{}());
  const int descriptor = ::open(temporary_.c_str(), O_WRONLY | O_CREAT | O_EXCL, mode);
  if (descriptor >= 0) file_.reset(::fdopen(descriptor, "w"));
}

Replacement::~Replacement() {
  if (file_) ::unlink(temporary_.c_str());
}

bool Replacement::commit() {
  if (std::fflush(file_.get()) != 0 || std::ferror(file_.get()) != 0 || ::fsync(::fileno(file_.get())) != 0)
    return false;
  if (::rename(temporary_.c_str(), target_.c_str()) != 0) return false;
  file_.reset();
  return true;
}

}  // namespace norikv::cli
