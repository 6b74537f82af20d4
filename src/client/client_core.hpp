#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/admin.hpp>
#include <norikv/client.hpp>
#include <norikv/vectors.hpp>

#include "batch/combiner.hpp"
#include "client/bulk_calls.hpp"
#include "client/draft.hpp"
#include "client/events.hpp"
#include "client/observer_link.hpp"
#include "client/scope_state.hpp"
#include "client/shared_view.hpp"
#include "client/shutdown.hpp"
#include "client/stream_mover.hpp"
#include "client/tls_files.hpp"
#include "core/admission.hpp"
#include "core/reservations.hpp"
#include "core/session.hpp"
#include "core/transport.hpp"
#include "loop/catch_up.hpp"
#include "loop/event_loop.hpp"
#include "util/fork.hpp"

namespace norikv::detail {

[[nodiscard]] inline TimePoint now() noexcept { return std::chrono::steady_clock::now(); }

/// Connects the session to the loop, the transport and the user: gives it the loop's time and the transport's replies,
/// carries out its actions, and delivers callbacks and events, a bounded number per turn. Owned by `Client` and, until
/// the close callback, by itself; `Operation` and `Subscription` hold it weakly. Methods with [any thread] may be
/// called from any thread; all others run on the loop's thread.
class ClientCore final : public std::enable_shared_from_this<ClientCore>,
                         private loop::TurnHandler,
                         private core::TransportSink {
 public:
  /// Whether the client's own thread runs the loop: then the loop stays alive until the client closes.
  enum class LoopKind : std::uint8_t { borrowed, owned };
  static Result<std::shared_ptr<ClientCore>> create(uv_loop_s* loop, LoopKind kind, ClientOptions options);

  // [any thread] These methods take ownership of the callback and run it exactly once. Operation id 0 means rejected.
  [[nodiscard]] client::Drafts drafts() const { return {options_, now()}; }
  template <class Callback>
  std::uint64_t submit(client::Draft&& draft, Callback callback) {
    ScopeMember* const member = tie_to(draft.scope, callback);
    return start(draft, member, std::move(callback));
  }
  std::uint64_t update(std::string_view key, const UpdateOptions& options, UpdateFunction function,
                       UpdateCallback callback);
  /// Returns the operation id of the first key; 0 if there are no keys.
  std::uint64_t get_many(const Keys& keys, GetOptions options, GetManyCallback callback);
  std::uint64_t put_many(EntrySource source, BulkOptions options, BulkCallback callback);
  std::uint64_t remove_many(KeySource source, BulkOptions options, BulkCallback callback);
  void cancel(std::uint64_t id);
  /// Cancels in the given order, which must be newest first, so that none is sent when an older one leaves its queue.
  void cancel(std::vector<Tied> tied);
  void wait_ready(ReadyOptions options, ReadyCallback callback);
  void when_room(std::size_t operations, ReadyCallback callback);
  void drain(Task callback);
  void post(Task task);
  Result<void> set_nodes(std::vector<std::string> nodes);
  void close(Duration grace, Task callback);
  void set_ref(bool keep_alive);
  Result<void> set_tls(const TlsOptions& options);

  template <class Event>
  std::shared_ptr<Slot> subscribe(UniqueFunction<void(const Event&)> on_event, UniqueFunction<void()> on_end);
  void unsubscribe(std::shared_ptr<Slot> slot);

  [[nodiscard]] std::shared_ptr<const ClusterView> cluster() const { return view_.cluster(); }
  [[nodiscard]] bool has_room() const noexcept { return admission_.has_room(); }
  [[nodiscard]] Stats stats() const { return view_.stats(); }
  [[nodiscard]] bool on_loop_thread() const noexcept { return !forked() && loop_->on_loop_thread(); }
  [[nodiscard]] bool owns(const uv_handle_s* handle) const noexcept { return loop_->owns(handle); }
  /// Whether this is a child of the process that made the client.
  [[nodiscard]] bool forked() const noexcept { return process_.forked(); }

 private:
  friend class BulkCalls;
  ClientCore(ClientOptions options, LoopKind kind);

  // loop::TurnHandler and core::TransportSink
  void on_turn() noexcept override;
  void on_reply(core::Reply reply) noexcept override;
  void on_view(core::WatchId id, wire::LeaderView view) noexcept override;
  void on_stream_end(core::StreamEnd end) noexcept override;

  // client_core_operations.cpp: from the user's call to the session
  /// Where an input runs: on the loop's thread, or, after the client has closed, inside the user's call.
  enum class Context : std::uint8_t { on_loop, after_close };
  /// Runs `input(Context)` immediately if this is the loop's thread and no posted task is waiting; otherwise posts it.
  template <class Input>
  void enter(Input input);
  /// The same, but always in a later turn.
  template <class Input>
  void enter_later(Input input);
  std::uint64_t start(client::Draft& draft, ScopeMember* member, core::Callback&& callback);
  /// Reserves capacity and encodes the request; after an error nothing is reserved.
  tl::expected<void, core::Admission::Full> admit(client::Draft& draft);
  /// Rejects a request. The error is built lazily on the loop's thread, because a producer may be rejected a million
  /// times before the next turn.
  template <class MakeError>
  void refuse(core::Request& request, MakeError error, core::Callback callback);
  /// Wraps the callback so that a scope can discard it. Returns its entry in the scope; null without a scope.
  template <class Callback>
  static ScopeMember* tie_to(ScopeRef& scope, Callback& callback);
  /// Adds an operation to its scope. False if that has ended: then the operation must not start. [loop thread]
  [[nodiscard]] bool join(ScopeMember* member, Tied tied);
  /// Ends an operation whose scope ended before the operation reached the session. [loop thread]
  void reject_for_ended_scope(const core::Request& request, core::Callback callback);
  /// Gives an admitted operation to the combiner or the session. [loop thread]
  void pass_on(core::Request&& request, core::Callback&& callback);
  void cancel_single(core::OpId id);
  [[nodiscard]] static Error full(core::Admission::Full what);
  [[nodiscard]] std::shared_ptr<const TraceContext> trace() const noexcept;

  // client_core_bulk.cpp
  std::uint64_t write_many(std::unique_ptr<BulkCall> call, BulkOptions options, BulkCallback callback);

  // client_core.cpp: turns, deliveries and closing
  void after_input();
  void advance_to(TimePoint time);
  [[nodiscard]] std::optional<TimePoint> next_timeout() const;
  void execute_actions();
  void deliver_some();
  void start_observer();
  void deliver_first();
  void deliver(core::Completion& completion);
  void deliver(core::ReadyResult& ready);
  void deliver(core::Deferred& deferred);
  void deliver(core::Decide& decide);
  [[nodiscard]] Result<Change> run_update(core::Decide& decide) const;
  void deliver(TopologyEvent& event) { events_.publish(std::move(event)); }
  void deliver(ConnectionEvent& event) { events_.publish(event); }
  void deliver(MemberEvent& event) { events_.publish(event); }
  void deliver(WarningEvent& event) { events_.publish(event); }
  void deliver(core::Observation& observation) { observer_.notify(observation); }
  void deliver(core::AskToken& request);
  void on_token(core::AskId id, tl::expected<Token, std::string> answer);
  /// Replaces the watcher of the TLS files; null = none.
  void watch_tls(std::unique_ptr<client::TlsWatcher> watcher);
  void run_user_code(const std::function<void()>& run);
  void set_loop_state();
  void begin_close(Duration grace);
  void continue_close();
  void finish_close();

  // client_core_room.cpp
  [[nodiscard]] LoadEvent load(EventKind kind) const;
  void report_load();
  void filled_up();
  void made_room();
  /// [any thread] An operation was admitted.
  void used_room();
  [[nodiscard]] ReadyCallback with_reservation(core::Reservations::Caller caller, std::size_t operations,
                                               ReadyCallback callback);

  /// For how long the client keeps its loop alive.
  enum class Hold : std::uint8_t { while_busy, until_unref, always };

  const ClientOptions options_;
  const util::ProcessMark process_{};
  core::Session session_;  // loop thread only, except for its counters and leader table

  // any thread
  core::Admission admission_;
  std::atomic<std::uint64_t> next_operation_{1};
  SharedView view_;

  // the loop's thread
  std::unique_ptr<loop::EventLoop> loop_;  // kept until the last owner is gone
  std::unique_ptr<core::Transport> transport_;
  std::optional<client::StreamMover> streams_;  // as long as `transport_`
  std::shared_ptr<client::TlsWatcher> tls_watcher_;
  std::optional<core::TlsMaterial> renewed_tls_;  // while connections with older files may be open
  batch::Combiner combiner_{session_};
  BulkCalls bulk_{*this};
  Events events_;
  ObserverLink observer_;
  Shutdown shutdown_;
  loop::CatchUp catch_up_;
  core::Reservations reservations_;
  std::optional<core::Reservations::Caller> woken_;  // whose callback of `when_room` is running
  bool waking_ = false;                              // a delivery will wake the first waiter
  Hold hold_;
  bool started_ = false;
  bool in_turn_ = false;
};

template <class Callback>
ScopeMember* ClientCore::tie_to(ScopeRef& scope, Callback& callback) {
  if (scope.state_ == nullptr) return nullptr;
  auto [tied, member] = tie(std::move(scope.state_), std::move(callback));
  callback = std::move(tied);
  return member;
}

template <class Input>
void ClientCore::enter(Input input) {
  if (!loop_->may_start_directly() || shutdown_.stage == Shutdown::Stage::closed) return enter_later(std::move(input));
  input(Context::on_loop);
  after_input();
}

template <class Input>
void ClientCore::enter_later(Input input) {
  auto owned = std::make_unique<Input>(std::move(input));
  Input& kept = *owned;
  Task task = [owned = std::move(owned)] { (*owned)(Context::on_loop); };
  if (!loop_->post(task)) kept(Context::after_close);
}

}  // namespace norikv::detail
