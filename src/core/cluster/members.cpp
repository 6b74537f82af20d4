#include "core/cluster/members.hpp"

#include <algorithm>
#include <optional>

#include "core/server_assumptions.hpp"
#include "util/members.hpp"

namespace norikv::core {
namespace {

/// Whether a report that went `from` one state `to` another is newer than the member's `current` state.
bool supersedes(MemberState current, MemberState from, MemberState to) {
  // A node lists every member as alive when it first hears of it. So a newly listed member becomes alive only if it had
  // left, and a reported recovery counts only for a member that has not left.
  if (to == MemberState::alive) return (from == MemberState::left) == (current == MemberState::left);
  // Ignore a suspicion that turns into a failure while the member is alive: the reporter has missed its recovery.
  if (to == MemberState::failed && from == MemberState::suspected && current == MemberState::alive) return false;
  return to > current;
}

}  // namespace

MemberState state_of_role(std::string_view role) {
  if (role == "suspect") return MemberState::suspected;
  return role == "failed" ? MemberState::failed : MemberState::alive;
}

void Members::on_new_stream(const std::string& reporter, TimePoint now) {
  Reporter& source = reporters_[reporter];
  source.first_view = now;
  for (auto& [id, report] : source.reports) report.of_this_stream = false;
}

void Members::on_view(const std::string& reporter, std::span<const wire::Node> entries, const wire::Node* self,
                      TimePoint now) {
  Reporter& source = reporters_[reporter];
  ++source.views;
  source.latest_view = ++views_;
  source.latest_view_at = now;
  source.id = self != nullptr ? self->id : std::string{};
  const bool has_returned = !std::exchange(source.counts, true);
  for (const wire::Node& entry : entries.first(std::min(entries.size(), max_per_view))) {
    if (!entry.id.empty() && (&entry == self || entry.id != source.id)) on_entry(reporter, entry, now);
  }
  source.is_down = false;
  source.is_removed = false;
  drop_unlisted(reporter, now);
  if (has_returned) {
    std::erase_if(reporters_, [](const auto& each) { return each.second.is_removed; });
    for (Entry& member : members_) review(member, now);
  }
  forget_departed();
}

void Members::on_lost(const std::string& reporter, Loss loss, TimePoint now) {
  const auto source = reporters_.find(reporter);
  if (source == reporters_.end()) return;
  source->second.counts = false;
  source->second.is_down = loss == Loss::down;
  source->second.is_removed = loss == Loss::removed;
  // The last reporter's list stays until another one has sent a view.
  const bool is_replaced = std::ranges::any_of(reporters_, [](const auto& each) { return each.second.counts; });
  if (loss == Loss::removed && is_replaced) reporters_.erase(source);
  for (Entry& member : members_) review(member, now);
  forget_departed();
}

void Members::on_entry(const std::string& reporter, const wire::Node& entry, TimePoint now) {
  Reporter& source = reporters_.at(reporter);
  Report& report = source.reports[entry.id];
  if (report.view == source.views) return;  // listed twice
  const bool is_self = entry.id == source.id;
  const auto [place, is_new] = members_.try_emplace(entry.id);
  Member& member = place->second;
  const MemberState listed_as = is_self ? MemberState::alive : state_of_role(entry.role);
  // A node that has just started lists all members that there ever were, as alive. And the suspicions in a first view
  // can be of any age.
  const bool is_starting = now < source.first_view + server::gossip_delay;
  const bool has_moved = report.address != entry.address;
  const bool has_arrived = has_moved && !is_starting && listed_as == MemberState::alive;
  if (is_self || (has_arrived && report.view != 0) || (report.of_this_stream && listed_as < report.listed_as))
    member.lost_address.clear();
  const bool is_displaced = !member.lost_address.empty() && member.lost_address == entry.address;
  const MemberState state = is_displaced && !is_reporter(entry.id) ? MemberState::failed : listed_as;
  const std::uint64_t changed_in = report.of_this_stream && report.state == state ? report.changed_in : views_;
  const Report before =
      std::exchange(report, {state, true, source.views, entry.address, is_self, listed_as, changed_in});
  if (has_arrived && state == MemberState::alive) take_address(source, entry);
  if (is_self ? has_moved || !before.of_this_stream : !before.of_this_stream && member.state == MemberState::left) {
    member.address = entry.address;
    member.moved_to.clear();
  } else if (has_moved && !before.address.empty()) {
    member.moved_to = entry.address;
  }
  if (has_moved) review_address(*place);

  if (is_new) {
    change(*place, state, now);
    member.spread_by = {};  // it has no earlier state that a reporter could be late with
  } else if (is_self && member.state != MemberState::alive) {
    // A view that was already on its way proves nothing, and a node that has left may still send some.
    const bool is_still_there = member.state != MemberState::left && now >= member.spread_by;
    if (!before.of_this_stream || source.is_down || is_still_there) change(*place, state, now);
  } else if (state != before.state) {
    const bool outdated = is_starting && (state == MemberState::alive || is_reporter(entry.id));
    if (before.of_this_stream)
      on_changed_report(*place, reporter, before.state, state, now);
    else if (!outdated)
      on_changed_report(*place, reporter, MemberState::left, state, now);
  }
  // A report that is unchanged can revive a member too, once the failure has had the time to spread.
  const bool may_revive = state == MemberState::alive && member.state != MemberState::alive;
  if (state != before.state || !before.of_this_stream || may_revive) review(*place, now);
}

/// NoriKV 0.1.0 probes addresses, not ids, so it lists a member as alive for ever if another one takes its address
/// within a few seconds.
void Members::take_address(const Reporter& source, const wire::Node& newcomer) {
  if (newcomer.address.starts_with("0.0.0.0:") || newcomer.address.starts_with("[::]:")) return;  // many can have it
  for (const auto& [id, report] : source.reports) {
    if (id != newcomer.id && report.address == newcomer.address && report.state == MemberState::alive)
      members_.at(id).lost_address = report.address;
  }
}

void Members::drop_unlisted(const std::string& reporter, TimePoint now) {
  Reporter& source = reporters_.at(reporter);
  // A restarted node needs some time to hear of its peers. That it never does is no sign that they have left.
  const bool is_starting = now < source.first_view + server::gossip_delay && source.reports.size() <= max_per_view;
  for (auto place = source.reports.begin(); place != source.reports.end();) {
    const Report report = place->second;
    // If the reporter has restarted under a new id, its entry for its former id is dropped without that delay.
    const bool is_replaced = report.is_own && !source.id.empty();
    if (report.view == source.views || (!report.of_this_stream && is_starting && !is_replaced)) {
      ++place;
      continue;
    }
    Entry& member = *members_.find(place->first);
    place = source.reports.erase(place);
    if (report.of_this_stream || has_only_old_reports(member.first))
      on_changed_report(member, reporter, report.state, MemberState::left, now);
    review(member, now);
  }
}

void Members::on_changed_report(Entry& member, const std::string& reporter, MemberState from, MemberState to,
                                TimePoint now) {
  Member& known = member.second;
  const auto is_up_to_date = [&] { return std::ranges::count(known.up_to_date, reporter) > 0; };
  if (to != known.state && supersedes(known.state, from, to) && (now >= known.spread_by || is_up_to_date()))
    change(member, to, now);
  if (now < known.spread_by && util::change_between(from, to) == known.last_change && !is_up_to_date())
    known.up_to_date.push_back(reporter);
}

/// Replaces a state that no reporter supports any more by the worst one that is reported.
void Members::review(Entry& member, TimePoint now) {
  changed_ = true;
  const std::string& id = member.first;
  const MemberState current = member.second.state;
  if (!is_listed(id)) {
    if (current != MemberState::left) change(member, MemberState::left, now);
    if (std::ranges::count(departed_, id) == 0) departed_.push_back(id);
    return;
  }
  review_address(member);
  std::optional<MemberState> worst;
  bool is_down = false;
  bool was_reported = false;      // by a reporter that no longer counts
  bool has_later_report = false;  // from a view that has arrived since the member's last change
  for (const auto& [address, source] : reporters_) {
    is_down = is_down || (source.is_down && source.id == id);
    const auto report = source.reports.find(id);
    const MemberState state = report == source.reports.end() ? MemberState::left : report->second.state;
    was_reported = was_reported || state == current;
    if (!source.counts) continue;
    if (state == current) return;
    // What an earlier process has reported keeps a state, but is too old to change one.
    if (state == MemberState::left || !report->second.of_this_stream) continue;
    worst = std::max(worst.value_or(state), state);
    // Views of different connections have no order, so an unchanged report that arrives soon may be the older one.
    const bool is_late_enough = source.latest_view_at >= member.second.spread_by;
    const std::uint64_t view = is_late_enough ? source.latest_view : report->second.changed_in;
    has_later_report = has_later_report || view > member.second.changed_after;
  }
  if (!worst && is_down) worst = std::max(current, MemberState::failed);
  if (!worst) return;
  // The remaining reporters may just be behind, and still suspect a member that has failed.
  const bool may_improve = *worst == MemberState::alive ? !is_down && has_later_report : !was_reported;
  if (*worst > current || (*worst < current && may_improve)) change(member, *worst, now);
}

/// A member that sends views has the address that it gives itself. Any other follows the changes that its peers report,
/// and an address that nobody lists any more gives way to one that is listed.
void Members::review_address(Entry& member) {
  changed_ = true;
  Member& known = member.second;
  const bool sends_views = is_reporter(member.first);
  if (!sends_views && !known.moved_to.empty()) known.address = std::exchange(known.moved_to, {});
  const std::string* listed = nullptr;
  for (const auto& [address, source] : reporters_) {
    const auto report = source.reports.find(member.first);
    if (report == source.reports.end() || (sends_views && !(source.counts && report->second.is_own))) continue;
    if (report->second.address == known.address) return;
    if (source.counts) listed = &report->second.address;
  }
  if (listed != nullptr) known.address = *listed;
}

void Members::change(Entry& member, MemberState state, TimePoint now) {
  Member& known = member.second;
  known.last_change = util::change_between(std::exchange(known.state, state), state);
  known.changed_after = views_;
  known.spread_by = now + server::gossip_delay;
  known.up_to_date.clear();
  if (state == MemberState::left) known.lost_address.clear();
  events_.push_back({EventKind::change, known.last_change, view_of(member)});
  changed_ = true;
}

void Members::forget_departed() {
  for (; departed_.size() > max_departed; departed_.pop_front()) {
    if (!is_listed(departed_.front())) members_.erase(departed_.front());
  }
}

bool Members::is_listed(const std::string& id) const {
  return std::ranges::any_of(reporters_, [&](const auto& each) { return each.second.reports.contains(id); });
}

/// Whether only reporters that no longer count list the member, and it is none of them.
bool Members::has_only_old_reports(const std::string& id) const {
  return std::ranges::none_of(reporters_, [&](const auto& each) {
    return each.second.id == id || (each.second.counts && each.second.reports.contains(id));
  });
}

bool Members::is_reporter(const std::string& id) const {
  return std::ranges::any_of(reporters_, [&](const auto& each) { return each.second.counts && each.second.id == id; });
}

MemberView Members::view_of(const Entry& member) const {
  MemberView view{member.first, member.second.address, member.second.state, {}};
  for (const auto& [address, source] : reporters_) {
    const auto report = source.reports.find(view.id);
    const MemberState state = report == source.reports.end() ? MemberState::left : report->second.state;
    if (source.counts && state == view.state) view.reported_by.push_back(address);
  }
  return view;
}

std::vector<MemberView> Members::list() const {
  std::vector<MemberView> views;
  for (const Entry& member : members_) {
    if (member.second.state != MemberState::left) views.push_back(view_of(member));
  }
  return views;
}

}  // namespace norikv::core
