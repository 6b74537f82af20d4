#pragma once

#include <norikv/client.hpp>

#include "cli/arguments/invocation.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/stop.hpp"
#include "cli/output/failure.hpp"

namespace norikv::cli {

/// `Target::base`. `allow_large` raises the entry size to the maximum that any server accepts.
[[nodiscard]] ClientOptions options_for_writes(const Target& target, bool allow_large);

/// Reads the token file, unless that has been done. The clients of the returned target share the result, because a pipe
/// can be read only once. Fails if the token is unreadable or invalid.
[[nodiscard]] Outcome<Target> with_reusable_token(Target target);

/// The target without what would disturb a count of the shards.
[[nodiscard]] Target for_counting(Target target);

/// Finds the number of shards with a client of a target `for_counting`. The search may take `timeout`, and at least a
/// minute. Throws after a stop signal.
[[nodiscard]] Outcome<std::uint32_t> count_shards(Client& client, const Target& target, Duration timeout,
                                                  const Stop& stop);

/// Waits until a node answers. The search for the number of shards would wait for longer than --timeout. Throws after a
/// stop signal.
[[nodiscard]] Outcome<void> await_server(Client& client, const Target& target, const Stop& stop);

/// Pins `proven`, a result of `count_shards`, and tells the user if the given number is another.
[[nodiscard]] Target with_proven_shards(Target target, std::uint32_t proven, Format format);

/// Creates a client with its own thread. Fails if the target is invalid.
[[nodiscard]] Outcome<Client> connect(const Target& target);
/// The same with `options`, an adjusted copy of `Target::base`.
[[nodiscard]] Outcome<Client> connect(const Target& target, ClientOptions options);

}  // namespace norikv::cli
