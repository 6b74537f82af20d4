#pragma once

#include <norikv/error.hpp>
#include <norikv/security.hpp>

#include "core/transport.hpp"

namespace norikv::client {

/// Reads the files and validates the PEM data for a transport. Error: `invalid_argument`, which names the field but
/// never quotes PEM data. [any thread]
[[nodiscard]] Result<core::TlsMaterial> load(const TlsOptions& options);
/// The same without `default_ca`, so it does not read the environment.
[[nodiscard]] Result<core::TlsMaterial> load_given(const TlsOptions& options);

}  // namespace norikv::client
