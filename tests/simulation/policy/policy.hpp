#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <norikv/cluster.hpp>

#include "core/session.hpp"
#include "simulation/agenda.hpp"
#include "simulation/codec.hpp"
#include "simulation/policy/record.hpp"
#include "simulation/scenario.hpp"
#include "simulation/violation.hpp"

namespace norikv::simulation {

/// Checks that one client follows its own rules: where it sends requests, when it retries, which writes overlap. The
/// rules are implemented a second time here, may ask the client's state, and change when the client's rules change.
/// The host reports each event to `Guarantees` first, which fills in the observed part of the records.
///
/// There is no policy for read-backs, and to these checks a recheck is a probe. The guarantees judge their results, and
/// scripted tests in tests/core judge their decisions.
class Policy {
 public:
  Policy(const Scenario& scenario, Agenda& agenda, std::size_t client)
      : scenario_(scenario), agenda_(agenda), client_(client) {
    for (const std::string& node : scenario.options.nodes) named_.insert(node_of_address(node).value());
  }

  // Users.
  /// Stores the record, for `Guarantees::submitted`.
  OperationRecord& add(OperationRecord record) { return operations_.emplace_back(std::move(record)); }
  void submitted(const OperationRecord& operation);
  void told(const OperationRecord& operation);
  /// Record that an update function runs, and its result.
  void asked(OperationRecord& operation, const std::optional<Entry>& found) const;
  void decided(OperationRecord& operation, std::optional<Value> stored, std::optional<Duration> ttl);
  /// Records the argument of `set_nodes`.
  void named(const std::vector<std::size_t>& nodes) { named_ = std::set(nodes.begin(), nodes.end()); }
  void closing(TimePoint at) { closes_at_ = closes_at_ ? std::min(*closes_at_, at) : at; }

  // The wire. `owner`: the operation that the call belongs to; null for a leader probe or a recheck.
  /// `before` and `after`: the client's cluster view around the input that started the call.
  /// `state`: how sure the client is of it, which views do not show.
  void started(const core::Call& call, OperationRecord* owner, std::size_t node, const ClusterView& before,
               const ClusterView& after, const core::ClusterState& state);
  void given_up(core::CallId call);
  /// Before the client's timers run. `state`: as for `started`.
  void timers_run(const core::ClusterState& state);
  /// A view has come during an outage. The client ignores its content, but knows that a restart would end its stream.
  void view_ignored(std::size_t node) { open_[node].streams = true; }
  /// A stream that has had views has ended.
  void stream_lost(std::size_t node);
  /// Checks the client's cluster view before and after an input. A known leader ends the search for it, and a leader
  /// change must produce a new generation, so that subscribers are notified.
  void believes(const ClusterView& before, const ClusterView& after);
  /// Check the actions `StartWatch` and `Retain`.
  void watches(std::size_t node, const ClusterView& view) const;
  void retains(std::vector<std::string> addresses, const ClusterView& view);
  /// Returns the operation that the reply belongs to; null for a probe.
  const OperationRecord* replied(const core::Reply& reply);

  // Tokens: requests to the source, its answers, and the token of each stream.
  void source_needed(const core::TokenCache::Ask& ask);
  void source_answers(core::AskId id, const tl::expected<Token, std::string>& answer);
  void stream_opens(const core::StartWatch& stream);
  void stream_speaks(core::WatchId id);
  void stream_refused(core::WatchId id);
  void stream_ends_without_view(const core::StreamEnd& end);

  // Events from the client.
  void topology(const TopologyEvent& event);
  void warning(const WarningEvent& event);
  void view_shown(std::size_t node, bool first_of_stream, const wire::View& view, const ClusterView& before,
                  const ClusterView& after);

  /// See `Guarantees::loop_idle`.
  void loop_idle(const core::ClusterState& state);
  /// Runs the final checks of a run.
  void at_end() const;

  [[nodiscard]] const std::deque<OperationRecord>& operations() const { return operations_; }
  [[nodiscard]] OperationRecord& operation(std::uint64_t number) { return operations_.at(number); }
  [[nodiscard]] const OperationRecord& operation(std::uint64_t number) const { return operations_.at(number); }
  /// The token that the source gave last; empty if it gave none.
  [[nodiscard]] std::string latest_token() const { return tokens_.empty() ? "" : tokens_.back().text; }
  [[nodiscard]] std::size_t pending() const { return pending_.size(); }
  [[nodiscard]] const std::vector<std::uint64_t>& pending_operations() const { return pending_; }

  [[noreturn]] void fail(std::string check, const std::string& detail) const;
  [[noreturn]] void fail(std::string check, const OperationRecord& operation, const std::string& detail) const;

 private:
  struct OnWire {
    OperationRecord* operation = nullptr;  // null for a leader probe or a recheck
    OperationRecord* late_of = nullptr;    // the operation that has gone on without it, and may still take its answer
    std::size_t attempt = 0;
    wire::Method method{};
    std::size_t node = 0;
    std::uint32_t shard = 0;
    std::uint64_t key = 0;                     // its hash
    bool searches = false;                     // part of a leader search
    bool is_own = false;                       // for one of the client's own keys ...
    bool is_of_lock = false;                   // ... which is the lock
    OperationRecord* stands_in_for = nullptr;  // ... and is read in place of this operation's key
    bool given_up = false;
    bool trial = false;  // sent to an unresponsive node
    std::size_t token = 0;
    TimePoint started{};
    std::optional<TimePoint> moved;  // since when another node is known to lead the shard ...
    std::int32_t leader = -1;        // ... which is this one
    bool leader_doubted = false;     // at the end of the last turn
    bool cold = false;               // nothing had shown that its shard is open
    bool opens_its_shard = false;    // it runs on for that, and not only for shards under other numbers
    bool runs_on = false;            // see `AttemptRecord`
    TimePoint overdue{};             // if it runs on: when another `attempt_timeout` has passed
  };

  // policy.cpp: follows each request from its start to its reply
  struct Belief {
    std::int32_t before = -1, after = -1;
    LeaderSource source = LeaderSource::none;
    bool down_before = false, down_after = false;  // the leader's node
    bool doubted = false;                          // its node may have restarted
    /// False if the leader is only a hint or its node is down: then only the search and the hint's recipients try it.
    [[nodiscard]] bool known() const {
      return (before >= 0 || after >= 0) && source != LeaderSource::hint && !doubted && !(down_before && down_after);
    }
  };
  void end_attempt(const OnWire& entry, const core::Reply& reply);

  // routing.cpp: checks on the node that a request goes to
  [[nodiscard]] static Belief belief_of(const ClusterView& before, const ClusterView& after, std::uint32_t shard);
  [[nodiscard]] bool needs_leader(const OperationRecord& operation) const;
  [[nodiscard]] bool repeats_where_it_was(const OperationRecord& operation, std::size_t node) const;
  [[nodiscard]] bool follows_hint(const OperationRecord& operation, std::size_t node) const;
  void check_known_key(const OperationRecord& operation, std::size_t node, const ClusterView& view) const;
  void check_hedge(const OperationRecord& operation, std::size_t node) const;
  void check_route(const OperationRecord& operation, std::size_t node, const Belief& belief) const;
  void check_hops(const OperationRecord& operation, wire::Method method, std::size_t node, const Belief& belief) const;
  void check_single_search(std::uint32_t shard) const;
  [[nodiscard]] bool has_failed_lately(std::int32_t node) const;
  void check_moved(const core::ClusterState& state);

  // queues.cpp: checks on admission, and on the order and overlap of writes
  void check_room(const OperationRecord& latest) const;
  void check_settled(const OperationRecord& operation) const;
  void check_not_denied(const OperationRecord& operation) const;
  void check_spacing(const OperationRecord& operation) const;
  void check_lane(const OperationRecord& operation);
  [[nodiscard]] bool holds_place(const OperationRecord& operation) const;
  void check_order(const OperationRecord& operation) const;

  // cluster_view.cpp: checks on the client's view of the cluster
  void check_members(const ClusterView& view) const;
  [[nodiscard]] bool claimed_elsewhere(std::size_t node, std::uint32_t shard) const;

  // openings.cpp: checks on requests that may open a shard
  struct OpenShards {
    std::set<std::uint32_t> shards;  // that an answer or view has shown since ...
    TimePoint since{};               // ... the last sign of a restart
    bool streams = false;            // a stream delivers views
  };
  [[nodiscard]] bool may_be_open(const OnWire& call) const;
  void check_opening(OnWire& latest, const core::Call& call, const core::ClusterState& state) const;
  void check_cancel(const OnWire& call) const;
  void learn_open_shards(const OnWire& call, const core::Reply& reply, const Meaning& meaning);
  void learn_open_shards(std::size_t node, const wire::View& view);

  // tokens.cpp
  struct KnownToken {
    std::string text;
    std::optional<TimePoint> expires;
    TimePoint given{};
    bool accepted = false, refused = false;  // by some node
    bool refused_a_request = false;          // and not only a stream
  };
  struct StreamToken {
    std::size_t token = 0;
    std::string address;
  };
  [[nodiscard]] const KnownToken* token_at_hand() const;
  [[nodiscard]] std::size_t check_token(const core::Metadata& metadata) const;
  void check_renewed(const OperationRecord& operation, std::size_t token) const;
  void token_answered(std::size_t token, const core::Reply& reply, bool answered);
  [[nodiscard]] bool source_failed(const OperationRecord& operation) const;
  [[nodiscard]] bool second_token_refused(const OperationRecord& operation) const;
  void check_secrets(const OperationRecord& operation) const;

  // Concurrent requests of one shard's leader search: the first one and a hedge.
  static constexpr std::ptrdiff_t max_searches = 2;

  // errors.cpp: checks on how an operation ends
  void check_end(const OperationRecord& operation) const;
  void check_code(const OperationRecord& operation) const;
  void check_attempts(const OperationRecord& operation) const;
  void check_maybe_applied(const OperationRecord& operation) const;
  void check_retried(const OperationRecord& operation) const;
  void check_collisions() const;
  void check_stream_warning(const WarningEvent& event);

  // retries.cpp: checks on the timing and rate of retries
  // A retry with back-off takes a token from the retry budget; each success returns one.
  struct BudgetStep {
    TimePoint at{};
    const OperationRecord* retried = nullptr;  // null for a success
    std::uint64_t answered = 0;
  };
  void check_budget(const OperationRecord& operation, const core::Call& call, const OnWire& entry) const;
  void check_repeat(const OperationRecord& operation, std::size_t node) const;
  void check_trials(OnWire& latest, bool repeatable) const;
  void count_silence(const OnWire& call, bool answered);
  void check_back_off() const;
  void check_retry_budget() const;
  [[nodiscard]] static bool may_return_after(Meaning::Class failure);
  [[nodiscard]] static const AttemptRecord* attempt_after(const BudgetStep& step);

  const Scenario& scenario_;
  Agenda& agenda_;
  std::size_t client_;
  std::deque<OperationRecord> operations_;
  std::vector<std::uint64_t> pending_;
  std::map<core::CallId, OnWire> on_wire_;
  // The node and key of each failed read that belongs to no operation or search, until it is repeated.
  std::multiset<std::pair<std::size_t, std::uint64_t>> returning_reads_;
  struct WriteOnServer {
    std::uint64_t operation = 0;
    std::size_t attempt = 0;
  };
  struct Lane {
    std::vector<WriteOnServer> writes;  // writes that the server may still apply
    TimePoint last_sent{};
  };
  std::map<std::uint32_t, Lane> lanes_;
  std::map<std::string, TimePoint> removed_;      // by node: its latest removal; it may have been added again
  std::map<std::size_t, wire::View> last_views_;  // by node
  std::vector<WarningEvent> collisions_;
  std::set<std::size_t> named_;
  std::set<std::size_t> members_;                // the nodes in the client's view
  std::map<std::size_t, OpenShards> open_;       // by node
  std::map<std::size_t, std::uint32_t> silent_;  // by node: consecutive requests without an answer
  std::vector<BudgetStep> budget_steps_;
  std::optional<TimePoint> closes_at_;
  TimePoint last_turn_{};  // of the client's loop, before this one
  struct AskedSource {
    core::AskId id{};
    TimePoint since{};
  };
  std::optional<AskedSource> asked_source_;
  std::vector<KnownToken> tokens_;   // that the source gave
  std::uint64_t source_failed_ = 0;  // stamp of the latest failure
  std::map<core::WatchId, StreamToken> stream_tokens_;
  std::map<std::string, std::size_t> refusing_streams_;  // by address: the token that was last rejected on a stream
  // What has happened since a node's last view, or since the start.
  struct SinceView {
    TimePoint time{};
    std::uint64_t stamp = 0;
    bool was_refused = false;
    bool was_warned_of = false;
  };
  std::map<std::string, SinceView> since_view_;  // by address
  std::shared_ptr<const ClusterView> reported_;  // by the latest topology event
  const TimePoint started_ = agenda_.now();
};

}  // namespace norikv::simulation
