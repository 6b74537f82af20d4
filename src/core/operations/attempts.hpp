#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <norikv/error.hpp>

#include "core/ids.hpp"
#include "core/operations/error_report.hpp"

namespace norikv::core {

/// Failed attempts, for an error. Of many, only the first and the last ones are kept.
class AttemptLog {
 public:
  void add(Attempt attempt) {
    ++count_;
    append(entries_, std::move(attempt));
  }
  /// Including those that were not kept.
  [[nodiscard]] std::uint32_t count() const { return count_; }

  void add_to(ErrorFacts& facts) const {
    for (const Attempt& attempt : entries_) append(facts.attempts, attempt);
    facts.attempts_made += count_;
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
};

/// The requests of one operation that are in flight: none, one, or a second one beside a slow first one.
class InFlight {
 public:
  [[nodiscard]] bool any() const { return first_ != CallId{}; }
  [[nodiscard]] bool two() const { return second_ != CallId{}; }
  /// `CallId{}` if there is none.
  [[nodiscard]] CallId first() const { return first_; }
  [[nodiscard]] CallId second() const { return second_; }
  /// All requests so far, including completed ones.
  [[nodiscard]] std::uint32_t total() const { return total_; }

  void add(CallId id) {
    (any() ? second_ : first_) = id;
    ++total_;
  }
  void remove(CallId id) {
    if (id == first_) first_ = second_;
    second_ = {};
  }

 private:
  CallId first_{};
  CallId second_{};
  std::uint32_t total_ = 0;
};

}  // namespace norikv::core
