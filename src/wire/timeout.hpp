#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include <norikv/types.hpp>

namespace norikv::wire {

/// The value of a `grpc-timeout` header: at most eight digits and a unit. Rounded up to three significant digits, so
/// that values repeat and HPACK compresses the header to one byte.
class TimeoutText {
 public:
  explicit TimeoutText(Duration left) noexcept;
  [[nodiscard]] std::string_view view() const noexcept { return {text_.data(), size_}; }

 private:
  std::array<char, 12> text_{};
  std::size_t size_ = 0;
};

}  // namespace norikv::wire
