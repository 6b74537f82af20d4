#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <memory_resource>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/client.hpp>
#include <norikv/cluster.hpp>
#include <norikv/options.hpp>

#include "core/cluster/readiness.hpp"
#include "core/cluster/streams.hpp"
#include "core/cluster/topology.hpp"
#include "core/environment.hpp"
#include "core/operations/observer_feed.hpp"
#include "core/operations/operations.hpp"
#include "core/operations/retry_budget.hpp"
#include "core/routing/calls.hpp"
#include "core/routing/leader_search.hpp"
#include "core/routing/router.hpp"
#include "core/token_cache.hpp"
#include "core/writes/confirmer.hpp"
#include "core/writes/write_pipeline.hpp"

namespace norikv::core {

/// The client's state machine: no clock, no thread, no socket. An input changes state and appends to two lists,
/// actions and deliveries, which the driver carries out after the input has returned. [one thread]
///
/// An operation passes `submit`, then `advance` as often as it can go on, then `finish`. Its parts keep those
/// who wait, and say who can go on; they never call the session.
class Session {
 public:
  Session(const ClientOptions& options, std::uint64_t seed);

  // Inputs. Time only comes from here, and never goes back.
  void start(TimePoint now);
  void submit(Request&& request, Callback&& callback, TimePoint now);
  void cancel(OpId id, TimePoint now);
  /// Its number, for `cancel_wait`.
  std::uint64_t wait_ready(Need need, TimePoint deadline, ReadyCallback callback);
  void cancel_wait(std::uint64_t id) { readiness_.fail(id, ErrorCode::cancelled, "cancelled"); }
  /// The nodes the user names from now on; at least one, all well-formed.
  void set_nodes(const std::vector<std::string>& addresses, TimePoint now);
  /// Connections are made in another way from now on: topology streams move to new ones.
  void reopen_streams(TimePoint now);
  /// `callback` is delivered when everything submitted so far has been.
  void drain(Task callback) { operations_.drain(std::move(callback)); }
  /// An operation that was refused before it became one.
  void refuse(Callback callback, Error error, OperationKind kind, TimePoint now);
  /// Delivers `task` after everything that is to be delivered now.
  void defer(Task task) { env_.out.deliveries.emplace_back(Deferred{std::move(task)}); }
  /// What the user decided, or why that can't be stored.
  void on_decided(Decide decided, Result<Change> change, std::string_view idempotency_key, TimePoint now);
  void on_reply(Reply&& reply, TimePoint now);
  void on_view(WatchId id, wire::LeaderView view, TimePoint now);
  void on_stream_end(StreamEnd end, TimePoint now);
  /// What the token source says to an `AskToken`.
  void on_token(AskId id, tl::expected<Token, std::string> answer, TimePoint now);
  void advance_to(TimePoint now);
  /// No operation is accepted from now on; what is pending may finish until `grace` is over. Again: the shorter grace
  /// counts.
  void close(Duration grace, TimePoint now);

  // Outputs.
  /// Kept until the next time.
  [[nodiscard]] std::span<Action> take_actions() { return env_.out.take_actions(); }
  [[nodiscard]] std::pmr::deque<Delivery>& deliveries() { return env_.out.deliveries; }
  [[nodiscard]] std::optional<TimePoint> next_deadline() const { return env_.timers.next_deadline(); }

  /// What admission has counted for an operation that waits for the user's decision; null if it has ended.
  [[nodiscard]] Ticket* undecided(OpId id);
  /// Whether something is pending that a callback waits for.
  [[nodiscard]] bool busy() const;
  /// Whether an answer to this request for a token is of use.
  [[nodiscard]] bool awaits(AskId id) const {
    return tokens_.asking(id) && !(closing_.begun && operations_.size() == 0);
  }
  /// Closing, and nothing that was promised is left: the transport may go.
  [[nodiscard]] bool closed() const { return closing_.begun && operations_.size() == 0 && readiness_.empty(); }

  /// What is kept at this moment: without topology streams all of it is 0 once every request was answered.
  struct Held {
    std::size_t operations = 0, calls = 0, searches = 0, timers = 0, remembered_writes = 0, queued = 0, keys = 0;
  };
  [[nodiscard]] Held held() const;
  /// Nodes that are kept account of, those included that were removed and may come back.
  [[nodiscard]] std::size_t nodes_kept() const { return calls_.nodes(); }

  [[nodiscard]] const std::shared_ptr<const ClusterView>& cluster() const { return topology_.cluster().snapshot(); }
  [[nodiscard]] const LeaderTable& leader_table() const { return topology_.cluster().leader_table(); }
  [[nodiscard]] const Counters& counters() const { return env_.counters; }
  [[nodiscard]] NodeCounterList node_counters() const;
  /// The state of each topology stream, for a new subscriber.
  [[nodiscard]] std::vector<ConnectionEvent> connection_states() const { return streams_.states(); }

 private:
  // session.cpp: an operation from its start to its end
  void run(TimePoint now);
  void advance(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at = {});
  void finish(OpId id, Outcome&& outcome, TimePoint now);
  void fail(OpId id, ErrorCode code, std::string_view why, TimePoint now);
  void fail(const Operation& op, Error error, TimePoint now);
  void run_out_of_time(OpId id, TimePoint now);
  void stop_waiting(Operation& op);
  void stop_searching(Operation& op);
  void leave_queue(Operation& op);
  void abandon_calls(Operation& op, ErrorCode why, TimePoint now);
  void pause(Operation& op, TimePoint until, Waits waits);
  void on_timer(const TimerToken& token, TimePoint now);
  void fail_all(TimePoint now);

  // session_requests.cpp: from an operation to a request
  void send(Operation& op, std::size_t node, TimePoint now, std::optional<std::size_t> admitted_at = {});
  void launch(Operation& op, std::size_t node, AttemptReason reason, TimePoint now);
  void schedule_second(Operation& op, TimePoint now);
  void send_second(Operation& op, TimePoint now);

  // session_tokens.cpp: who waits for a token
  [[nodiscard]] bool may_send(const Operation& op, TimePoint now);
  void await_token(Operation& op);
  void watch_token_source(TimePoint now);
  void go_on_with_token(TimePoint now);
  void end_without_token(TimePoint now);

  // session_replies.cpp: what an answer means
  void take_reply(Operation& op, const CallRecord& call, Reply& reply, TimePoint now);
  void take_abandoned(const CallRecord& call, Reply& reply, TimePoint now);
  void on_success(Operation& op, const CallRecord& call, Success&& success, TimePoint now);
  void on_failure(Operation& op, const CallRecord& call, const Verdict& verdict, const Metadata& metadata,
                  TimePoint now);
  void record_attempt(Operation& op, const CallRecord& call, ErrorCode code, std::string_view detail, TimePoint now);
  void learn_from_failure(const Operation& op, const CallRecord& call, const Verdict& verdict,
                          std::optional<std::size_t> hint, bool is_over, TimePoint now);
  void carry_out(Operation& op, const CallRecord& call, const Decision& decision, TimePoint now);
  void retry_at(Operation& op, TimePoint wanted, TimePoint now);
  void on_node_answer(std::size_t node, TimePoint now);
  void on_silence(const CallRecord& call, TimePoint now);

  // session_writes.cpp: the turns and the stages of writes
  void await_turn(Operation& op, TimePoint now);
  void start_writes(std::uint32_t lane, TimePoint now);
  void start_write(Operation& op, TimePoint now);
  void leave_place(const Place& place, bool outcome_unknown, TimePoint now);
  void begin_stages(Operation& op, TimePoint now);
  void on_key_read(Operation& op, const CallRecord& call, std::optional<Entry> found, TimePoint now);
  void on_first_read(Operation& op, std::optional<Entry> found, TimePoint now);
  void write(Operation& op);
  [[nodiscard]] bool keep_pace(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at);
  void on_acknowledged(Operation& op, const CallRecord& call, Version version, TimePoint now);
  void on_unknown_fate(Operation& op, const std::optional<Entry>& found, TimePoint now);
  void on_read_back(Operation& op, const CallRecord& call, const std::optional<Entry>& found, TimePoint now);
  [[nodiscard]] Decision on_stage_failed(Operation& op, FailedAttempt attempt);
  void on_read_forbidden(Operation& op);
  void on_first_read_failed(Operation& op, TimePoint now);
  void on_read_back_failed(Operation& op, TimePoint now);
  void complete(Operation& op, Version version, TimePoint now);
  void fail_condition(Operation& op, const std::optional<Entry>& found, TimePoint now);
  [[nodiscard]] bool trusts_leader(const Operation& op) const;

  // session_cluster.cpp: topology streams and changes of the cluster
  void open_stream(const Streams::Due& due, TimePoint now);
  void on_stream_timer(std::size_t node, TimePoint now);
  void after_view(TimePoint now);
  void on_cluster_change(const Topology::News& news, TimePoint now);
  void forget_nodes(TimePoint now);
  [[nodiscard]] std::string why_not_ready() const;

  // session_search.cpp: the search for a leader
  void await_leader(Operation& op, TimePoint now);
  void settle_search(std::uint32_t shard, TimePoint now);
  void start_search(LeaderSearch::Search& search, std::uint32_t shard, TimePoint now);
  Operation& add_probe(const LeaderSearch::Search& search, std::uint32_t shard, TimePoint now);
  void end_search(const LeaderSearch::Search& search, TimePoint now);

  struct TokenWaiters {
    std::set<OpId> operations;
    TimerId timer;  // while somebody waits
  };

  struct Closing {
    bool begun = false;
    TimePoint grace_ends{};
    TimerId timer;
  };

  Environment env_;
  TokenCache tokens_;
  TokenWaiters token_waiters_;
  Topology topology_;
  Streams streams_;
  ObserverFeed observer_;
  Operations operations_;
  Calls calls_;
  Router router_;
  WritePipeline writes_;
  Confirmer confirmer_;
  LeaderSearch search_;
  Readiness readiness_;
  RetryBudget budget_;
  Closing closing_;
};

}  // namespace norikv::core
