#pragma once

#include <string>
#include <vector>

#include "platform/system.hpp"

namespace norikv::platform {

/// Whether the system keeps its certificate authorities in a store. Otherwise they are in OpenSSL's default paths.
inline constexpr bool has_authority_store = is_windows;

/// The certificates of that store which are trusted for TLS servers now, as DER. May block.
[[nodiscard]] std::vector<std::string> stored_authorities();

}  // namespace norikv::platform
