#include "platform/process.hpp"

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/random.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <vector>

#include "platform/errors.hpp"

namespace norikv::platform {
namespace {

std::optional<std::string> if_set(const char* value) {
  return value == nullptr ? std::nullopt : std::optional<std::string>{value};
}

}  // namespace

std::string error_text(int error) { return std::generic_category().message(-error); }

std::optional<std::string> variable(const char* name) { return if_set(std::getenv(name)); }

std::optional<std::string> trusted_variable(const char* name) {
#ifdef __APPLE__
  return issetugid() == 0 ? variable(name) : std::nullopt;
#else
  return if_set(secure_getenv(name));
#endif
}

bool fill_randomly(std::span<std::byte> bytes) noexcept { return ::getentropy(bytes.data(), bytes.size()) == 0; }

void on_fork(void (*in_child)()) noexcept { pthread_atfork(nullptr, nullptr, in_child); }

int try_descriptors(std::size_t count) {
  std::vector<int> opened;
  int error = 0;
  while (opened.size() < count && error == 0) {
    const int descriptor = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
      error = errno;
    } else {
      opened.push_back(descriptor);
    }
  }
  for (const int descriptor : opened) ::close(descriptor);
  return error == EMFILE || error == ENFILE ? -error : 0;
}

void* loaded_function(const char* name) noexcept { return dlsym(RTLD_DEFAULT, name); }

}  // namespace norikv::platform
