#pragma once

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <string>
#include <system_error>
#include <thread>

// Counts of this process's threads and file descriptors, from /proc.
namespace norikv::test {

inline std::ptrdiff_t entries(const char* directory) {
  return std::distance(std::filesystem::directory_iterator(directory), std::filesystem::directory_iterator{});
}
inline std::ptrdiff_t threads() { return entries("/proc/self/task"); }
/// Counts the threads whose name satisfies `counts`. Linux truncates names to 15 characters.
template <class Counts>
std::ptrdiff_t threads_named(Counts counts) {
  std::ptrdiff_t count = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::getline(std::ifstream(task.path() / "comm"), name);
    count += counts(name) ? 1 : 0;
  }
  return count;
}
/// Counts threads except those of gRPC's pools, which grow under load and do not shrink.
inline std::ptrdiff_t lasting_threads() {
  return threads_named([](const std::string& name) {
    return name != "default-executo" && name != "resolver-execut" && name != "event_engine" &&
           name != "grpc_global_tim";
  });
}
inline std::ptrdiff_t descriptors() { return entries("/proc/self/fd"); }

/// Counts the descriptors that were opened since its construction and are still open. A difference of `descriptors()`
/// would be too low whenever gRPC closes the sockets of an earlier test meanwhile.
class NewDescriptors {
 public:
  [[nodiscard]] std::size_t count() const {
    std::multiset<std::string> now = targets();
    for (const std::string& old : before_) now.extract(old);
    return now.size();
  }

 private:
  /// The target of a socket or pipe has its inode, which is not used again as its descriptor is.
  static std::multiset<std::string> targets() {
    std::multiset<std::string> found;
    for (const auto& descriptor : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code closed;
      const std::filesystem::path target = std::filesystem::read_symlink(descriptor, closed);
      if (!closed) found.insert(target.string());
    }
    return found;
  }

  const std::multiset<std::string> before_ = targets();
};

/// Waits until `count()` is at most `most`; false on timeout. gRPC releases connections and threads asynchronously.
template <class Count>
bool comes_down(Count count, std::ptrdiff_t most) {
  for (int tries = 0; tries < 1000; ++tries) {
    if (count() <= most) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
  return false;
}

/// Waits until all new descriptors are closed; false on timeout. A single count can be too high, because the gRPC
/// channels of earlier tests open a socket for an instant whenever they try to reconnect. The wait runs no loop, so a
/// socket that the h2 transport has left open stays open.
inline bool all_closed(const NewDescriptors& opened) {
  return comes_down([&] { return static_cast<std::ptrdiff_t>(opened.count()); }, 0);
}

}  // namespace norikv::test
