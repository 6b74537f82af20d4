#pragma once

#include <string>

namespace norikv::platform {

/// The message for an error of this folder's functions.
[[nodiscard]] std::string error_text(int error);

}  // namespace norikv::platform
