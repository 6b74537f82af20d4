#include "core/routing/leader_search.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "core/erase_waiter.hpp"
#include "core/server_assumptions.hpp"

namespace norikv::core {

void LeaderSearch::wait(std::uint32_t shard, Waiter waiter, TimePoint latest) {
  Search& search = searches_[shard];
  search.waiters.push_back(waiter);
  search.next_round = std::min(search.next_round, latest);
  mark_changed(shard);
}

void LeaderSearch::leave(std::uint32_t shard, OpId operation) {
  Search* const search = find(shard);
  if (search == nullptr) return;
  erase_waiter(search->waiters, operation, &Waiter::id);
  mark_changed(shard);
}

void LeaderSearch::stop(std::uint32_t shard, OpId searcher, const Rotation& rotation) {
  Search* const search = find(shard);
  if (search == nullptr || search->searcher != searcher) return;
  search->searcher.reset();
  search->rotation = rotation;
  mark_changed(shard);
}

TimePoint LeaderSearch::end_round(std::uint32_t shard, TimePoint wanted, TimePoint now, double fraction) {
  Search& search = searches_[shard];
  if (++search.rounds <= server::rounds_of_an_election) return wanted;
  const auto more = std::chrono::duration_cast<Duration>(fraction * long_pause);
  search.next_round = std::max(wanted, now + long_pause + more);
  return search.next_round;
}

void LeaderSearch::restart_rounds(std::uint32_t shard) {
  if (Search* const search = find(shard)) search->rounds = 0;
}

void LeaderSearch::add_attempts_to(ErrorFacts& facts) const {
  if (const auto found = searches_.find(facts.shard); found != searches_.end()) found->second.failures.add_to(facts);
}

LeaderSearch::Search* LeaderSearch::find(std::uint32_t shard) {
  const auto found = searches_.find(shard);
  return found == searches_.end() ? nullptr : &found->second;
}

LeaderSearch::Search LeaderSearch::end(std::uint32_t shard) { return std::move(searches_.extract(shard).mapped()); }

void LeaderSearch::suspend(std::uint32_t shard) {
  Search& search = searches_[shard];
  if (search.rounds == 0)
    searches_.erase(shard);
  else
    search = Search{.rounds = search.rounds, .next_round = search.next_round};
}

std::optional<OpId> LeaderSearch::take_searcher(Search& search) {
  const auto found =
      std::find_if(search.waiters.rbegin(), search.waiters.rend(), [](const Waiter& each) { return each.may_search; });
  if (found == search.waiters.rend()) return std::nullopt;
  const OpId id = found->id;
  search.waiters.erase(std::next(found).base());
  return id;
}

void LeaderSearch::mark_all_changed() {
  for (const auto& [shard, search] : searches_) changed_.push_back(shard);
}

std::size_t LeaderSearch::size() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      searches_, [](const auto& each) { return each.second.searcher || !each.second.waiters.empty(); }));
}

}  // namespace norikv::core
