#pragma once

#include <cstdint>

namespace norikv::util {

/// How many forks lie between the start of the program and this process. [any thread]
[[nodiscard]] std::uint32_t fork_generation() noexcept;

/// Detects forks. Embed it in objects that only work in the process that created them: a child lacks their threads, and
/// their connections belong to the parent. [any thread]
class ProcessMark {
 public:
  /// Whether this is a child of that process.
  [[nodiscard]] bool forked() const noexcept { return fork_generation() != generation_; }

 private:
  std::uint32_t generation_ = fork_generation();
};

/// Returns whether this process may use gRPC, and records the use. False in a child of a process that has used it,
/// because gRPC's threads do not survive a fork. [any thread]
[[nodiscard]] bool may_use_grpc() noexcept;

}  // namespace norikv::util
