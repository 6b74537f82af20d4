#pragma once

#include <system_error>
#include <thread>
#include <utility>

#include <tl/expected.hpp>

#include "platform/thread.hpp"

namespace norikv::loop {

/// Starts a thread for work that would block a loop. It takes no signals.
template <class Work>
[[nodiscard]] tl::expected<std::thread, std::error_code> start_thread(Work work) {
  const platform::SignalsBlocked blocked{platform::SignalsBlocked::Which::all};
  tl::expected<std::thread, std::error_code> thread;
  try {
    *thread = std::thread(std::move(work));
  } catch (const std::system_error& error) {
    thread = tl::unexpected(error.code());
  }
  return thread;
}

}  // namespace norikv::loop
