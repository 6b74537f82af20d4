#pragma once

#include <norikv/error.hpp>
#include <norikv/security.hpp>

#include "core/transport.hpp"

namespace norikv::client {

/// Reads the files and validates the PEM data for a transport. Error: `invalid_argument`, which names the field but
/// never quotes PEM data. [any thread]
[[nodiscard]] Result<core::TlsMaterial> load(const TlsOptions& options);

}  // namespace norikv::client
