#pragma once

#include <sys/types.h>

#include <cstdio>
#include <string>

#include "cli/commands/file.hpp"

namespace norikv::cli {

/// The new content of a regular file. It is written to a temporary file in the same folder, so a full disk or a kill
/// leaves the old content as it was, and a program that is reading the old content is not disturbed.
class Replacement {
 public:
  /// `mode` limits the permissions, and so do the umask and the permissions of the old file.
  Replacement(const std::string& path, mode_t mode);
  Replacement(const Replacement&) = delete;
  Replacement& operator=(const Replacement&) = delete;
  ~Replacement();

  /// Null if the file or its folder can't be written. `errno` then says why.
  [[nodiscard]] std::FILE* file() const { return file_.get(); }
  /// Puts the new content in place. After a failure `errno` says why.
  [[nodiscard]] bool commit();

 private:
  std::string target_;
  std::string temporary_;
  File file_;
};

}  // namespace norikv::cli
