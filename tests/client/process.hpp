#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include <norikv/types.hpp>

namespace norikv::test {

/// Another process that runs one hidden test case of this program: a server or a client that shares nothing with us.
/// Destroying this object closes its input, which makes it exit.
class Process {
 public:
  /// `settings` are "NAME=value" and come on top of our environment.
  Process(const std::string& test_case, std::vector<std::string> settings);
  Process(Process&&) noexcept;
  Process& operator=(Process&&) = delete;
  ~Process();

  void write_line(const std::string& line) const;
  /// The next line from the process; none if it has exited or `limit` expires.
  [[nodiscard]] std::optional<std::string> read_line(Duration limit);

 private:
  pid_t pid_ = -1;
  int to_ = -1;
  int from_ = -1;
  std::string buffer_;
};

// In the other process.

/// The next line from the parent; none at end of input.
[[nodiscard]] std::optional<std::string> line_of_parent();
void tell_parent(const std::string& line);
[[nodiscard]] std::string setting(const char* name);

/// A process with a cluster of one node and 4 shards; it reports its address.
[[nodiscard]] inline Process server_process() { return Process{"A server for another process", {}}; }

}  // namespace norikv::test
