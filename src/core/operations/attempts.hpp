#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <norikv/error.hpp>

#include "core/ids.hpp"
#include "core/operations/error_report.hpp"
#include "util/assert.hpp"

namespace norikv::core {

/// Failed attempts, for an error. Of many, only the first and the last ones are kept.
class AttemptLog {
 public:
  /// `leader`: the other node that a refusal has named as the leader, if any.
  void add(Attempt attempt, std::string_view leader = {}) {
    if (attempt.outcome == ErrorCode::not_leader) named_leader_ = leader;
    ++count_;
    append(entries_, std::move(attempt));
  }
  /// Including those that were not kept.
  [[nodiscard]] std::uint32_t count() const { return count_; }

  void add_to(ErrorFacts& facts) const {
    for (const Attempt& attempt : entries_) append(facts.attempts, attempt);
    facts.attempts_made += count_;
    if (!named_leader_.empty()) facts.named_leader = named_leader_;
    if (facts.node.empty() && !entries_.empty()) facts.node = entries_.back().node;
  }

  static constexpr std::size_t capacity = 16;

 private:
  static void append(std::vector<Attempt>& list, Attempt attempt) {
    constexpr int first_kept = 4;
    if (list.size() == capacity) list.erase(list.begin() + first_kept);
    list.push_back(std::move(attempt));
  }

  std::vector<Attempt> entries_;
  std::uint32_t count_ = 0;
  std::string named_leader_;
};

/// The requests of one operation that are in flight; at most two. The operation waits for the first and the second. It
/// has gone on without a *late* read, which has passed `attempt_timeout`, but it still takes that read's answer.
class InFlight {
 public:
  /// Whether the operation waits for a request.
  [[nodiscard]] bool any() const { return first_ != CallId{}; }
  /// Whether it has no room for another one.
  [[nodiscard]] bool two() const { return second_ != CallId{} || (any() && has_late()); }
  [[nodiscard]] bool has_late() const { return late_ != CallId{}; }
  /// `CallId{}` if there is none.
  [[nodiscard]] CallId first() const { return first_; }
  [[nodiscard]] CallId second() const { return second_; }
  [[nodiscard]] CallId late() const { return late_; }
  /// All requests so far, including completed ones.
  [[nodiscard]] std::uint32_t total() const { return total_; }

  void add(CallId id) {
    NORIKV_ASSERT(!two());
    if (any())
      second_ = id;
    else
      first_ = id;
    ++total_;
  }
  void remove(CallId id) {
    if (id == late_) {
      late_ = {};
      return;
    }
    if (id == first_) first_ = second_;
    second_ = {};
  }
  /// The request that was just added is no attempt, unless it fails.
  void discount() { --total_; }
  /// Counts such a request after all, and returns its number.
  [[nodiscard]] std::uint32_t count_failed() { return ++total_; }
  void clear() {
    first_ = {};
    second_ = {};
    late_ = {};
  }
  void make_late(CallId id) {
    remove(id);
    late_ = id;
  }
  /// The operation has no other request, and waits for the late one again.
  void await_late() {
    NORIKV_ASSERT(has_late() && !any());
    first_ = std::exchange(late_, CallId{});
  }

 private:
  CallId first_{};
  CallId second_{};
  CallId late_{};
  std::uint32_t total_ = 0;
};

}  // namespace norikv::core
