#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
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
#include <norikv/detail/client_access.hpp>
#include <norikv/options.hpp>

#include "core/cluster/lockouts.hpp"
#include "core/cluster/outages.hpp"
#include "core/cluster/readiness.hpp"
#include "core/cluster/streams.hpp"
#include "core/cluster/topology.hpp"
#include "core/confirm/confirmer.hpp"
#include "core/confirm/measured_offsets.hpp"
#include "core/environment.hpp"
#include "core/estimates/capacity.hpp"
#include "core/estimates/stall_clock.hpp"
#include "core/openings/opening_locks.hpp"
#include "core/openings/opening_wait.hpp"
#include "core/operations/observer_feed.hpp"
#include "core/operations/operations.hpp"
#include "core/operations/retry_budget.hpp"
#include "core/own_requests.hpp"
#include "core/routing/calls.hpp"
#include "core/routing/leader_search.hpp"
#include "core/routing/router.hpp"
#include "core/sleeps.hpp"
#include "core/token_cache.hpp"
#include "core/writes/write_pipeline.hpp"

namespace norikv::core {

/// What a session knows about the loop that runs it.
struct LoopFacts {
  bool has_own_thread = false;
  WritePipeline::ExcludedTime time_in_repeated_turns{};
};

/// The client's state machine: no clock, no thread, no socket. An input changes state and appends to two lists, actions
/// and deliveries, which the driver (`ClientCore`, or a test) executes after the input has returned. [one thread]
///
/// An operation passes through `submit`, then `advance` after each wait, then `finish`. The parts (the members below)
/// hold the waiting operations and report which can continue; they never call the session.
class Session {
 public:
  Session(const ClientOptions& options, std::uint64_t seed, LoopFacts loop = {});

  // Inputs. `now` is the only source of time, and must never decrease.
  void start(TimePoint now);
  void submit(Request&& request, Callback&& callback, TimePoint now);
  void cancel(OpId id, TimePoint now);
  /// See `RetryPolicy::end_at_outage`.
  void end_at_outage(OpId id);
  /// Returns an id for `cancel_wait`.
  std::uint64_t wait_ready(Need need, TimePoint deadline, ReadyCallback callback, TimePoint now);
  void cancel_wait(std::uint64_t id) { readiness_.cancel(id); }
  /// `cancel` ends it early.
  void sleep(OpId id, TimePoint until, ReadyCallback callback);
  /// Replaces the configured nodes. Requires at least one address, all well-formed.
  void set_nodes(const std::vector<std::string>& addresses, TimePoint now);
  /// See `ShardKnowledge::start_counting`.
  void count_shards() { topology_.shard_knowledge().start_counting(); }
  /// The program will wait for the close, so the client may also open shards that no operation has asked for.
  void expect_program_to_stay() { locks_.expect_program_to_stay(); }
  /// The TLS settings have changed, which may end the outages.
  void on_new_tls_settings(TimePoint now) { outages_.on_new_tls_settings(now); }
  /// Moves the topology streams to new connections, after the TLS settings have changed.
  void reopen_streams(TimePoint now);
  /// Delivers `callback` after the results of all operations submitted so far.
  void drain(Task callback) { operations_.drain(std::move(callback)); }
  /// Until it is released, `drain`, `busy` and `closed` treat a hold like a pending operation.
  [[nodiscard]] Operations::Hold hold() { return operations_.hold(); }
  void release(Operations::Hold hold);
  /// Delivers the error of an operation that was rejected before `submit`.
  void refuse(Callback callback, Error error, OperationKind kind, TimePoint now);
  /// Delivers the result of an operation or a wait that has ended outside the session.
  void deliver(Completion completion) { env_.out.deliveries.emplace_back(std::move(completion)); }
  void deliver(ReadyResult result) { env_.out.deliveries.emplace_back(std::move(result)); }
  /// Delivers `task` after all pending deliveries.
  void defer(Task task) { env_.out.deliveries.emplace_back(Deferred{std::move(task)}); }
  /// The reply to a `Decide`: the update function's result, or why it is invalid.
  void on_decided(Decide decided, Result<Change> change, std::string_view idempotency_key, TimePoint now);
  void on_reply(Reply&& reply, TimePoint now);
  void on_view(WatchId id, wire::LeaderView view, TimePoint now);
  void on_stream_end(StreamEnd end, TimePoint now);
  void on_outage(const std::string& address, Outage outage, TimePoint now);
  void on_outage_end(const std::string& address, TimePoint now);
  /// The token source's reply to an `AskToken`.
  void on_token(AskId id, tl::expected<Token, std::string> answer, TimePoint now);
  /// Fires all timers that are due.
  void advance_to(TimePoint now);
  /// Takes the place of `advance_to` in a turn in which the timers must wait.
  void on_turn_without_timers(TimePoint now) { outages_.on_turn(now); }
  /// Rejects new operations, and fails pending ones after `grace`. A second call can only shorten the close.
  void close(Duration grace, TimePoint now);

  // Flow control (session_stalls.cpp). Unless the driver starts the stall clock, it never stops.
  [[nodiscard]] Capacity& capacity() { return capacity_; }
  [[nodiscard]] const StallClock& stall_clock() const { return stalls_; }
  void start_stall_clock(TimePoint now) { stalls_.start(now); }
  using TrafficSource = std::function<LinkTraffic(const std::string& address)>;
  /// Call it at `StallClock::next_check`.
  void check_stalls(const TrafficSource& traffic_of, TimePoint now);
  /// Moves a deadline that runs on the stall clock. True if the request has such a deadline, and time is left.
  bool postpone_deadline(Request& request, TimePoint now) const;
  /// The answer to `TransportSink::postpone_timeout`.
  [[nodiscard]] std::optional<TimePoint> postpone_timeout(CallId id, TimePoint now);

  /// Gives a request that waits outside the session its shard under the current number of shards.
  void locate(Request& request, TimePoint now) const;
  [[nodiscard]] std::uint32_t total_shards() const { return total_shards_; }

  // `fail_fast`, for the work that waits outside the session (session_outages.cpp).
  /// Operations that have started at this time or earlier fail fast. There is none unless the option is set and every
  /// node has an outage. It is `TimePoint::max()` unless an outage is in doubt.
  [[nodiscard]] std::optional<TimePoint> fail_fast_cutoff(TimePoint now) const {
    if (!is_fail_fast_active()) return std::nullopt;
    return awaits_connection(now) ? outages_.waited_enough_since() : TimePoint::max();
  }
  /// Whether operations wait for an outage in doubt, each for as long as its own start allows.
  [[nodiscard]] bool awaits_connection(TimePoint now) const {
    return is_fail_fast_active() && outages_.is_any_in_doubt(now);
  }
  /// Whether `submit` would end the request at once for that reason.
  [[nodiscard]] bool fails_fast(const Request& request, TimePoint now) const;
  /// Requires a `fail_fast_cutoff`.
  [[nodiscard]] Error outage_error() const;
  [[nodiscard]] bool has_only_outages() const { return outages_.size() == cluster_state().node_count(); }

  // Outputs.
  /// The result is valid until the next call.
  [[nodiscard]] std::span<Action> take_actions() { return env_.out.take_actions(); }
  [[nodiscard]] std::pmr::deque<Delivery>& deliveries() { return env_.out.deliveries; }
  [[nodiscard]] std::optional<TimePoint> next_deadline() const { return env_.timers.next_deadline(); }

  /// The ticket of an operation that waits for its update function; null if the operation has ended.
  [[nodiscard]] Ticket* undecided(OpId id);
  /// The error that the operation would have if it ended now; none if it has ended.
  [[nodiscard]] std::optional<Error> error_so_far(OpId id, ErrorCode code, std::string_view why, TimePoint now);
  /// The facts of that error.
  [[nodiscard]] std::optional<ErrorFacts> facts_so_far(OpId id, ErrorCode code, std::string_view why, TimePoint now);
  /// Why a pending read does not succeed, in words that blame no timeout. None if it has ended, or if none of its
  /// attempts has failed and some node is not down.
  [[nodiscard]] std::optional<Error> present_failure(OpId id, TimePoint now);
  /// For `name_slow_loop`, if a write of this lane fails. That advises a thread for the client, so a client that has
  /// one reports no lateness. Its timers can still be late, for example while it refuses a burst of operations.
  [[nodiscard]] std::optional<Duration> timer_lateness(std::uint32_t lane, TimePoint now) const {
    if (has_own_thread_) return std::nullopt;
    return writes_.timer_lateness(lane, now);
  }
  /// Whether this write would be unlikely to end before its deadline, if it were sent now.
  [[nodiscard]] bool is_too_late(const Request& write, TimePoint now) const {
    return writes_.is_too_late(write.place().lane, write.deadline - now);
  }
  /// The shard's operation that was submitted first; none if it has none.
  [[nodiscard]] std::optional<OpId> oldest_operation(std::uint32_t shard);
  [[nodiscard]] bool has_operations() const { return operations_.size() > 0; }
  /// Whether the client takes the lock before it opens a shard.
  [[nodiscard]] bool locks_openings() const { return locks_.protect_openings(); }
  /// Whether it would like to, but can't.
  [[nodiscard]] bool lacks_lock() const;
  /// Whether a request may be opening a shard on a node that is alive. The program should not end then.
  [[nodiscard]] bool awaits_openings() const { return opening_wait_.is_waiting(); }
  /// Those requests.
  [[nodiscard]] std::vector<detail::AwaitedOpening> awaited_openings() const;
  /// Whether any callback is outstanding, it `awaits_openings`, or one of the client's own keys has to be restored.
  [[nodiscard]] bool busy() const;
  /// Whether an operation or a bulk call is pending.
  [[nodiscard]] bool has_work_of_user() const { return !operations_.has_only_background_reads(); }
  /// Whether this token request is still needed.
  [[nodiscard]] bool awaits(AskId id) const { return tokens_.asking(id) && !(closing_.begun && operations_.idle()); }
  [[nodiscard]] std::string last_token() const { return tokens_.last(); }
  [[nodiscard]] bool is_closing() const { return closing_.begun; }
  /// Whether `close` was called and nothing is left to do, so that the transport can be closed.
  [[nodiscard]] bool closed() const { return has_ended_operations() && !has_own_work(); }

  /// Table sizes, for leak checks. Without topology streams all are 0 once every request has completed.
  struct Held {
    std::size_t operations = 0, calls = 0, searches = 0, timers = 0, remembered_writes = 0, queued = 0, keys = 0;
  };
  [[nodiscard]] Held held() const;

  [[nodiscard]] const std::shared_ptr<const ClusterView>& cluster() const {
    return topology_.cluster().published_view();
  }
  [[nodiscard]] const ClusterState& cluster_state() const { return topology_.cluster(); }
  [[nodiscard]] const ShardKnowledge& shard_knowledge() const { return topology_.cluster().shard_knowledge(); }
  [[nodiscard]] const LeaderTable& leader_table() const { return topology_.cluster().leader_table(); }
  [[nodiscard]] WriteBacklog::Depth write_depth() const { return writes_.depth(env_.options.timeout); }
  [[nodiscard]] const Counters& counters() const { return env_.counters; }
  [[nodiscard]] NodeCounterList node_counters() const;
  /// The state of each topology stream, for a new subscriber.
  [[nodiscard]] std::vector<ConnectionEvent> connection_states() const { return streams_.states(); }

 private:
  // session.cpp: an operation from its start to its end
  void set_deadline_timer(Operation& op);
  void run(TimePoint now);
  void advance(Operation& op, TimePoint now, std::optional<std::size_t> admitted_at = {});
  void send(Operation& op, std::size_t node, TimePoint now, std::optional<std::size_t> admitted_at = {});
  void launch(Operation& op, std::size_t node, AttemptReason reason, TimePoint now);
  void apply_decision(Operation& op, const CallRecord& call, const Decision& decision, TimePoint now);
  void pause(Operation& op, TimePoint until, Waits waits);
  void finish(OpId id, Outcome&& outcome, TimePoint now);

  // session_ending.cpp: ending an operation wherever it waits
  void fail(OpId id, ErrorCode code, std::string_view why, TimePoint now);
  void fail(const Operation& op, Ending ending, const Verdict& verdict, TimePoint now);
  void interrupt(Operation& op, Ending ending, const Verdict& verdict, TimePoint now);
  void finish_with_error(const Operation& op, const ErrorFacts& facts, TimePoint now);
  [[nodiscard]] ErrorFacts facts_of(const Operation& op, Ending ending, const Verdict& verdict, Duration noticed_late,
                                    TimePoint now) const;
  void on_deadline(OpId id, TimePoint now);
  void stop_waiting(Operation& op);
  void stop_searching(Operation& op);
  void leave_all_queues(Operation& op);
  void leave_slot_queue(Operation& op);
  void abandon_calls(Operation& op, ErrorCode why, TimePoint now);
  [[nodiscard]] std::optional<TimePoint> answer_due(const CallRecord& write, const Place& place, TimePoint now) const;

  // session_control.cpp: start, timers and close
  void on_timer(const TimerToken& token, TimePoint now);
  [[nodiscard]] bool is_grace_needless() const {
    return closing_.begun && !closing_.has_grace_ended && !has_work_of_user() && !locks_.is_finishing();
  }
  [[nodiscard]] bool has_ended_operations() const {
    return closing_.has_ended_streams && operations_.idle() && readiness_.empty();
  }
  void schedule_end_of_grace(TimePoint at);
  void end_grace(TimePoint now);
  [[nodiscard]] bool try_continue_close(TimePoint now);

  // session_requests.cpp: what happens beside a request that is slow
  void schedule_second(Operation& op, TimePoint now);
  void send_second(Operation& op, TimePoint now);
  [[nodiscard]] bool try_leave_running(CallId id, const Request& request, TimePoint now);
  void on_slow_read(CallId id, TimePoint now);
  [[nodiscard]] bool try_postpone_second_attempt(Operation& op, std::size_t node, TimePoint now);
  [[nodiscard]] bool allows_second_attempt(const Operation& op, std::size_t node, TimePoint now);
  void await_slow_read(Operation& op, CallId id, TimePoint now);
  void on_overtaken_read(Operation& op, const CallRecord& answered, TimePoint now);
  [[nodiscard]] bool try_await_late_read(Operation& op);
  void drop_late_read(Operation& op, TimePoint now);
  [[nodiscard]] bool takes_late_reply(Operation& op, const CallRecord& call, const Reply& reply, TimePoint now);
  void end_without_answer(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now);

  // session_tokens.cpp: operations that wait for a token
  [[nodiscard]] bool may_send(const Operation& op, TimePoint now);
  void await_token(Operation& op);
  void poll_token_cache(TimePoint now);
  void resume_token_waiters(TimePoint now);
  void fail_token_waiters(TimePoint now);

  // session_replies.cpp: replies and retries
  void handle_reply(Operation& op, const CallRecord& call, Reply& reply, TimePoint now);
  void handle_abandoned_reply(const CallRecord& call, Reply& reply, TimePoint now);
  Verdict learn_from_abandoned_reply(const CallRecord& call, const Reply& reply, TimePoint now);
  void on_success(Operation& op, const CallRecord& call, Success&& success, TimePoint now);
  void on_failure(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now);
  void draw_on_budget(Operation& op, Decision& decision, TimePoint now);
  void report_failed_attempt(Operation& op, const CallRecord& call, ErrorCode code, TimePoint now);
  void end_attempt(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now);
  [[nodiscard]] Decision decide_retry(Operation& op, const CallRecord& call, const Verdict& verdict,
                                      std::optional<std::size_t> hint, TimePoint now);
  void record_attempt(Operation& op, const CallRecord& call, const Verdict& verdict, TimePoint now);
  void learn_from_failure(const Operation& op, const CallRecord& call, const Verdict& verdict,
                          std::optional<std::size_t> hint, bool is_final, TimePoint now);
  void learn_about_node(const CallRecord& call, const Verdict& verdict, TimePoint now);
  void retry_at(Operation& op, TimePoint wanted, TimePoint now);
  void on_node_answer(std::size_t node, TimePoint now);
  void on_request_timeout(const CallRecord& call, TimePoint now);

  // openings/session_openings.cpp: requests that may be opening a shard
  void await_opening(Operation& op, std::size_t node, TimePoint now);
  void end_opening(const Reply& reply, const CallRecord& call, TimePoint now);
  void resume_opening_waiters(std::uint32_t shard, std::set<OpId> others = {});
  void resume_opening_waiter(OpId id);
  void review_openings(TimePoint now);
  void on_opening_timer(CallId id, TimePoint now);
  [[nodiscard]] std::optional<TimePoint> last_view_for(CallId opening) const;
  void update_opening_wait(TimePoint now);
  [[nodiscard]] bool has_only_recent_openings(std::size_t node, const Request& request) const;
  [[nodiscard]] std::optional<std::size_t> opening_node(const Operation& op, TimePoint now) const;

  // openings/session_lock.cpp: the lock that keeps other clients from opening shards at the same time
  void read_lock_instead(Call& call, CallRecord& record);
  void continue_after_lock_read(Operation& op, const CallRecord& call, TimePoint now);
  void execute(const LockStep& step, TimePoint now);
  void learn_from_lock(std::size_t node, TimePoint now);
  void end_polls_that_need_lock(std::size_t node, TimePoint now);
  void keep_waiting_for_lock(const Operation& op, TimePoint now);

  // session_own_requests.cpp: requests for the client's own keys
  [[nodiscard]] bool run_own_requests(TimePoint now);
  void on_own_reply(Operation* op, const CallRecord& call, Reply& reply, TimePoint now);
  void on_lock_reply(Operation* op, const CallRecord& call, Reply& reply, TimePoint now);
  [[nodiscard]] bool has_own_work() const;
  void finish_own_work(TimePoint now);

  // session_stalls.cpp: the shards whose stall clock stops
  [[nodiscard]] bool waits_behind_others(const Operation& op, const std::set<std::size_t>& working,
                                         TimePoint now) const;

  // session_shards.cpp: a shard count that is unknown, or changes
  [[nodiscard]] bool has_uncertain_shard(const Operation& op) const;
  void search_shard_count(TimePoint now);
  [[nodiscard]] OpId add_background_read(std::uint64_t key, std::string payload, TimePoint now);
  void follow_shard_count(TimePoint now);
  void move_operations(TimePoint now);
  void move_to_new_shard(Operation& op, TimePoint now);
  void leave_former_lane(Operation& op, const Place& former, TimePoint now);
  void resume_requeued(Operation& op);

  // session_writes.cpp: the lanes of writes, and the steps that their `WriteFsm` returns
  void enter_lane(Operation& op, TimePoint now);
  void start_writes(std::uint32_t lane, TimePoint now);
  void leave_place(const Place& place, bool outcome_unknown, TimePoint now);
  [[nodiscard]] bool prepare_write(Operation& op, WriteFsm::Waited waited, TimePoint now);
  [[nodiscard]] bool try_yield_interval(Operation& op, WriteFsm::Waited waited, TimePoint now);
  void on_write_answer(Operation& op, const CallRecord& call, Success&& answer, TimePoint now);
  void execute(Operation& op, WriteStep&& next, TimePoint now);
  [[nodiscard]] WriteContext write_context(TimePoint now) {
    return {env_, topology_.cluster(), writes_, confirmer_, now, closing_.grace_ends};
  }

  // session_rechecks.cpp: the reads beside a conditional write, and its correction
  void schedule_rechecks(Operation& write, TimePoint now);
  void start_recheck(Operation& write, TimePoint now);
  void on_recheck_end(const Operation& read, const Outcome& outcome, TimePoint now);
  void set_recheck_timer(Operation& write, TimerKind kind, TimePoint at);
  void start_correction(Operation& write, TimePoint now);
  void repeat_correction(Operation& write, TimePoint now);
  void go_on_beside_write(Operation& write, WriteStep next, TimePoint now);
  void on_corrected_reply(const CallRecord& call, const Reply& reply, bool is_unknown, TimePoint now);
  void abandon_correction(const Operation& write, CallId last_write, TimePoint now);
  void end_rechecks(Operation& write, TimePoint now);

  // session_cluster.cpp: topology streams and changes of the cluster
  void add_stream(std::size_t node, TimePoint now);
  void open_stream(const Streams::Due& due, TimePoint now);
  void on_stream_timer(std::size_t node, TimePoint now);
  void on_silence_timer(std::size_t node, TimePoint now);
  void on_no_views(std::size_t node);
  void on_possible_restart(std::size_t node, TimePoint now);
  void after_view(TimePoint now);
  void on_cluster_change(const ClusterChanges& changes, TimePoint now);
  void forget_nodes(TimePoint now);
  void update_readiness(TimePoint now);
  void on_ready_deadline(std::uint64_t id);

  // session_search.cpp: the search for a leader
  void await_leader(Operation& op, TimePoint now);
  void update_search(std::uint32_t shard, TimePoint now);
  void start_search(LeaderSearch::Search& search, std::uint32_t shard, TimePoint now);
  Operation& add_probe(const LeaderSearch::Search& search, std::uint32_t shard, TimePoint now);
  Operation& add_own_read(Request&& request, TimePoint now);
  void end_search(const LeaderSearch::Search& search, TimePoint now);

  // session_outages.cpp
  [[nodiscard]] bool is_fail_fast_active() const { return env_.options.fail_fast && has_only_outages(); }
  bool try_fail_fast(Operation& op, TimePoint now);
  [[nodiscard]] bool try_await_connection(Operation& op);
  void resume_connection_waiters();
  void fail_unsent_operations(TimePoint now);

  // session_invariants.cpp
  void assert_progress(TimePoint now);
  [[nodiscard]] bool will_continue(const Operation& op);

  struct Closing {
    bool begun = false;
    bool has_grace_ended = false;
    TimePoint grace_ends = TimePoint::max();
    TimerId timer;
    bool has_ended_streams = false;
    bool has_ended_own_work = false;  // it is done, or has run out of time
    TimerId own_work_timer;
  };

  Environment env_;
  const bool has_own_thread_;
  TokenCache tokens_;
  std::set<OpId> token_waiters_;
  TimerId token_timer_;  // set while an operation or a stream waits for a token
  Topology topology_;
  Streams streams_;
  Lockouts lockouts_{env_, topology_.cluster()};
  Outages outages_{env_};
  ObserverFeed observer_;
  Operations operations_;
  Calls calls_;
  Openings openings_;
  OpeningWait opening_wait_{env_};
  OpeningLocks locks_;
  Router router_;
  Capacity capacity_;
  StallClock stalls_;
  WritePipeline writes_;
  OwnRequests own_requests_{env_, topology_.cluster(), tokens_, calls_, openings_, writes_};
  MeasuredOffsets offsets_;
  Confirmer confirmer_;
  LeaderSearch search_;
  Readiness readiness_;
  Sleeps sleeps_{env_};
  RetryBudget budget_;
  Closing closing_;
  std::vector<OpId> reads_for_lock_;                        // see `keep_waiting_for_lock`; some may have ended
  std::uint64_t own_reads_ = 0;                             // so far
  OpId search_read_{};                                      // the latest read of the search for the number of shards
  std::uint32_t total_shards_ = shard_knowledge().total();  // under which the operations have their shards
  std::uint64_t shard_revision_ = 0;                        // of the `ShardKnowledge`, when it was last followed
};

}  // namespace norikv::core
