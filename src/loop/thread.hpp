#pragma once

#include <pthread.h>
#include <signal.h>

#include <system_error>
#include <thread>
#include <utility>

#include <tl/expected.hpp>

namespace norikv::loop {

/// Starts a thread for work that would block a loop. It takes no signals.
template <class Work>
[[nodiscard]] tl::expected<std::thread, std::error_code> start_thread(Work work) {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);  // the thread inherits the mask
  tl::expected<std::thread, std::error_code> thread;
  try {
    *thread = std::thread(std::move(work));
  } catch (const std::system_error& error) {
    thread = tl::unexpected(error.code());
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return thread;
}

}  // namespace norikv::loop
