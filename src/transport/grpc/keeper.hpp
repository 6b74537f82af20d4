#pragma once

#include <cstdint>
#include <string>

#include <norikv/types.hpp>

// gRPC's state that is shared by the whole process. It is never destroyed.
namespace norikv::transport {

/// Whether this gRPC version needs heartbeats: after a second without an event its callback threads sleep for 100 ms,
/// during which no replies are read. From 1.71 on these threads do not exist.
[[nodiscard]] bool needs_heartbeat() noexcept;

/// Keeps gRPC's callback threads and library state alive until the process exits. Otherwise destroying the last channel
/// joins those threads, which blocks for up to 100 ms. [any thread]
void keep_grpc();

/// Like `keep_grpc`, but returns an error text (empty on success) if gRPC lacks resources: without descriptors it would
/// abort, and without threads no call would complete. Waits for a first call, which normally takes less than a
/// millisecond. [any thread]
[[nodiscard]] std::string start_grpc();

/// Gives gRPC's callback threads an event, unless they had one less than `interval` ago. Returns when the next one is
/// due. Causes no network traffic, and the caller need not wait for its completion. [any thread]
TimePoint heartbeat(TimePoint now, Duration interval);

/// Heartbeats of this process so far. [any thread]
[[nodiscard]] std::uint64_t heartbeats() noexcept;

}  // namespace norikv::transport
