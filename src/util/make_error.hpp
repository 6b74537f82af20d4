#pragma once

#include <string_view>

#include <norikv/error.hpp>

namespace norikv::util {

[[nodiscard]] inline Error make_error(ErrorCode code, std::string_view message) {
  Error error;
  error.code = code;
  error.message = message;
  return error;
}

}  // namespace norikv::util
