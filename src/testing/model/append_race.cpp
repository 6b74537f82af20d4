#include "testing/model/append_race.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>

namespace norikv::testing {
namespace {

using std::chrono::microseconds;

struct Odds {
  Duration interval;
  double lost;
};

// Measured on NoriKV 0.1.0 with 40 pairs of writes per interval: 34, 24, 20, 6, 1 and 0 pairs lost a write.
constexpr std::array<Odds, 6> odds_of_pairs{{{microseconds{0}, 34. / 40},
                                             {microseconds{500}, 24. / 40},
                                             {microseconds{1000}, 20. / 40},
                                             {microseconds{2000}, 6. / 40},
                                             {microseconds{5000}, 1. / 40},
                                             {microseconds{10'000}, 0}}};

// The server appends a write faster if it closely follows another. Halving the time reproduces the measured loss rates
// for writes 1.5, 2.5 and 3.7 ms apart: 9, 2 and 0.3 %.
constexpr Duration closely = std::chrono::milliseconds{5};
constexpr int speed_up = 2;

/// The interval at which the fraction `lost` of pairs loses a write, interpolated linearly between the measurements.
Duration interval_of(double lost) {
  if (lost >= odds_of_pairs.front().lost) return Duration{0};
  std::size_t next = 1;
  while (odds_of_pairs[next].lost > lost) ++next;
  const Odds& nearer = odds_of_pairs[next - 1];
  const Odds& farther = odds_of_pairs[next];
  const double part = (nearer.lost - lost) / (nearer.lost - farther.lost);
  return nearer.interval + std::chrono::duration_cast<Duration>(part * (farther.interval - nearer.interval));
}

}  // namespace

AppendRace::AppendRace(const ClusterConfig& config, std::uint64_t seed)
    : measured_(config.profile == Profile::norikv && config.write_loss == WriteLoss::measured),
      window_(config.profile == Profile::norikv ? config.overlap_window : Duration{0}),
      random_(seed) {}

TimePoint AppendRace::append(TimePoint arrival) {
  const Duration taken = measured_ ? draw(arrival) : window_;
  last_arrival_ = arrival;
  last_append_ = std::max(last_append_, arrival + taken);
  return last_append_;
}

Duration AppendRace::draw(TimePoint arrival) {
  const Duration alone = interval_of(random_.unit());
  return last_arrival_ > arrival - closely ? alone / speed_up : alone;
}

}  // namespace norikv::testing
