#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

#include <norikv/error.hpp>

#include "core/ids.hpp"
#include "core/operations/attempts.hpp"
#include "core/routing/rounds.hpp"

namespace norikv::core {

/// Who looks for the leader of a shard, and who waits for it: one operation goes around the nodes for all.
class LeaderSearch {
 public:
  struct Waiter {
    OpId id{};
    bool may_search = false;  ///< It is a read that only a leader answers: it can go around itself.
  };
  struct Search {
    std::optional<OpId> searcher{};
    std::deque<Waiter> waiters{};
    Rotation rotation{};       ///< Where the next searcher goes on.
    AttemptLog failures{};     ///< What searchers met, for the errors of those who wait.
    std::uint32_t rounds = 0;  ///< Since the shard had a leader.
    TimePoint next_round{};    ///< After so many rounds that only the cluster's recovery will help.
  };

  /// The operation waits, and has time for so long that the next round has to begin at `latest`.
  void wait(std::uint32_t shard, Waiter waiter, TimePoint latest);
  /// It waits no more, or searches no more and has come as far as `rotation`.
  void leave(std::uint32_t shard, OpId operation);
  void stop(std::uint32_t shard, OpId searcher, const Rotation& rotation);
  /// A round is over without a leader, and the next one is to begin at `wanted`: when it does. After a long time the
  /// pauses are long, for a thousand shards without leaders are a thousand searches. `fraction` is a random number in
  /// (0, 1].
  [[nodiscard]] TimePoint end_round(std::uint32_t shard, TimePoint wanted, TimePoint now, double fraction);
  void record_attempt(std::uint32_t shard, const Attempt& attempt) { searches_[shard].failures.add(attempt); }
  /// Adds what the search has met to the error of an operation that waited for it.
  void explain(std::uint32_t shard, Error& error) const;

  /// The search of a shard; null = none.
  [[nodiscard]] Search* find(std::uint32_t shard);
  /// The leader is known: the search is over.
  [[nodiscard]] std::optional<Search> end(std::uint32_t shard);
  /// Nobody searches, and nobody waits: only the rounds so far are remembered.
  void suspend(std::uint32_t shard);
  /// Who is the next one to search: the latest of those that can, which has most of its time left. It does not wait any
  /// more. None: somebody has to search for those that wait.
  [[nodiscard]] static std::optional<OpId> take_searcher(Search& search);

  // Shards whose search is to be looked at, because something has changed.
  void mark_changed(std::uint32_t shard) {
    if (!searches_.empty()) changed_.push_back(shard);
  }
  void mark_all_changed();
  [[nodiscard]] std::optional<std::uint32_t> take_changed();

  /// Searches that somebody makes or waits for.
  [[nodiscard]] std::size_t size() const;

 private:
  std::unordered_map<std::uint32_t, Search> searches_;  // also what is remembered of shards without a leader
  std::vector<std::uint32_t> changed_;
};

}  // namespace norikv::core
