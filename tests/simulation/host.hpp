#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/session.hpp"
#include "flow/flow.hpp"
#include "simulation/agenda.hpp"
#include "simulation/guarantees/guarantees.hpp"
#include "simulation/loop.hpp"
#include "simulation/mutation.hpp"
#include "simulation/network.hpp"
#include "simulation/policy/policy.hpp"
#include "simulation/scenario.hpp"
#include "simulation/trace.hpp"
#include "support/story.hpp"

namespace norikv::simulation {

/// One client. It shows each input and output of the session to the checks.
///
/// A client from a URL has a flow in front of its session, and is judged by the guarantees. Any other is a session
/// alone, which `Policy` judges too, because that follows each operation in one shard and without postponed timeouts.
class Host final : private NetworkSink, private test::Driver::Host {
 public:
  Host(const Scenario& scenario, std::size_t index, Agenda& agenda, Trace& trace, Servers& servers,
       const Mutation* mutation);
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  void start();

  /// Runs in the operation's callback.
  using Then = std::function<void(const OperationRecord&)>;
  struct Stored {
    Value value = missing;
    std::optional<Duration> ttl;
  };
  /// An update function: returns what to store, given the record's last round; none keeps the current value.
  using Decision = std::function<std::optional<Stored>(const OperationRecord&)>;
  struct Ask {
    wire::Method method{};
    std::string key;
    Value value = missing;           ///< Of a put ...
    std::optional<Duration> ttl;     ///< ... and its time to live.
    std::optional<Version> version;  ///< Of a write with a precondition ...
    Value expected = missing;        ///< ... and the value that had this version.
    Looks looks = Looks::never;
    std::uint32_t max_rounds = 0;  ///< Of an update ...
    Decision decide{};             ///< ... whose function this is.
    bool repeatable = false;
    bool by_key = false;
    bool idempotent = false;
    bool users_key = false;               ///< The user chooses the idempotency key.
    std::optional<std::uint64_t> key_of;  ///< Reuses the idempotency key of this operation.
    Consistency consistency = Consistency::lease;
    Duration timeout{};
    Then then;
  };
  std::uint64_t submit(Ask ask);
  [[nodiscard]] bool knows_shard_of(const std::string& key) const;
  /// A bulk call with one entry like `each` for each of the keys, which must differ. Requires a client from a URL.
  void submit_bulk(const Ask& each, const std::vector<std::string>& keys, std::function<Value()> next_value);
  /// An entry is cancelled with its whole bulk call.
  void cancel(std::uint64_t operation);
  void drain();
  void wait_ready(Need need, Duration timeout);
  void subscribe();
  void set_nodes(const std::vector<std::size_t>& nodes);
  void close(Duration grace);
  /// From now on the token source returns valid tokens promptly.
  void stop_source_faults() { source_misbehaves_ = false; }
  /// Blocks the loop for `time`.
  void block_loop(Duration time);

  /// For the end of a run. Throws if the client has not released everything.
  void check_released();
  [[nodiscard]] std::size_t index() const { return index_; }
  [[nodiscard]] bool closing() const { return closing_; }
  [[nodiscard]] bool closed() { return closing_ && session_.closed() && session_.deliveries().empty(); }

  /// The numbers of the operations whose callback has not run.
  [[nodiscard]] std::vector<std::uint64_t> pending_operations() const;
  [[nodiscard]] const Guarantees& guarantees() const { return guarantees_; }
  void separate_corrections() { guarantees_.separate_corrections(); }
  [[nodiscard]] const Policy& policy() const { return policy_; }
  [[nodiscard]] Network& network() { return network_; }
  [[nodiscard]] const core::Session& session() const { return session_; }

 private:
  // NetworkSink
  void on_reply(core::Reply reply) override;
  void on_view(core::WatchId id, wire::View view) override;
  void on_stream_end(core::StreamEnd end) override;
  void on_outage(std::size_t node, std::optional<core::Outage> outage) override;

  // test::Driver::Host
  void apply(const Step& input) override;
  void before_timers() override;
  std::span<core::Action> take_actions() override;
  void execute(core::Action& action) override;
  void deliver(core::Delivery& delivery) override;
  void on_overdue(core::CallId id) override;

  // host_flow.cpp
  struct BulkCall;
  [[nodiscard]] std::unique_ptr<flow::Flow> make_flow();
  void run_update_in_flow(core::Decide& decide);
  void report_group(const core::Completion& completion);
  [[nodiscard]] core::Request start_entry(BulkCall& call, std::uint64_t index, const Ask& ask);
  void end_entry(const BulkCall& call, std::uint64_t index, const BulkResult& result);

  void enter(Step input);
  void check_actions(const ClusterView& before);
  void check(core::Action& action, const ClusterView& before);
  void trace_beliefs(const ClusterView& before, const ClusterView& after);
  void on_reconnect(std::size_t node, bool starts_over);
  void check_outages(bool has_paused);
  void on_idle();
  [[nodiscard]] std::size_t node_of(const std::string& address) const;
  void observe(core::Observation observation);
  void check_observations() const;
  void run_update(core::Decide& decide);
  [[nodiscard]] std::string new_idempotency_key();
  void ask_source(const core::AskToken& request);
  tl::expected<Token, std::string> some_token();
  [[nodiscard]] std::uint32_t assumed_shard(const OperationRecord& record) const;
  [[nodiscard]] OperationRecord record_of(const Ask& ask) const;
  OperationRecord& add(OperationRecord record);
  void encode(const Ask& ask, OperationRecord& record);
  core::Request request_of(OperationRecord& operation, const core::Ticket& ticket, Decision decide);
  core::Callback callback_of(OperationRecord& operation, Then then);
  void refuse(OperationRecord& operation, Then then);
  void report_end(OperationRecord& operation, std::optional<Error> error);
  template <class Result, class Keep>
  void tell(OperationRecord& operation, const Then& then, Result& result, Keep keep);

  /// Runs the body of a callback. Callbacks must not throw, so a violation is stored and rethrown by `deliver`.
  void in_callback(const std::function<void()>& run);
  /// Counts the runs of a callback that must run exactly once.
  struct Called {
    std::string what;
    int times = 0;
  };
  Called& expect_callback(std::string what);

  const Scenario& scenario_;
  std::size_t index_;
  Agenda& agenda_;
  Trace& trace_;
  Guarantees guarantees_;
  Policy policy_;  // it holds the records of all operations, also if it judges none
  const bool judges_policy_ = !scenario_.from_url;
  Mutant mutant_;
  core::Session session_;
  flow::Admission admission_;
  Network network_;
  Servers& servers_;
  Dice source_dice_;
  bool source_misbehaves_ = true;

  const std::unique_ptr<flow::Flow> flow_ = make_flow();  // null unless the client is from a URL
  test::Driver driver_{*this, scenario_.options, session_, flow_.get(), [this] { return agenda_.now(); }};
  Loop loop_{agenda_, driver_, [this] { on_idle(); }};
  std::vector<core::Action> checked_, taken_;     // actions before and after `take_actions`
  std::map<core::WatchId, std::size_t> streams_;  // the node of each stream
  std::map<core::WatchId, bool> spoken_;
  std::set<core::WatchId> streams_with_view_;
  std::set<core::WatchId> replaced_;        // streams that the session has cancelled
  std::set<std::size_t> outages_;           // the nodes whose outage the session knows
  std::set<std::size_t> paused_outages_;    // the loop has paused since the last request to reconnect to these
  std::set<std::size_t> awaiting_attempt_;  // the transport has started over, and reported nothing since
  std::map<std::uint64_t, std::uint64_t> observed_ends_;  // by operation
  std::deque<Called> called_;
  test::Story story_;
  std::optional<Violation> caught_;
  bool closing_ = false;  // the user has called `close`
  std::uint64_t next_id_ = 1;
  std::uint64_t keys_drawn_ = 0;  // idempotency keys generated for updates
};

}  // namespace norikv::simulation
