#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/cluster/running_time.hpp"
#include "core/environment.hpp"
#include "core/operations/status_policy.hpp"
#include "core/transport.hpp"

namespace norikv::core {

/// The nodes to which the transport has no working connection, with the reasons.
///
/// Transports connect only on demand, and with `fail_fast` no request makes that demand. So this class asks them to
/// reconnect until the outage ends.
///
/// Those attempts need the loop. After a pause of the loop, and after new TLS settings, the node may be reachable
/// although its outage has not ended. The outage is then *in doubt* until a new attempt has failed.
///
/// Further pauses can prolong that doubt for ever. An operation then waits for it only for `connect_timeout`, which is
/// the usual time of one attempt, without those pauses. The first `reconnect_interval` of each pause counts.
class Outages {
 public:
  /// Short against `ConnectionOptions::reconnect`, which limits how often the transport really dials.
  static constexpr Duration reconnect_interval = std::chrono::milliseconds{200};
  /// A longer time between two turns is a pause of the loop. The timer causes a turn well before that, unless the loop
  /// is blocked for longer than the difference to `reconnect_interval`.
  static constexpr Duration shortest_pause = std::chrono::milliseconds{500};
  /// How often `waited_enough_since` moves on. Each step visits all operations.
  static constexpr Duration doubt_step = std::chrono::milliseconds{50};

  explicit Outages(Environment& environment) : env_(environment) {}

  /// Begins the node's outage, or replaces its reason.
  void set(std::size_t node, const std::string& address, Outage outage, TimePoint now);
  void erase(std::size_t node);
  void on_timer(std::size_t node, TimePoint now);
  void on_doubt_timer(TimePoint now);
  /// The loop is running.
  void on_turn(TimePoint now);
  /// The reports that have waited during a pause have all arrived.
  void on_caught_up() { is_catching_up_ = false; }
  void on_new_tls_settings(TimePoint now);
  void stop_reconnecting();

  /// Null if the node has none.
  [[nodiscard]] const Outage* find(std::size_t node) const {
    const auto found = nodes_.find(node);
    return found == nodes_.end() ? nullptr : &found->second.outage;
  }
  [[nodiscard]] std::size_t size() const { return nodes_.size(); }
  [[nodiscard]] bool is_any_in_doubt(TimePoint now) const;
  /// An operation that has started at this time or earlier has waited long enough for the present doubt.
  [[nodiscard]] std::optional<TimePoint> waited_enough_since() const { return waited_enough_since_; }
  /// See `Outage::has_connection`.
  [[nodiscard]] bool has_any_connection() const;
  /// The code, cause and words for an operation that fails because of the outages. Requires at least one.
  [[nodiscard]] Verdict verdict() const;

 private:
  enum class Doubt : std::uint8_t {
    none,
    must_start_over,  ///< Until then the transport's reports may be from before the pause, so they do not count.
    awaits_attempt,
    /// The loop has paused during the new attempt. Starting over at once could keep a slow loop from ever connecting,
    /// so the attempt goes on, but its failure does not count.
    attempt_was_paused,
  };
  struct Node {
    std::string address;
    Outage outage;
    TimerId timer;
    Doubt doubt = Doubt::none;
  };

  [[nodiscard]] bool has_paused(TimePoint now) const;
  [[nodiscard]] bool has_node_in_doubt() const;
  void start_over(Node& node, TimePoint now);
  void limit_waiting(TimePoint now);

  Environment& env_;
  std::map<std::size_t, Node> nodes_;  // by index
  TimePoint last_turn_{};
  bool is_catching_up_ = false;  // from the end of a pause until `on_caught_up`
  RunningTime in_doubt_;         // since the present doubt began
  TimerId doubt_timer_;          // set from the moment in which that doubt was prolonged
  std::optional<TimePoint> waited_enough_since_;
};

}  // namespace norikv::core
