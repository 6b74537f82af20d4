#include "cli/output/progress.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>

#include <fmt/format.h>

#include "cli/output/load_report.hpp"

namespace norikv::cli {
namespace {

double in_seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

std::string rate_text(std::uint64_t done, Duration passed) {
  const double rate = passed > Duration{0} ? static_cast<double>(done) / in_seconds(passed) : 0;
  return rate < 10 ? fmt::format("{:.1f}", rate) : grouped(static_cast<std::uint64_t>(std::llround(rate)));
}

std::string time_left(double share, Duration passed) {
  if (share <= 0) return "?";
  const auto seconds = std::llround(std::ceil(in_seconds(passed) * (1 - share) / share));
  if (seconds >= 3600) return fmt::format("{}h{:02}m", seconds / 3600, seconds / 60 % 60);
  return seconds >= 60 ? fmt::format("{}m{:02}s", seconds / 60, seconds % 60) : fmt::format("{}s", seconds);
}

}  // namespace

Progress progress_of(std::uint64_t done, std::optional<std::uint64_t> total) {
  if (total.value_or(0) == 0) return {done};
  return {done, static_cast<double>(done) / static_cast<double>(*total)};
}

std::string progress_line(std::string_view label, Progress progress, Duration passed, std::size_t columns) {
  // The bar keeps its width while the numbers grow.
  constexpr std::size_t beside_bar = 52;
  constexpr std::size_t narrowest_bar = 5;
  constexpr std::size_t widest_bar = 40;
  std::string line = fmt::format("{} ", label);
  const double share = std::clamp(progress.share.value_or(0), 0.0, 1.0);
  if (progress.share && columns >= beside_bar + narrowest_bar) {
    const std::size_t width = std::min(columns - beside_bar, widest_bar);
    const auto full = static_cast<std::size_t>(share * static_cast<double>(width));
    line += fmt::format("[{}{}] ", std::string(full, '#'), std::string(width - full, '.'));
  }
  if (progress.share) line += fmt::format("{:3}%  ", static_cast<int>(share * 100));
  line += fmt::format("{}  {}/s", grouped(progress.done), rate_text(progress.done, passed));
  if (progress.share) line += fmt::format("  {} left", time_left(share, passed));
  return line.substr(0, std::max<std::size_t>(columns, 1) - 1);
}

std::string counted(std::uint64_t number, std::string_view noun) {
  if (number == 1) return fmt::format("1 {}", noun);
  return noun == "entry" ? grouped(number) + " entries" : fmt::format("{} {}s", grouped(number), noun);
}

std::string pace_text(std::uint64_t done, Duration passed) {
  return fmt::format("in {:.1f} s ({} per second)", in_seconds(passed), rate_text(done, passed));
}

std::string seconds_text(Duration passed) { return fmt::format("{:.3f}", in_seconds(passed)); }

}  // namespace norikv::cli
