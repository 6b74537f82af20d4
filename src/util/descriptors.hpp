#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <vector>

namespace norikv::util {

/// Returns EMFILE or ENFILE if `count` more descriptors can't be opened, else 0. For libraries that would abort.
[[nodiscard]] inline int try_descriptors(std::size_t count) {
  std::vector<int> opened;
  int error = 0;
  while (opened.size() < count && error == 0) {
    const int descriptor = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
      error = errno;
    } else {
      opened.push_back(descriptor);
    }
  }
  for (const int descriptor : opened) close(descriptor);
  return error == EMFILE || error == ENFILE ? error : 0;
}

}  // namespace norikv::util
