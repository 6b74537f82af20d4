#pragma once

#include <string>
#include <string_view>

// Between UTF-8 and the UTF-16 of Windows. What is invalid becomes U+FFFD.
namespace norikv::platform {

[[nodiscard]] std::wstring to_utf16(std::string_view text);
[[nodiscard]] std::string to_utf8(std::wstring_view text);

}  // namespace norikv::platform
