#include "cli/arguments/token_file.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <limits>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"

namespace norikv::cli {
namespace {

using Clock = TimePoint::clock;

/// Far above the client's token limit. Needed because a device file may be endless.
constexpr std::size_t most_bytes = std::size_t{64} * 1024;

struct Descriptor {
  explicit Descriptor(int opened) : number(opened) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (number >= 0) ::close(number);
  }
  const int number;
};

/// Whether the text contains a complete line that is not blank.
bool has_line(std::string_view text) {
  const std::string_view rest = trimmed(text);
  return !rest.empty() &&
         text.find('\n', static_cast<std::size_t>(rest.data() - text.data())) != std::string_view::npos;
}

int milliseconds_until(TimePoint end) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - Clock::now()).count();
  return static_cast<int>(std::clamp<std::int64_t>(left, 0, std::numeric_limits<int>::max()));
}

Outcome<std::string> read_line(int file, const std::string& path, Duration limit) {
  const auto unreadable = [&path] {
    return tl::unexpected(usage_failure(
        fmt::format("--token-file: can't read {}: {}", in_quotes(path), std::generic_category().message(errno))));
  };
  if (file < 0) return unreadable();
  const TimePoint end = Clock::now() + limit;
  std::string text;
  std::array<char, 4096> chunk{};
  while (!has_line(text) && text.size() < most_bytes) {
    pollfd watched{file, POLLIN, 0};
    const int ready = ::poll(&watched, 1, milliseconds_until(end));
    if (ready == 0) {
      return tl::unexpected(
          Failure{ExitCode::unreachable, std::string{to_string(ErrorCode::deadline_exceeded)},
                  fmt::format("--token-file: no token was written to {} within {}", in_quotes(path), to_text(limit))});
    }
    const ssize_t count = ready < 0 ? -1 : ::read(file, chunk.data(), chunk.size());
    if (count == 0) break;
    if (count > 0) {
      text.append(chunk.data(), static_cast<std::size_t>(count));
    } else if (errno != EAGAIN && errno != EINTR) {
      return unreadable();
    }
  }
  return text;
}

}  // namespace

Outcome<TokenFile> read_token_file(const std::string& path, Duration limit) {
  // Without O_NONBLOCK, opening a named pipe would wait for a writer with no timeout.
  const Descriptor file{::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY)};
  const Outcome<std::string> text = read_line(file.number, path, limit);
  if (!text) return tl::unexpected(text.error());
  Parsed<TokenLines> lines = parse_token_lines(*text);
  if (!lines) {
    return tl::unexpected(usage_failure(fmt::format("--token-file: {}: {}", in_quotes(path), lines.error())));
  }
  struct stat status {};
  const bool is_regular = ::fstat(file.number, &status) == 0 && S_ISREG(status.st_mode);
  return TokenFile{std::move(lines->token), lines->has_more, is_regular};
}

}  // namespace norikv::cli
