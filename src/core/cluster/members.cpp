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
    if (!entry.id.empty() && (&entry == self || entry.id != source.id)) on_entry(reporter, source, entry, now);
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

void Members::on_entry(const std::string& reporter, Reporter& source, const wire::Node& entry, TimePoint now) {
  Report& report = source.reports[entry.id];
  const bool is_listed_twice = report.view == source.views;
  if (is_listed_twice) return;
  const Listing listing = listing_of(reporter, source, entry, std::exchange(report, {}), now);
  const auto [place, is_new] = members_.try_emplace(entry.id);
  Member& member = place->second;
  const MemberState state = record_report(member, listing, report);
  follow_address(*place, listing);
  if (is_new) {
    change(*place, state, now);
    member.spread_by = {};  // It has no earlier state that a reporter could be late with.
  } else {
    follow_state(*place, listing, state, now);
  }
  const bool is_new_report = state != listing.before.state || !listing.before.of_this_stream;
  // A report that is unchanged can revive a member too, once the failure has had the time to spread.
  const bool may_revive = state == MemberState::alive && member.state != MemberState::alive;
  if (is_new_report || may_revive) review(*place, now);
}

Members::Listing Members::listing_of(const std::string& reporter, const Reporter& source, const wire::Node& entry,
                                     Report before, TimePoint now) {
  Listing listing{reporter, source, entry, std::move(before)};
  listing.is_self = entry.id == source.id;
  listing.listed_as = listing.is_self ? MemberState::alive : state_of_role(entry.role);
  listing.is_starting = now < source.first_view + server::gossip_delay;
  listing.has_moved = listing.before.address != entry.address;
  listing.has_arrived = listing.has_moved && !listing.is_starting && listing.listed_as == MemberState::alive;
  return listing;
}

/// Fills in `report`, and returns its state. That is the listed one, unless another member has taken the address.
MemberState Members::record_report(Member& member, const Listing& listing, Report& report) {
  const Report& before = listing.before;
  const wire::Node& entry = listing.entry;
  const bool is_alive_elsewhere = listing.has_arrived && before.view != 0;
  const bool has_refuted_report = before.of_this_stream && listing.listed_as < before.listed_as;
  if (listing.is_self || is_alive_elsewhere || has_refuted_report) member.lost_address.clear();

  const bool is_displaced = !member.lost_address.empty() && member.lost_address == entry.address;
  const MemberState state = is_displaced && !is_reporter(entry.id) ? MemberState::failed : listing.listed_as;
  const bool is_unchanged = before.of_this_stream && before.state == state;
  report = {.state = state,
            .of_this_stream = true,
            .view = listing.source.views,
            .address = entry.address,
            .is_own = listing.is_self,
            .listed_as = listing.listed_as,
            .changed_in = is_unchanged ? before.changed_in : views_};
  if (listing.has_arrived && state == MemberState::alive) take_address(listing.source, entry);
  return state;
}

void Members::follow_address(Entry& member, const Listing& listing) {
  Member& known = member.second;
  const bool is_first_on_stream = !listing.before.of_this_stream;
  const bool names_own_address = listing.is_self && (listing.has_moved || is_first_on_stream);
  const bool is_introduced_by_peer = !listing.is_self && is_first_on_stream && known.state == MemberState::left;
  if (names_own_address || is_introduced_by_peer) {
    known.address = listing.entry.address;
    known.moved_to.clear();
  } else if (listing.has_moved && !listing.before.address.empty()) {
    known.moved_to = listing.entry.address;
  }
  if (listing.has_moved) review_address(member);
}

/// Applies the report, whose state is `state`, to a member that was known before.
void Members::follow_state(Entry& member, const Listing& listing, MemberState state, TimePoint now) {
  const Member& known = member.second;
  const Report& before = listing.before;
  if (listing.is_self && known.state != MemberState::alive) {
    const bool has_returned = !before.of_this_stream || listing.source.is_down;
    // A view that was already on its way proves nothing, and a node that has left may still send some.
    const bool is_still_there = known.state != MemberState::left && now >= known.spread_by;
    if (has_returned || is_still_there) change(member, state, now);
    return;
  }
  if (state == before.state) return;
  if (before.of_this_stream) return on_changed_report(member, listing.reporter, before.state, state, now);
  // A node that has just started lists all members that there ever were, as alive. And the suspicions in a first view
  // can be of any age.
  const bool is_outdated = listing.is_starting && (state == MemberState::alive || is_reporter(member.first));
  if (!is_outdated) on_changed_report(member, listing.reporter, MemberState::left, state, now);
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
  const auto is_up_to_date = [&] { return std::ranges::contains(known.up_to_date, reporter); };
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
    if (!std::ranges::contains(departed_, id)) departed_.push_back(id);
    return;
  }
  review_address(member);
  const Survey survey = survey_of(member);
  if (survey.supports_state) return;
  if (!survey.worst) {
    if (survey.is_down && current < MemberState::failed) change(member, MemberState::failed, now);
    return;
  }
  const bool may_revive = !survey.is_down && survey.has_later_report;
  // The remaining reporters may just be behind, and still suspect a member that has failed.
  const bool may_improve = *survey.worst == MemberState::alive ? may_revive : !survey.was_reported;
  if (*survey.worst > current || may_improve) change(member, *survey.worst, now);
}

Members::Survey Members::survey_of(const Entry& member) const {
  const auto& [id, known] = member;
  Survey survey;
  for (const auto& [address, source] : reporters_) {
    const auto report = source.reports.find(id);
    const MemberState state = report == source.reports.end() ? MemberState::left : report->second.state;
    if (source.is_down && source.id == id) survey.is_down = true;
    if (state == known.state) survey.was_reported = true;
    if (!source.counts) continue;
    if (state == known.state) survey.supports_state = true;
    // What an earlier process has reported keeps a state, but is too old to change one.
    if (state == MemberState::left || !report->second.of_this_stream) continue;
    survey.worst = std::max(survey.worst.value_or(state), state);
    // Views of different connections have no order, so an unchanged report that arrives soon may be the older one.
    const bool is_late_enough = source.latest_view_at >= known.spread_by;
    const std::uint64_t view = is_late_enough ? source.latest_view : report->second.changed_in;
    if (view > known.changed_after) survey.has_later_report = true;
  }
  return survey;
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
