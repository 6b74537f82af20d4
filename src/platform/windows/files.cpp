#include "platform/files.hpp"

#include <uv.h>

#include <algorithm>

#include "platform/windows/text.hpp"

namespace norikv::platform {
namespace {

int file_error() noexcept {
  const DWORD error = GetLastError();
  return error == ERROR_ACCESS_DENIED ? UV_EACCES : uv_translate_sys_error(static_cast<int>(error));
}

/// Reading a pipe or a console could not be limited in time.
int check_regular(HANDLE file) noexcept {
  if (GetFileType(file) != FILE_TYPE_DISK) return UV_EFTYPE;
  BY_HANDLE_FILE_INFORMATION facts{};
  const bool is_known = GetFileInformationByHandle(file, &facts) != FALSE;
  return is_known && (facts.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY) != 0 ? UV_EISDIR : 0;
}

}  // namespace

std::filesystem::path to_path(const std::string& text) { return to_utf16(text); }

std::string to_text(const std::filesystem::path& path) { return to_utf8(path.native()); }

int check_readable(const std::string& path) {
  char first = 0;
  const std::ptrdiff_t count = InputFile{path, InputFile::Opening::at_once}.read({&first, 1}).value_or(0);
  return static_cast<int>(std::min<std::ptrdiff_t>(count, 0));
}

// With these flags a folder can be opened, which gives a better error, and the server of a pipe can't act as this user.
InputFile::InputFile(const std::string& path, Opening /*opening*/) {
  const std::wstring name = to_utf16(path);
  handle_ =
      CreateFileW(name.c_str(), GENERIC_READ, FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE, nullptr,
                  OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS | SECURITY_SQOS_PRESENT | SECURITY_ANONYMOUS, nullptr);
  open_error_ = handle_ == INVALID_HANDLE_VALUE ? file_error() : check_regular(handle_);
}

InputFile::~InputFile() {
  if (handle_ != INVALID_HANDLE_VALUE) CloseHandle(handle_);
}

bool InputFile::is_regular() const noexcept { return open_error_ == 0; }

std::optional<std::ptrdiff_t> InputFile::read(std::span<char> to, TimePoint /*end*/) const noexcept {
  if (open_error_ != 0) return open_error_;
  DWORD count = 0;
  if (ReadFile(handle_, to.data(), static_cast<DWORD>(to.size()), &count, nullptr) == FALSE) return file_error();
  return count;
}

}  // namespace norikv::platform
