#pragma once

#include <chrono>
#include <functional>
#include <future>

#include <norikv/client.hpp>

#include "cli/arguments/invocation.hpp"
#include "cli/commands/stop.hpp"
#include "cli/commands/work.hpp"
#include "cli/output/failure.hpp"

// How a command ends. It must not cancel the opening of a shard, because that can damage the shard.
namespace norikv::cli {

/// How soon a command notices a stop signal while it waits for a future.
inline constexpr auto signal_check_interval = std::chrono::milliseconds{20};

/// Prints the failure, if there is one, and then closes the client. That can take minutes, so it tells the user why.
/// Returns the outcome, which `main` prints again if another line has followed it.
[[nodiscard]] Outcome<void> close_client(Client& client, const Stop& stop, Outcome<void> outcome, Format format);

/// For a command with one result: connects, calls `use`, and closes the client. `use` may throw a `Failure`. After a
/// stop signal the process then ends by that signal, so that a shell's loop ends too.
[[nodiscard]] Outcome<void> with_client(const Target& target, ClientOptions options, Format format,
                                        const std::function<Outcome<void>(Client&, const Stop&)>& use);

/// Throws after a stop signal.
template <class T>
[[nodiscard]] T result_of(std::future<T> future, const Stop& stop) {
  while (future.wait_for(signal_check_interval) != std::future_status::ready) {
    if (stop.requested()) throw interruption();
  }
  return future.get();
}

}  // namespace norikv::cli
