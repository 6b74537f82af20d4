#pragma once

#include <cstdint>

// For sockets that gRPC owns, and may close at any time.
namespace norikv::platform {

/// Gives a non-blocking socket an id, unless the kernel has one.
void ensure_identity(int descriptor) noexcept;
/// Tells a socket that had `ensure_identity` from others that get its descriptor later; 0 = unknown.
[[nodiscard]] std::uint64_t identity_of(int descriptor) noexcept;

}  // namespace norikv::platform
