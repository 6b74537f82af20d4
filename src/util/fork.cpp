#include "util/fork.hpp"

#include <atomic>

#include "platform/process.hpp"

namespace norikv::util {
namespace {

std::atomic<std::uint32_t> generation{0};

void count_fork() { generation.fetch_add(1, std::memory_order_relaxed); }

}  // namespace

std::uint32_t fork_generation() noexcept {
  static const bool registered = (platform::on_fork(count_fork), true);
  static_cast<void>(registered);
  return generation.load(std::memory_order_relaxed);
}

bool may_use_grpc() noexcept {
  static std::atomic<std::uint32_t> used_in{0};  // fork generation + 1; 0 = not used yet
  const std::uint32_t here = fork_generation() + 1;
  std::uint32_t first = 0;
  return used_in.compare_exchange_strong(first, here, std::memory_order_relaxed) || first == here;
}

}  // namespace norikv::util
