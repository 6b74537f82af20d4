#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/ids.hpp"
#include "core/operations/ticket.hpp"
#include "simulation/guarantees/observed.hpp"

// What the checks of policy conclude about an operation by applying the client's rules to what was observed.
namespace norikv::simulation {

/// A request as the client is expected to see it, which can differ from what was observed: for example, a request that
/// the client no longer waits for has ended here.
struct AttemptRecord : ObservedRequest {
  bool given_up = false;            ///< The client cancelled it.
  bool searches = false;            ///< Sent while the leader was unknown.
  std::size_t token = 0;            ///< The number of its token among those that the client received; 0 = none.
  bool at_leader = false;           ///< Sent to the known leader.
  bool node_has_led = false;        ///< A view or an answer had shown its node to be the leader.
  bool runs_on = false;             ///< A read that may open its shard. The client abandons it without cancelling it.
  bool follows_late_reply = false;  ///< See `OperationRecord::had_late_reply`.
  bool reads_back = false;          ///< A read that follows a write which may have been applied.

  /// Whether it is a write that was acknowledged, or has no definite answer.
  [[nodiscard]] bool may_be_applied() const { return is_write() && (succeeded() || unanswered()); }
};

/// An operation with the client's progress in it. `attempts` has one entry for each of `requests`.
struct OperationRecord : ObservedOperation {
  core::OpId id{};
  wire::Payload payload;
  core::Ticket ticket;  ///< Its admission ticket, unless it was rejected.

  std::vector<AttemptRecord> attempts;
  /// The first attempt of the current step. The read before a write, the write and its read-back are a step each.
  std::size_t step = 0;
  /// Since the latest attempt began, an opening request has ended after the operation had gone on without it. Which of
  /// the two counts is not followed here, so the next attempt or the error is left to the guarantees.
  bool had_late_reply = false;
  bool has_read_lock = false;  ///< In place of its key.
  /// Such reads that are in flight or have failed. They can count as its attempts, but are not in `attempts`.
  std::uint32_t unserved_lock_reads = 0;

  /// The attempt that was answered last. With concurrent attempts, it need not be the one that started last.
  [[nodiscard]] const AttemptRecord& last_answered() const {
    return *std::ranges::max_element(attempts, {}, &AttemptRecord::answered);
  }
  /// The latest request that writes.
  [[nodiscard]] const AttemptRecord* last_write() const {
    const auto last =
        std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) { return each.is_write(); });
    return last == attempts.rend() ? nullptr : &*last;
  }
  /// Whether it is a write whose current step is a read that has succeeded.
  [[nodiscard]] bool has_just_read() const {
    return is_write() && std::ranges::any_of(std::span{attempts}.subspan(step),
                                             [](const auto& each) { return !each.is_write() && each.succeeded(); });
  }
  /// Whether a read-back has succeeded. Only the guarantees check what the client concludes from it.
  [[nodiscard]] bool was_read_back() const {
    return std::ranges::any_of(attempts, [](const auto& each) { return each.reads_back && each.succeeded(); });
  }
  /// Whether its key was read more often than a write normally needs.
  [[nodiscard]] bool looked_again() const {
    const auto write =
        std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) { return each.is_write(); });
    const auto reads = std::count_if(attempts.rbegin(), write, [](const auto& each) { return each.succeeded(); });
    return reads > 1 || (reads == 1 && write != attempts.rend() && !write->meaning.definite);
  }
  /// Whether any of its writes has no definite answer.
  [[nodiscard]] bool outcome_unknown() const { return std::ranges::any_of(attempts, &AttemptRecord::unanswered); }
};

}  // namespace norikv::simulation
