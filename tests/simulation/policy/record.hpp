#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/ids.hpp"
#include "core/operations/ticket.hpp"
#include "simulation/guarantees/observed.hpp"

// What the checks of policy conclude about an operation by applying the client's rules to what was observed.
namespace norikv::simulation {

/// The stage of a write: the read before it, the write itself, the read-back. Reads have only `act`.
enum class Stage : std::uint8_t { look, act, confirm };

/// What the read-back shows about a write that was acknowledged or not answered.
enum class Confirmation : std::uint8_t {
  none,      ///< No read-back is needed: the acknowledgement is trusted, or there is none.
  awaited,   ///< The key has not been read yet.
  kept,      ///< It took effect, or makes no difference.
  lost,      ///< It did not take effect, and may be sent again.
  replaced,  ///< Another write of its commit is stored, so it may be sent again.
  conflict,  ///< It did not take effect, and its condition does not hold any more.
  unknown,   ///< The key does not hold the value, but may have held it.
  doubted,   ///< It was not answered, and its key has to be read before it is repeated.
  absent,    ///< It was not answered, and its key is as it was before: it may be repeated.
};

/// A shard's index of an entry less that of its acknowledgement, and the topology stream during which it was seen.
struct Offset {
  std::int64_t value = 0;
  core::WatchId stream{};
  friend bool operator==(const Offset&, const Offset&) = default;
};

/// A request as the client is expected to see it, which can differ from what was observed: for example, a request that
/// the client no longer waits for has ended here.
struct AttemptRecord : ObservedRequest {
  Stage stage = Stage::act;
  TimePoint arrived{};          ///< The reply's earliest possible arrival, as far as the client knows.
  Duration round_trip{};        ///< The shortest round trip to the node that the client had seen by then.
  bool given_up = false;        ///< The client cancelled it.
  bool searches = false;        ///< Sent while the leader was unknown.
  std::size_t token = 0;        ///< The number of its token among those that the client received; 0 = none.
  bool at_leader = false;       ///< Sent to the known leader.
  bool node_has_led = false;    ///< A view or an answer had shown its node to be the leader.
  bool leader_changed = false;  ///< Between its acknowledgement and the read-back.
  bool runs_on = false;         ///< A read that may open its shard. The client abandons it without cancelling it.
  Confirmation confirmation = Confirmation::none;
  bool others_may_have_it = false;      ///< A write that was read back while there were other nodes.
  bool precedes_repetition = false;     ///< A read-back that is also the look of a replaced write's repetition.
  std::optional<Offset> offset;         ///< Of a write that may do without a look.
  std::optional<core::WatchId> stream;  ///< To its node, when it was answered.

  /// Whether it is a write that may have been applied, as far as is known.
  [[nodiscard]] bool outcome_unknown() const {
    return is_write() && (!ended || !meaning.definite || confirmation == Confirmation::awaited ||
                          confirmation == Confirmation::unknown);
  }
  /// Whether it is known that the server acknowledged it and lost it.
  [[nodiscard]] bool refuted() const {
    return confirmation == Confirmation::lost || confirmation == Confirmation::conflict;
  }
};

/// An operation with the client's progress in it. `attempts` has one entry for each of `requests`.
struct OperationRecord : ObservedOperation {
  core::OpId id{};
  wire::Payload payload;
  core::Ticket ticket;  ///< Its admission ticket, unless it was rejected.

  std::vector<AttemptRecord> attempts;
  std::size_t step = 0;                ///< The first attempt of the current stage.
  std::optional<std::size_t> lost_by;  ///< The leader that has lost it, if there are other nodes, which may have it ...
  bool loser_deposed = false;          ///< ... and whether that node has stopped being the known leader since.

  /// Whether it starts over after this write request, with a new first read.
  [[nodiscard]] bool starts_over(const AttemptRecord& write) const {
    return write.refuted() ||
           (repeatable && (write.confirmation == Confirmation::unknown || (write.ended && !write.meaning.definite)));
  }
  /// The look that counts: the latest one that was answered in time.
  [[nodiscard]] const AttemptRecord* look_answered() const {
    for (auto attempt = attempts.rbegin(); attempt != attempts.rend(); ++attempt) {
      if (repeatable && attempt->is_write() && !attempt->refuted() && starts_over(*attempt)) break;
      if (attempt->precedes_repetition) return &*attempt;
      if (attempt->stage == Stage::look && attempt->succeeded() && !attempt->given_up) return &*attempt;
    }
    return nullptr;
  }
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
  /// The latest request that may have been applied, which a read-back checks. If that request was lost and its
  /// repetition was refused, the read-back checks the unanswered request before them, if there is one.
  [[nodiscard]] const AttemptRecord* written() const {
    const auto unanswered = [](const AttemptRecord& each) { return each.is_write() && !each.meaning.definite; };
    const auto last = std::find_if(attempts.rbegin(), attempts.rend(), [&](const auto& each) {
      return (each.is_write() && each.succeeded()) || unanswered(each);
    });
    if (last == attempts.rend()) return nullptr;
    if (repeatable || !last->refuted() || &*last == last_write()) return &*last;
    const auto earlier = std::find_if(last, attempts.rend(), unanswered);
    return earlier == attempts.rend() ? &*last : &*earlier;
  }
  /// The first successful read-back after `written()`; null if there is none.
  [[nodiscard]] const AttemptRecord* read_back() const {
    const AttemptRecord* const write = written();
    for (const AttemptRecord& attempt : attempts) {
      if (attempt.stage == Stage::confirm && &attempt > write && attempt.succeeded() && !attempt.given_up)
        return &attempt;
    }
    return nullptr;
  }
  /// Whether its key was read more often than a write normally needs.
  [[nodiscard]] bool looked_again() const {
    const auto write =
        std::find_if(attempts.rbegin(), attempts.rend(), [](const auto& each) { return each.is_write(); });
    const auto reads = std::count_if(attempts.rbegin(), write, [](const auto& each) { return each.succeeded(); });
    return reads > 1 || (reads == 1 && write != attempts.rend() && !write->meaning.definite);
  }
  /// Whether the server denied a read of its key. The acknowledgement is then trusted.
  [[nodiscard]] bool unreadable() const {
    return std::any_of(attempts.begin(), attempts.end(), [this](const auto& each) {
      if (looks != Looks::never && each.stage == Stage::look) return false;  // it can't go on without this read
      return !each.is_write() && each.ended && each.meaning.code == ErrorCode::permission_denied;
    });
  }
  /// Whether any of its write attempts has an unknown outcome.
  [[nodiscard]] bool outcome_unknown() const {
    return std::any_of(attempts.begin(), attempts.end(), [](const auto& each) { return each.outcome_unknown(); });
  }
  [[nodiscard]] bool was_replaced() const {
    return std::ranges::count(attempts, Confirmation::replaced, &AttemptRecord::confirmation) > 0;
  }
  /// How often it was acknowledged and then found to be lost.
  [[nodiscard]] std::ptrdiff_t losses() const {
    return std::ranges::count(attempts, Confirmation::lost, &AttemptRecord::confirmation);
  }
};

}  // namespace norikv::simulation
