#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <unordered_map>

#include <norikv/types.hpp>

#include "core/writes/place.hpp"

namespace norikv::core {

/// Exponential backoff for places that other clients write too: the number of server commits among which a write picks
/// one at random. It doubles with each conflict and halves with each success.
class Contention {
 public:
  static constexpr std::uint32_t max_commits = 16;  ///< About 2.5 s.

  /// 0 if the place has had no recent conflict.
  [[nodiscard]] std::uint32_t commits(const Place& place, TimePoint now) const {
    if (places_.empty()) return 0;
    const auto found = places_.find(place);
    return found != places_.end() && found->second.until > now ? found->second.commits : 0;
  }
  void on_conflict(const Place& place, TimePoint now, std::uint32_t limit = max_commits) {
    if (now - swept_ > lifetime) {
      std::erase_if(places_, [now](const auto& each) { return each.second.until <= now; });
      swept_ = now;
    }
    places_[place] = {std::clamp(commits(place, now) * 2, 1U, limit), now + lifetime};
  }
  void on_success(const Place& place) {
    const auto found = places_.find(place);
    if (found != places_.end()) found->second.commits = std::max(found->second.commits / 2, 1U);
  }

 private:
  static constexpr Duration lifetime = std::chrono::seconds{4};
  struct Window {
    std::uint32_t commits = 0;
    TimePoint until{};
  };

  std::unordered_map<Place, Window, PlaceHash> places_;
  TimePoint swept_{};
};

}  // namespace norikv::core
