#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <system_error>
#include <vector>

namespace norikv::testing {

/// A temporary folder and at most one child process, neither of which outlives this object or this process.
///
/// A process that is killed runs no destructor, so a shell does the clean-up when its connection to this object ends.
/// Owned by a `Server`; one thread at a time.
class Workspace {
 public:
  Workspace() = default;
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;
  ~Workspace();

  /// Creates the folder. Call it once, before anything else.
  [[nodiscard]] std::error_code open();
  [[nodiscard]] const std::string& folder() const noexcept { return folder_; }

  /// Replaces the child. Its output replaces the file `log`.
  [[nodiscard]] std::error_code start(std::vector<std::string> command, const std::string& log);
  [[nodiscard]] std::optional<pid_t> child() const noexcept { return child_; }
  [[nodiscard]] bool running() const;
  /// Signals the child's process group, because the child may be a script that runs the actual program.
  void signal(int number) const;
  /// Returns when the child has ended.
  void kill();

 private:
  void set_child(std::optional<pid_t> child);

  pid_t owner_ = 0;
  std::string folder_;
  std::optional<pid_t> child_;
  std::optional<pid_t> cleaner_;
  int to_cleaner_ = -1;
};

}  // namespace norikv::testing
