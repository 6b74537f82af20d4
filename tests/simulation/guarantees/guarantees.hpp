#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <norikv/cluster.hpp>

#include "simulation/agenda.hpp"
#include "simulation/codec.hpp"
#include "simulation/guarantees/effects.hpp"
#include "simulation/guarantees/observed.hpp"
#include "simulation/scenario.hpp"
#include "simulation/violation.hpp"

namespace norikv::simulation {

/// Checks the guarantees of docs/guarantees.md for one client, and that its results and warnings are true. A host
/// reports only what the users and the network see, so any kind of host can use this class, with or without the checks
/// of policy. These checks are never relaxed to make a seed pass (tests/simulation/README.md).
class Guarantees {
 public:
  Guarantees(const Scenario& scenario, Agenda& agenda, std::size_t client)
      : scenario_(scenario),
        agenda_(agenda),
        client_(client),
        responding_(scenario.options.nodes.begin(), scenario.options.nodes.end()) {}

  // What users see.
  /// The host owns the operation and keeps it in place until the run ends. The host sets its parameters, `cancelled`
  /// and `rounds`, and the values of a success before `told`. Operations are numbered in the order of submission.
  void submitted(ObservedOperation& operation);
  void told(ObservedOperation& operation, std::optional<Error> error);
  /// `at`: the end of the grace period.
  void closing(TimePoint at) { closes_at_ = closes_at_ ? std::min(*closes_at_, at) : at; }
  void topology(const TopologyEvent& event);
  void replay(const ClusterView& view);
  void warning(const WarningEvent& event);
  /// A turn of the event loop has ended, and no input or callback waits for the next one.
  void loop_idle();
  void loop_blocked(Duration time) { blocks_.emplace_back(agenda_.now(), agenda_.now() + time); }

  // Combined writes. What the client says about a group is checked against both the servers and the members.
  /// The client is about to run an update function of the key's group, or has run the last one of a round.
  void group_decides(const std::string& key, const std::optional<Entry>& found);
  /// The member's function has run, as its last round shows.
  void member_decided(const ObservedOperation& member);
  /// `key`: its hash. The result of puts and removes has only a version.
  void group_ended(std::uint64_t key, const Result<Updated>& result);

  // What the network sees.
  /// Returns the operation that the call belongs to; null for a leader probe or a recheck.
  const ObservedOperation* sent(const core::Call& call, std::size_t node);
  /// Whether the network has reported an outage of each node of the client.
  void set_all_nodes_down(bool are_down, bool is_in_doubt);
  /// Whether the transport has started over for a node with an outage, and has reported nothing since.
  void set_awaits_attempt(bool awaits);
  /// The loop runs again after a pause. Its last turn began at `last_turn`.
  void loop_resumed(TimePoint last_turn);
  /// A connection or a topology stream has ended, or a new stream has begun. The server may have restarted.
  void connection_changed() { connection_changes_.push_back(agenda_.now()); }
  void answered(const core::Reply& reply);
  /// The record in which the server notes how it handled the call; null for a probe.
  [[nodiscard]] std::shared_ptr<ServerRecord> server_record_of(core::CallId call) const;

  /// From now on a last correction is a sender of its own, so that its operation counts as two writes. Call it once,
  /// when the run has ended.
  void separate_corrections();
  /// Compares each result with what the servers applied.
  void at_end(const Effects& effects) const;

  [[nodiscard]] const std::vector<ObservedOperation*>& operations() const { return operations_; }
  /// The same with the groups in place of their members.
  [[nodiscard]] const std::vector<const ObservedOperation*>& senders() const { return senders_; }
  /// The latest group that was sent in the operation's name, or else the operation.
  [[nodiscard]] const ObservedOperation& sender_of(const ObservedOperation& operation) const;
  [[noreturn]] void fail(std::string check, const std::string& detail) const;
  [[noreturn]] void fail(std::string check, const ObservedOperation& operation, const std::string& detail) const;

 private:
  struct OnWire {
    ObservedOperation* operation = nullptr;  // null for a leader probe
    std::size_t request = 0;
    std::size_t node = 0;
    bool is_recheck = false;
    bool is_own = false;  // for one of the client's own keys

    [[nodiscard]] ObservedRequest& observed() const {
      return (is_recheck ? operation->rechecks : operation->requests)[request];
    }
  };
  struct DropWarning {
    WarningEvent event;
    std::uint64_t since = 0, until = 0;  // the stamps between which the client has raised it
  };
  [[nodiscard]] ObservedOperation* owner_of(const core::Call& call, const ServerRequest& request);
  void add_sender(ObservedOperation& operation);

  // combined_writes.cpp
  struct Group {
    struct Run {
      const ObservedOperation* member = nullptr;
      std::size_t round = 0;
      bool stores = false;
    };
    ObservedOperation write;
    std::vector<Run> runs{};  // of update functions
    std::size_t requests_before_round = 0;

    /// Whether this write request of the group contains the member's change.
    [[nodiscard]] bool carries(const ObservedRequest& request, const ObservedOperation& member) const;
  };
  [[nodiscard]] ObservedOperation& group_for(const ObservedOperation& member);
  void check_group_in_time(const ObservedOperation& group) const;
  void check_member_result(const ObservedOperation& member) const;
  void check_member_updated(const ObservedOperation& member) const;
  void check_member_applied(const ObservedOperation& member) const;

  // timeouts.cpp
  void check_in_time(const ObservedOperation& operation) const;
  void check_not_late() const;

  // failed_writes.cpp
  void check_retry(const ObservedOperation& operation) const;
  void check_idempotency_key(const ObservedOperation& operation, const ObservedRequest& write) const;
  void check_unknown_outcome(const ObservedOperation& operation) const;
  void check_applied(const ObservedOperation& operation) const;

  // stored_writes.cpp
  void check_order(const ObservedOperation& operation) const;
  void check_stored(const ObservedOperation& operation) const;
  [[nodiscard]] bool answered_by_key(const ObservedOperation& operation) const;
  void check_confirmed(const ObservedOperation& operation) const;

  // concurrent_writes.cpp
  void check_condition_held(const ObservedOperation& operation, const Effects& effects) const;
  [[nodiscard]] bool could_not_see(const ObservedOperation& operation, const ObservedRequest& write,
                                   const ObservedRequest& other) const;
  [[nodiscard]] bool may_have_waited(TimePoint from, TimePoint until) const;
  [[nodiscard]] bool may_have_restarted(const ObservedOperation& operation, const ObservedRequest& write) const;
  void check_has_rival(const ObservedOperation& operation, const Effects& effects) const;

  // corrections.cpp
  struct Corrected {
    ObservedOperation write;
    ObservedOperation correction;  // It has no requests if only the function of an update has run.
    Value base = missing;          // The value that the correction has restored or updated.
  };
  void check_copy(const ObservedOperation& operation, const ObservedRequest& copy) const;
  void check_correction(const ObservedOperation& operation, const ObservedRequest& correction) const;
  [[nodiscard]] bool has_rounds_left(const ObservedOperation& operation) const;
  void check_correction_was_tried(const ObservedOperation& operation) const;
  void check_corrected(const Corrected& corrected, const Effects& effects) const;

  // fail_fast.cpp
  void check_none_waits_for_outage() const;
  [[nodiscard]] bool has_waited_for_prolonged_doubt(const ObservedOperation& operation) const;
  void check_failed_fast(const ObservedOperation& operation) const;

  // limits.cpp
  void check_operations(const ObservedOperation& latest) const;
  void check_queues() const;
  void check_in_flight(std::size_t node) const;

  // results.cpp
  void check_result(const ObservedOperation& operation) const;
  void check_updated(const ObservedOperation& operation) const;
  void check_code(const ObservedOperation& operation) const;
  void check_not_found(const ObservedOperation& snapshot) const;

  // warnings.cpp
  [[nodiscard]] std::size_t losses_in_a_row(std::uint32_t shard, std::uint64_t since, std::uint64_t until) const;
  void check_drop_warnings() const;
  void check_loss_count(const ObservedOperation& operation) const;

  const Scenario& scenario_;
  Agenda& agenda_;
  std::size_t client_;
  std::vector<ObservedOperation*> operations_;
  std::vector<const ObservedOperation*> pending_;
  std::vector<const ObservedOperation*> senders_;
  std::deque<Group> groups_;
  std::deque<Corrected> corrected_;
  std::map<std::uint64_t, Group*> open_groups_;                    // by the hash of the key
  std::map<std::string, std::vector<ObservedOperation*>> by_key_;  // by the idempotency key that users chose
  std::map<core::CallId, OnWire> on_wire_;
  std::vector<DropWarning> drop_warnings_;
  std::optional<TimePoint> closes_at_;
  std::uint64_t last_idle_ = 0;                  // stamp of the latest `loop_idle`
  std::optional<std::uint64_t> all_down_since_;  // stamps: of the present outage of all nodes ...
  std::uint64_t all_down_until_ = 0;             // ... and of the end of the last one
  std::optional<std::uint64_t> awaits_attempt_since_;
  bool is_outage_in_doubt_ = false;
  std::map<TimePoint, TimePoint> pauses_;                // from and until when the loop has surely not run
  std::vector<std::pair<TimePoint, TimePoint>> blocks_;  // from and until when the loop was blocked
  std::vector<TimePoint> connection_changes_;
  // The state of the latest topology event.
  std::optional<std::uint64_t> generation_;
  std::vector<std::string> leaders_;  // by shard
  std::set<std::string> responding_;  // the addresses of the nodes that are not down
};

}  // namespace norikv::simulation
