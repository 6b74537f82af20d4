#include "wire/timeout.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>

namespace norikv::wire {

TimeoutText::TimeoutText(Duration left) noexcept {
  constexpr std::int64_t most = 99'999'999;
  std::int64_t count = std::max<std::int64_t>(left.count(), 1);
  const auto divide = [&](std::int64_t by) { count = count / by + (count % by != 0 ? 1 : 0); };
  char unit = 'u';
  divide(1000);
  if (count > 100'000) {
    divide(1000);
    unit = 'm';
  }
  if (count > most) {
    divide(1000);
    unit = 'S';
  }
  if (count > most) {
    divide(3600);
    unit = 'H';
  }
  std::int64_t step = 1;
  while (count / step >= 1000) step *= 10;
  divide(step);
  count = std::min(count * step, most);
  char* end = std::to_chars(text_.data(), text_.data() + text_.size() - 1, count).ptr;
  *end++ = unit;
  size_ = static_cast<std::size_t>(end - text_.data());
}

}  // namespace norikv::wire
