#pragma once

#include <string>
#include <string_view>

#include <norikv/error.hpp>

namespace norikv::util {

[[nodiscard]] inline Error make_error(ErrorCode code, std::string_view message) {
  Error error;
  error.code = code;
  error.message = message;
  return error;
}

/// `option` is the C++ name. The command and Node put their own name in front of `problem`, which names no option.
[[nodiscard]] inline Error invalid_option(std::string_view option, std::string_view problem) {
  Error error = make_error(ErrorCode::invalid_argument, std::string{option}.append(" ").append(problem));
  error.option = option;
  error.problem = problem;
  return error;
}

}  // namespace norikv::util
