#include "platform/windows/text.hpp"

#include <windows.h>

namespace norikv::platform {

std::wstring to_utf16(std::string_view text) {
  std::wstring wide(text.size(), L'\0');  // no byte gives more than one unit
  const int size = static_cast<int>(text.size());
  wide.resize(static_cast<std::size_t>(MultiByteToWideChar(CP_UTF8, 0, text.data(), size, wide.data(), size)));
  return wide;
}

std::string to_utf8(std::wstring_view text) {
  std::string narrow(3 * text.size(), '\0');  // no unit gives more than three bytes
  const int written = WideCharToMultiByte(CP_UTF8, 0, text.data(), static_cast<int>(text.size()), narrow.data(),
                                          static_cast<int>(narrow.size()), nullptr, nullptr);
  narrow.resize(static_cast<std::size_t>(written));
  return narrow;
}

}  // namespace norikv::platform
