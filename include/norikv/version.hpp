#pragma once

#include <norikv/export.hpp>

/// Semantic version of these headers. Before 1.0 a new minor version may break binary compatibility, and may need
/// upgrade steps (docs/compatibility.md). The build checks these against the project's version.
#define NORIKV_VERSION_MAJOR 0
#define NORIKV_VERSION_MINOR 13
#define NORIKV_VERSION_PATCH 0
#define NORIKV_VERSION_STRING "0.13.0"
/// major * 10000 + minor * 100 + patch, for `#if`.
#define NORIKV_VERSION 1300

namespace norikv {

/// The version of the library that is loaded, such as "0.13.0"; compare with NORIKV_VERSION_STRING to detect a mismatch
/// between headers and library. [any thread] The text lives as long as the library.
[[nodiscard]] NORIKV_EXPORT const char* version() noexcept;

}  // namespace norikv
