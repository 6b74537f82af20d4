#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include <norikv/observer.hpp>
#include <norikv/stats.hpp>

#include "prometheus/families.hpp"

namespace norikv::metrics {

/// Aggregates the `stats()` of one recorder's clients. Gauges cover open clients; counters also include closed ones.
/// [any thread]
class Clients {
 public:
  static constexpr std::size_t counter_count = 19;

  void add(const ClientStart& start);
  void remove(const ClientEnd& end);
  /// Adds the metrics to `families`, and returns the nodes of all open clients.
  std::map<std::string, NodeStats> collect(Families& families);

 private:
  using Counts = std::array<std::uint64_t, counter_count>;
  struct Client {
    std::function<std::optional<Stats>()> read;
    Counts last{};  // from the last scrape; kept if the client is destroyed without on_client_end
  };
  static void add_to(Counts& sum, const Counts& more);
  [[nodiscard]] static Counts counts_of(const Stats& stats);

  std::mutex mutex_;
  std::map<std::uint64_t, Client> open_;
  Counts ended_{};
};

}  // namespace norikv::metrics
