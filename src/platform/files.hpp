#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <type_traits>

#include <norikv/types.hpp>

#include "platform/system.hpp"

// Files. On Windows a path in a `std::string` is UTF-8.
namespace norikv::platform {

/// Separates the folders of a list in an environment variable.
inline constexpr char path_list_separator = is_windows ? ';' : ':';

/// Unlike the conversions of `std::filesystem::path`, these two do not throw on a wrong encoding.
[[nodiscard]] std::filesystem::path to_path(const std::string& text);
[[nodiscard]] std::string to_text(const std::filesystem::path& path);

/// Keeps links unresolved. Returns `path` if the current directory is unknown.
[[nodiscard]] inline std::string absolute_path(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(to_path(path), error);
  return error ? path : to_text(absolute);
}

/// The error that reading the file would get, or 0. It takes nothing out of a pipe.
[[nodiscard]] int check_readable(const std::string& path);

/// A file that is open for reading. Other programs can still replace or remove it. Windows opens no pipe or device.
class InputFile {
 public:
  /// Whether opening a named pipe waits, without a limit, until it has a writer.
  enum class Opening : std::uint8_t { waits, at_once };

  InputFile(const std::string& path, Opening opening);
  ~InputFile();
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;

  /// Unlike a pipe or a terminal, a regular file can be read again.
  [[nodiscard]] bool is_regular() const noexcept;

  /// Returns the number of bytes, 0 at the end, or an error, which may be that of opening. Nullopt if nothing has been
  /// written to a pipe or terminal until `end`, which a file that was opened `at_once` must be given.
  [[nodiscard]] std::optional<std::ptrdiff_t> read(std::span<char> to, TimePoint end = TimePoint::max()) const noexcept;

 private:
  std::conditional_t<is_windows, void*, int> handle_{};
  int open_error_ = 0;
};

}  // namespace norikv::platform
