#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/operations/request.hpp"
#include "core/routing/route.hpp"

namespace norikv::core {

/// What an operation does after a failed attempt.
struct Decision {
  enum class Kind : std::uint8_t {
    reroute,     ///< Choose a node again: at once, unless the retry budget has set `until`.
    repeat,      ///< Send to the same node, at once.
    wait,        ///< Wait until `until`, then choose a node.
    start_over,  ///< Start the write again, because the key has changed.
    finish,      ///< Do not retry.
  };
  Kind kind = Kind::finish;
  TimePoint until{};
  AttemptReason reason = AttemptReason::retry;  ///< Of the next request.
};

/// A failed attempt and its circumstances.
struct FailedAttempt {
  const Verdict& verdict;
  const Request& request;
  const RetryOptions& options;
  const Rounds& rounds;
  Effect effect{};
  std::size_t node = 0;
  std::optional<std::size_t> hint{};  ///< The leader that the reply names, if it is worth trying.
  std::uint64_t token = 0;            ///< The generation of the token that was sent; 0 = none.
  bool moved = false;                 ///< The node has not answered, and another one leads the shard now.
  TimePoint now{};
  double fraction = 1;  ///< A random number in (0, 1].
};

/// Counts the failures of one operation, and decides whether and when a retry is worthwhile. Whether that of a write
/// is safe is decided by `WriteFsm`.
class RetryPolicy {
 public:
  /// Also records refusals, hints and pushback times in `route`.
  [[nodiscard]] Decision after(const FailedAttempt& attempt, Route& route);
  /// The failures of a write's reads say nothing about which node knows its idempotency key.
  void forget_ambiguous() { ambiguous_ = 0; }

  /// From now on a failed connection is not retried. For a read that must not open its shard if the node restarts.
  void end_at_outage() { ends_at_outage_ = true; }
  [[nodiscard]] bool ends_at_outage() const { return ends_at_outage_; }

  [[nodiscard]] const Verdict& last_verdict() const { return last_; }
  [[nodiscard]] bool throttled() const { return last_.failure == Failure::throttled; }
  /// Whether a round of so many nodes has been unavailable, and no node has answered that it does not lead.
  [[nodiscard]] bool reaches_none_of(std::size_t nodes) const { return unavailable_ >= nodes && not_leader_ == 0; }
  /// Whether the last node refused both names of the consistency level.
  [[nodiscard]] bool every_dialect_refused() const { return every_dialect_refused_; }
  /// The generation of the newest token that was refused; 0 = none.
  [[nodiscard]] std::uint64_t refused_token() const { return refused_token_; }
  /// The pause after a round in which no node accepted the operation.
  [[nodiscard]] Duration round_pause(const Backoff& backoff, double fraction) const;
  void mark_nodes(std::vector<bool>& marks) const {
    for (const std::size_t node : level_refusals_) marks[node] = true;
  }

 private:
  [[nodiscard]] bool tries_another_token(const FailedAttempt& attempt);
  [[nodiscard]] Decision after_not_leader(const FailedAttempt& attempt, Route& route);
  [[nodiscard]] Decision after_ambiguous(const FailedAttempt& attempt, Route& route);
  [[nodiscard]] Decision after_unknown_level(const FailedAttempt& attempt);
  [[nodiscard]] Decision after_permanent(const FailedAttempt& attempt, Route& route) const;

  Verdict last_;
  std::uint32_t not_leader_ = 0;
  std::uint32_t unavailable_ = 0;
  std::uint32_t ambiguous_ = 0;
  bool ends_at_outage_ = false;
  bool shard_exists_ = false;
  bool every_dialect_refused_ = false;
  std::uint64_t first_refused_token_ = 0;
  std::uint64_t refused_token_ = 0;
  std::vector<std::size_t> level_refusals_;  // nodes that have refused one name of the consistency level
};

}  // namespace norikv::core
