#pragma once

#include <cerrno>
#include <system_error>

namespace norikv::test {

/// Returns the result of a system call in a test's set-up. If it is negative, this throws an exception that names the
/// call and the error in `errno`, because such a failure is often too rare to be reproduced.
template <class Number>
Number checked(const char* call, Number result) {
  const int error = errno;
  if (result < 0) throw std::system_error(error, std::generic_category(), call);
  return result;
}

}  // namespace norikv::test
