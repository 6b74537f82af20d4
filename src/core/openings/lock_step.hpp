#pragma once

#include <cstddef>
#include <cstdint>

#include "core/ids.hpp"
#include "core/own_request.hpp"

namespace norikv::core {

/// What the session has to do for the lock of one node. `OpeningLocks` decides it.
struct LockStep {
  enum class Kind : std::uint8_t {
    send_to_lock,  ///< Send `request`, which reads or writes the lock. `OpeningLocks::on_sent` must follow.
    open_shard,    ///< Send `request`, which reads a key of the shard. `OpeningLocks::on_sent` must follow too.
    resume,        ///< `waiter` no longer has to wait for the lock.
    search,        ///< Start the search for the number of shards.
    end_backoff,   ///< Open the node's topology stream now, because the lock waits for a view.
    give_up,       ///< The client can't use the lock as before. Cancel `call`, if any, and see `fails_polls`.
  };
  Kind kind{};
  std::size_t node = 0;
  OwnRequest request{};
  OpId waiter{};
  CallId call{};
  bool fails_polls = false;  ///< The client has stopped taking the lock, so its polls must not open shards.
};

}  // namespace norikv::core
