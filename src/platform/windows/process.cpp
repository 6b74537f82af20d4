#include "platform/process.hpp"

#include <uv.h>

#include "platform/errors.hpp"
#include "platform/windows/text.hpp"

namespace norikv::platform {
namespace {

// Detached threads and OpenSSL's clean-up outlive the last client, so the DLL that contains this code must not be
// unloaded. Node would do that at the end of a worker. On Linux the linker's option nodelete has the same effect.
bool stay_loaded() noexcept {
  static const wchar_t in_this_module = 0;
  HMODULE module = nullptr;
  constexpr DWORD flags = GET_MODULE_HANDLE_EX_FLAG_PIN | GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS;
  return GetModuleHandleExW(flags, &in_this_module, &module) != FALSE;
}

[[maybe_unused]] const bool stays_loaded = stay_loaded();

}  // namespace

std::string error_text(int error) {
  char text[128];
  return uv_strerror_r(error, text, sizeof text);
}

// `std::getenv` reads the copy of one C runtime, which misses later changes, such as those of Node's `process.env`.
std::optional<std::string> variable(const char* name) {
  const std::wstring wide_name = to_utf16(name);
  std::wstring value;
  for (;;) {
    SetLastError(0);
    const DWORD size = GetEnvironmentVariableW(wide_name.c_str(), value.data(), static_cast<DWORD>(value.size()));
    if (size == 0 && GetLastError() == ERROR_ENVVAR_NOT_FOUND) return std::nullopt;
    const bool fits = size == 0 || size < value.size();  // otherwise `size` is the room that it needs
    value.resize(size);
    if (fits) return to_utf8(value);
  }
}

std::optional<std::string> trusted_variable(const char* name) { return variable(name); }

bool fill_randomly(std::span<std::byte> bytes) noexcept {
  return uv_random(nullptr, nullptr, bytes.data(), bytes.size(), 0, nullptr) == 0;
}

void on_fork(void (* /*in_child*/)()) noexcept {}

int try_descriptors(std::size_t /*count*/) { return 0; }  // handles have no such limit

void* loaded_function(const char* /*name*/) noexcept { return nullptr; }

}  // namespace norikv::platform
