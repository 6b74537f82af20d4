#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/cluster.hpp>

#include "wire/wire.hpp"

namespace norikv::core {

/// What the role of a node in a view says about it.
[[nodiscard]] MemberState state_of_role(std::string_view role);

/// Merges the member lists of all topology streams into one state per member. `Client::members` states what a
/// subscriber can rely on. A reporter is a node of `ClusterState`, identified by its address.
///
/// The class follows changes in the reports instead of taking a majority vote. NoriKV 0.1.0 forwards each gossip
/// message only once, so any number of nodes can keep an outdated state for ever. If the reporters disagree:
/// - The first reporter that reports a change raises the event. Reporters that follow later, or never, raise none.
/// - A member that keeps sending views to this client is alive. For any other member, the worst state in the reporters'
///   first reports applies.
/// - A reporter that has just started lists every member as alive. This does not revive a member that another reporter
///   considers failed or left.
/// - If no connected reporter reports the member's current state any more, the worst state that one of them does report
///   replaces it. If none of them reports on the member, and it is a node of this client that is down, it has failed.
/// - For `server::gossip_delay` after a member's state changes, a reporter that merely continues to list it as alive
///   does not revive it, because that reporter may not have heard of the change yet. The member's own view does revive
///   it if its node has been down in the meantime.
class Members {
 public:
  /// Further entries of one view are ignored.
  static constexpr std::size_t max_per_view = 4096;
  /// How many members that no view lists any more are remembered, so that a restarted node can't bring them back.
  static constexpr std::size_t max_departed = 256;

  /// The reporter's next view may come from a new process.
  void on_new_stream(const std::string& reporter, TimePoint now);
  /// `self`: the reporter's own entry among `entries`, or null.
  void on_view(const std::string& reporter, std::span<const wire::Node> entries, const wire::Node* self, TimePoint now);

  enum class Loss : std::uint8_t { refuses_stream, down, removed };
  /// The reporter's last view no longer counts.
  void on_lost(const std::string& reporter, Loss loss, TimePoint now);

  [[nodiscard]] std::vector<MemberEvent> take_events() { return std::exchange(events_, {}); }
  /// Whether `list` may have changed since the last call.
  [[nodiscard]] bool take_changed() { return std::exchange(changed_, false); }
  /// The members that have not left, sorted by id.
  [[nodiscard]] std::vector<MemberView> list() const;
  /// Including those that have left.
  [[nodiscard]] std::size_t kept() const { return members_.size(); }

 private:
  struct Report {
    MemberState state = MemberState::left;
    bool of_this_stream = false;
    std::uint64_t view = 0;  // the last one that had it
    std::string address{};
    bool is_own = false;                        // the member was the reporter
    MemberState listed_as = MemberState::left;  // `state`, unless the member has lost its address
    std::uint64_t changed_in = 0;  // the view that brought `state` on this stream, among those of all reporters
  };
  struct Reporter {
    std::string id;
    std::map<std::string, Report> reports;  // by member id
    std::uint64_t views = 0;
    std::uint64_t latest_view = 0;  // its number among the views of all reporters
    TimePoint latest_view_at{};
    TimePoint first_view{};  // of its current stream
    bool counts = false;
    bool is_down = false;
    bool is_removed = false;
  };
  struct Member {
    std::string address;
    std::string moved_to;      // a peer's newer address for it; used once the member sends no views itself
    std::string lost_address;  // a newer member has it, and answers the probes for this one
    MemberState state = MemberState::left;
    MemberChange last_change = MemberChange::left;
    std::uint64_t changed_after = 0;  // how many views had arrived at the last change
    // Until then the last change may still be spreading, and only the reporters that have it are believed.
    TimePoint spread_by{};
    std::vector<std::string> up_to_date;
  };
  using Entry = std::pair<const std::string, Member>;
  /// An entry of a view, and how it compares with the reporter's former report.
  struct Listing {
    const std::string& reporter;
    const Reporter& source;
    const wire::Node& entry;
    Report before;
    MemberState listed_as{};
    bool is_self = false;      // the member is the reporter
    bool is_starting = false;  // the stream is so new that the reporter may not have heard from its peers
    bool has_moved = false;    // the address differs from that in the former report, or there is none
    bool has_arrived = false;  // the member is alive at that address, and the reporter is not starting
  };
  /// What all reporters say about one member.
  struct Survey {
    bool supports_state = false;       // a reporter that counts has the member's present state
    bool was_reported = false;         // any reporter has it, also one that no longer counts
    bool is_down = false;              // the member is a reporter that is down
    bool has_later_report = false;     // one of the reports in `worst` is newer than the member's last change
    std::optional<MemberState> worst;  // of the reports on the present streams of the reporters that count
  };

  void on_entry(const std::string& reporter, Reporter& source, const wire::Node& entry, TimePoint now);
  [[nodiscard]] static Listing listing_of(const std::string& reporter, const Reporter& source, const wire::Node& entry,
                                          Report before, TimePoint now);
  MemberState record_report(Member& member, const Listing& listing, Report& report);
  void follow_address(Entry& member, const Listing& listing);
  void follow_state(Entry& member, const Listing& listing, MemberState state, TimePoint now);
  void take_address(const Reporter& source, const wire::Node& newcomer);
  void drop_unlisted(const std::string& reporter, TimePoint now);
  void on_changed_report(Entry& member, const std::string& reporter, MemberState from, MemberState to, TimePoint now);
  void review(Entry& member, TimePoint now);
  [[nodiscard]] Survey survey_of(const Entry& member) const;
  void review_address(Entry& member);
  void change(Entry& member, MemberState state, TimePoint now);
  void forget_departed();
  [[nodiscard]] MemberView view_of(const Entry& member) const;
  [[nodiscard]] bool is_reporter(const std::string& id) const;
  [[nodiscard]] bool has_only_old_reports(const std::string& id) const;
  [[nodiscard]] bool is_listed(const std::string& id) const;

  std::map<std::string, Reporter> reporters_;  // by address
  std::map<std::string, Member> members_;      // by id
  std::deque<std::string> departed_;           // oldest first
  std::vector<MemberEvent> events_;
  std::uint64_t views_ = 0;  // of all reporters
  bool changed_ = false;
};

}  // namespace norikv::core
