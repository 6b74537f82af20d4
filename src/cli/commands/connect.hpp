#pragma once

#include <norikv/client.hpp>

#include "cli/arguments/invocation.hpp"
#include "cli/output/failure.hpp"

namespace norikv::cli {

/// The client's limits. `allow_large` raises the entry size to the maximum that any server accepts.
[[nodiscard]] LimitOptions limits_of(bool allow_large);

/// Checks the token file. If it can be read only once (a pipe), stores the token in the target instead, so that several
/// clients can use it. Fails if the token is unreadable or invalid.
[[nodiscard]] Outcome<Target> with_reusable_token(Target target);

/// Finds the number of shards, if the target asks for that.
[[nodiscard]] Outcome<Target> with_shard_count(const Target& target);

/// Creates a client with its own thread. The settings of `target` override those in `options`. Fails if the target is
/// invalid.
[[nodiscard]] Outcome<Client> connect(const Target& target, ClientOptions options = {});

}  // namespace norikv::cli
