#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "testing/proxy/relay.hpp"

namespace norikv::testing {

/// A proxy's event loop thread: waits for the relay's sockets and timeouts, and runs posted tasks. Owned by the proxy.
class ProxyLoop {
 public:
  ProxyLoop(std::uint16_t port, std::uint16_t server);
  ~ProxyLoop();
  ProxyLoop(const ProxyLoop&) = delete;
  ProxyLoop& operator=(const ProxyLoop&) = delete;

  /// Runs a task on the thread, and returns when it has run. [any other thread]
  void run(const std::function<void(Relay&)>& task);

 private:
  void poll_once();
  void run_tasks();

  Relay relay_;
  int wake_[2] = {-1, -1};
  std::mutex mutex_;
  std::condition_variable ran_;
  std::vector<const std::function<void(Relay&)>*> tasks_;
  std::uint64_t asked_ = 0;
  std::uint64_t done_ = 0;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace norikv::testing
