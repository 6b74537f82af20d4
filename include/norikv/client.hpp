#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/bulk.hpp>
#include <norikv/cluster.hpp>
#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/keys.hpp>
#include <norikv/observable.hpp>
#include <norikv/options.hpp>
#include <norikv/scope.hpp>
#include <norikv/stats.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>
#include <norikv/update.hpp>
#include <norikv/url.hpp>

struct uv_loop_s;
struct uv_handle_s;

namespace norikv {

class Admin;
class Client;
class Vectors;
struct KeyEvent;
struct KeySetEvent;
struct WatchOptions;
namespace detail {
struct ClientAccess;
}  // namespace detail

using PutCallback = UniqueFunction<void(Result<Written>)>;
using GetCallback = UniqueFunction<void(Result<std::optional<Entry>>)>;
using GetManyCallback = UniqueFunction<void(std::vector<Result<std::optional<Entry>>>)>;
using RemoveCallback = UniqueFunction<void(Result<Removed>)>;
using ReadyCallback = UniqueFunction<void(Result<void>)>;
using ConnectCallback = UniqueFunction<void(Result<Client>)>;
using ShardCountCallback = UniqueFunction<void(Result<std::uint32_t>)>;
using Task = UniqueFunction<void()>;

/// Handle to a submitted operation. Cheap to copy, and safe to use after the operation has completed.
class Operation {
 public:
  Operation() noexcept = default;
  /// Fails the operation with `cancelled` unless it has already completed. [any thread] The callback runs later, on the
  /// loop's thread. A write that was already sent may still be applied: its error has `maybe_applied` set. The next
  /// write of its key waits for the server's answer to it or, once that is overdue, for `WriteOptions::lane_settle`.
  NORIKV_EXPORT void cancel() const noexcept;
  /// An id that is unique within the client; 0 if the operation was rejected on submission. For `get_many`, the id of
  /// the first key; the other keys have consecutive ids.
  [[nodiscard]] std::uint64_t id() const noexcept { return id_; }

 private:
  friend class Admin;
  friend class Client;
  friend class Vectors;
  Operation(std::weak_ptr<detail::ClientCore> core, std::uint64_t id) noexcept : core_(std::move(core)), id_(id) {}
  std::weak_ptr<detail::ClientCore> core_;
  std::uint64_t id_ = 0;
};

/// A client of one NoriKV cluster, on one libuv loop. In these headers a "turn" is one batch of the client's work, and
/// a loop iteration can have several. Tags such as [any thread] state where a function may be called.
///
/// Threads: every method may be called from any thread unless documented otherwise. All callbacks run on the loop's
/// thread, never inside a method of this class; each is called exactly once and destroyed on the loop's thread. A
/// client that has closed releases its loop just before it notifies its subscribers (`on_end`): a call after that
/// reports `closed` before it returns. A callback or hook that throws terminates the process.
///
/// Order: operations submitted by one thread, or by threads that synchronise with each other, start in submission
/// order. Only writes to the same shard also take effect in that order (with more than one write in flight per shard,
/// only writes to the same key). A get does not wait for an earlier write.
///
/// Lifetime: create the client after `fork`; on a client inherited by a child every operation fails with `closed`. If
/// the parent has ever had a gRPC client, the child can only use `TransportKind::h2`. A moved-from client behaves like
/// a closed one, except that `set_nodes` fails with `closed` instead of doing nothing.
class Client {
 public:
  /// Creates a client on the application's loop, which must not be running on another thread during this call. The
  /// thread that runs the first turn becomes the loop's thread. If the loop later moves to another thread, the old
  /// thread must not call the client until a task posted (`post`) by the new thread has run. The client keeps the loop
  /// alive until the first turn, while operations or openings are pending, and for most subscriptions: see `ref`.
  /// Errors: `invalid_argument`, naming the field and its value; `unavailable` if libuv can't create a handle, or gRPC
  /// lacks descriptors or threads.
  [[nodiscard]] static NORIKV_EXPORT Result<Client> create(uv_loop_s* loop, ClientOptions options);

  /// Creates a client with its own loop and thread. Errors: `invalid_argument`, naming the field and its value;
  /// `unavailable` if the loop, a handle or the thread can't be created.
  [[nodiscard]] static NORIKV_EXPORT Result<Client> create(ClientOptions options);

  /// `create` with the options of a URL: see `options_from_url` in norikv/url.hpp.
  [[nodiscard]] static NORIKV_EXPORT Result<Client> from_url(uv_loop_s* loop, UrlText url);
  [[nodiscard]] static NORIKV_EXPORT Result<Client> from_url(UrlText url);

  /// `find_total_shards`, then `create` with that number in the place of `ClientOptions::total_shards`.
  static NORIKV_EXPORT void connect(uv_loop_s* loop, ClientOptions options, const ConnectOptions& how,
                                    ConnectCallback callback);
  static NORIKV_EXPORT void connect(uv_loop_s* loop, ClientOptions options, ConnectCallback callback);

  /// Finds the server's number of shards: reads a few keys, and sees which shards the topology views list afterwards.
  /// That takes a few seconds, and can create shards (256 MiB of disk each with NoriKV 0.1.0): up to all of them if
  /// there are at most 32, and otherwise a few. Each address must lead to one node, not to a balancer over several. It
  /// can write the lock for opening shards, in which it records the number. Like `close`, it waits for the shards that
  /// it has begun to open, even beyond its timeout.
  ///
  /// [loop thread, or while the loop does not run] The search keeps the loop alive, with handles that the application
  /// must not close. The callback runs after they are released; inside this call only if `loop` is null. The log and
  /// the observer in `options` are not used.
  /// Errors: as `create` and `get`; `invalid_argument` without `ConnectionOptions::watch_topology`; `unavailable` if no
  /// node sends a view. Only a cluster that has no leaders and can't create shards can yield too low a number.
  static NORIKV_EXPORT void find_total_shards(uv_loop_s* loop, ClientOptions options, const ConnectOptions& how,
                                              ShardCountCallback callback);
  /// The same, but blocks: it runs a loop of its own, and the hooks in `options`, on the calling thread.
  [[nodiscard]] static NORIKV_EXPORT Result<std::uint32_t> find_total_shards(ClientOptions options,
                                                                             const ConnectOptions& how = {});

  NORIKV_EXPORT Client(Client&&) noexcept;
  NORIKV_EXPORT Client& operator=(Client&&) noexcept;
  /// Closes with no grace period, unless `close` was called: that close keeps its grace period. On a borrowed loop it
  /// returns at once; run the loop until `uv_run` returns 0, or pending callbacks never run. With an owned loop it
  /// waits for the close and joins the loop's thread, or detaches that thread when called on it. If no operation is
  /// pending, that close includes a turn with the lock (docs/reference.md#the-lock-for-opening-shards).
  NORIKV_EXPORT ~Client();

  /// Stores `value` under `key`. Both are copied before the call returns and may hold any bytes. The callback receives
  /// the version once the value has been read back (see `WriteOptions::confirm`). Errors: see ErrorCode;
  /// `Error::maybe_applied` says whether the write may have taken effect.
  /// A put or remove that another client's write has replaced within its commit is sent again, up to 8 times, because
  /// that write may be an update of the older value. It is not sent again if it or the writes behind it lack the time,
  /// if it has an idempotency key of your own, or if it was read back late and is not repeatable. It then fails with
  /// `aborted`, `Error::maybe_applied` and the cause `concurrent_write`.
  /// If the client may not read the key, the write fails with `permission_denied`, unless it is set not to confirm.
  NORIKV_EXPORT Operation put(std::string_view key, std::string_view value, PutOptions options, PutCallback callback);
  NORIKV_EXPORT Operation put(std::string_view key, std::string_view value, PutCallback callback);

  /// Reads `key`. A missing key succeeds with `std::nullopt`; an empty value is a normal entry.
  /// A read does not wait for earlier writes to the same key. To read your own write, call `get` from that write's
  /// callback.
  NORIKV_EXPORT Operation get(std::string_view key, GetOptions options, GetCallback callback);
  NORIKV_EXPORT Operation get(std::string_view key, GetCallback callback);

  /// Reads several keys and calls back once, with one result per key in the order of `keys`. Each key is an independent
  /// `get`: the reads are not atomic, and a duplicate key is read twice. The keys are paced and given up like the
  /// entries of `put_many`, within half of `LimitOptions::operations`. A timeout or deadline in `options` covers the
  /// whole call; without a timeout in `options`, the client's default timeout applies to each key, as
  /// `BulkOptions::timeout` does. An empty list gives an empty result. The returned handle cancels the reads still
  /// pending.
  NORIKV_EXPORT Operation get_many(const Keys& keys, GetOptions options, GetManyCallback callback);
  NORIKV_EXPORT Operation get_many(const Keys& keys, GetManyCallback callback);

  /// Removes `key`. Also succeeds for a missing key: the server does not report whether it existed.
  NORIKV_EXPORT Operation remove(std::string_view key, RemoveOptions options, RemoveCallback callback);
  NORIKV_EXPORT Operation remove(std::string_view key, RemoveCallback callback);

  /// Two texts in braces would be taken for the ends of one key. Use `get_many` or `remove_many`.
  void get(detail::TwoTexts, GetOptions, GetCallback) = delete;
  void get(detail::TwoTexts, GetCallback) = delete;
  void remove(detail::TwoTexts, RemoveOptions, RemoveCallback) = delete;
  void remove(detail::TwoTexts, RemoveCallback) = delete;

  /// Stores any number of entries, each like an independent `put`, and calls back once. They are pipelined at the
  /// rate that each shard completes them, within a quarter of `LimitOptions::operations`. Only a client with one write
  /// in flight per shard and `Confirm::never` sends them one at a time.
  ///
  /// Order: the entries of a key keep their order; of those that wait only the last is sent, and they share its
  /// outcome. Among the writes of other calls an entry takes its place when it starts: to write after it, wait for the
  /// callback.
  ///
  /// Failures: an invalid entry fails alone. If nothing has succeeded for about one timeout (`BulkOptions::timeout`
  /// says when that runs), the call stops; if that holds only for one shard, the shard's entries are skipped for one
  /// more timeout. Beyond `LimitOptions::operations` pending bulk calls, or `LimitOptions::bytes` in their containers
  /// (each counts as at most half of that), further calls stop with `overloaded`; `has_room` does not show this. So
  /// does a call that other operations keep out of the client for a whole timeout.
  ///
  /// For `cancel`, scopes, `drain` and `close` the call is one operation, also while it waits for its source. For
  /// `stats` and observers each started entry is one.
  NORIKV_EXPORT Operation put_many(EntrySource entries, BulkOptions options, BulkCallback callback);
  NORIKV_EXPORT Operation put_many(EntrySource entries, BulkCallback callback);

  /// Removes any number of keys; otherwise as `put_many`.
  NORIKV_EXPORT Operation remove_many(KeySource keys, BulkOptions options, BulkCallback callback);
  NORIKV_EXPORT Operation remove_many(KeySource keys, BulkCallback callback);

  /// Read-modify-write: reads `key`, calls `function` to decide whether to keep or replace the value, and writes on
  /// condition that the key is unchanged. On a conflict it starts over, while its timeout leaves time for another
  /// round. One timeout covers all rounds. This client's writes to one key are serialised. After an attempt with an
  /// unknown outcome the update fails with `maybe_applied`, to avoid applying `function` to its own result. Several
  /// clients may write one key, but NoriKV 0.1.0 does not compare and write atomically. What remains of that:
  /// - If a commit falls between the comparison and the write, the write would replace an entry that `function` has
  ///   not seen. The update then runs `function` on that entry, and corrects its write within the same commit. If that
  ///   is too late or fails, or `function` keeps the entry, the update fails with `precondition_failed`,
  ///   `maybe_applied` and the cause `concurrent_write`.
  /// - Two updates with identical bytes, as of a plain counter, can both succeed while one is lost. That happens if
  ///   their writes arrive within about 5 ms, or in the commit of a correction. Let each value name its writer.
  /// - After a pause of the server an update can be applied twice: the client takes a stored write for lost, and calls
  ///   `function` again. Where that matters, record an id of the change in the value, and keep a value that has it.
  /// Errors: as `put`; `precondition_failed` if no round succeeded; `invalid_argument` if `function` returns an invalid
  /// value or TTL; `not_supported` if it returns a TTL without `UpdateOptions::unenforced`.
  NORIKV_EXPORT Operation update(std::string_view key, UpdateOptions options, UpdateFunction function,
                                 UpdateCallback callback);
  NORIKV_EXPORT Operation update(std::string_view key, UpdateFunction function, UpdateCallback callback);

  /// The Vector service: see `norikv/vectors.hpp`. NoriKV 0.1.0 does not have it.
  [[nodiscard]] NORIKV_EXPORT Vectors vectors() const;
  /// The Admin service: see `norikv/admin.hpp`.
  [[nodiscard]] NORIKV_EXPORT Admin admin() const;

  /// Calls back once enough nodes (`ReadyOptions::need`) are up; in the next loop turn if they already are.
  /// Without topology streams (`ConnectionOptions::watch_topology`) only replies to operations count.
  /// If a reply overtakes a node's first topology message, the call waits up to 250 ms more for that message, so that
  /// the members are known. It never fails because of that wait.
  /// A node that refuses the token does not count: the timeout then ends with `unauthenticated`.
  /// Other errors: `invalid_argument` for an invalid timeout, `deadline_exceeded`, `closed`.
  NORIKV_EXPORT void wait_ready(ReadyOptions options, ReadyCallback callback);

  /// Changes of nodes and leaders. The first event of a subscription is one replay of the current state.
  [[nodiscard]] NORIKV_EXPORT Observable<TopologyEvent> topology() const;
  /// Leader changes only. The first event of a subscription is one replay of all known leaders. While
  /// `ClusterView::total_shards_in_doubt` is set, it can name shards that the server does not have.
  [[nodiscard]] NORIKV_EXPORT Observable<LeadershipEvent> leadership() const;
  /// Changes in the cluster's membership, as reported by the client's nodes. Subscribing opens no connection to the
  /// members. There are no events without `ConnectionOptions::watch_topology`. A subscriber can rely on the following:
  /// - A subscription starts with one replay event for each known member. A new client knows no members until a node
  ///   sends its topology, so existing members then arrive as changes. Until a node is reached, there are no events.
  /// - Each change raises one event, when the first node reports it, regardless of how many nodes report it later.
  /// - A member that keeps sending its topology to this client does not stay `suspected` or `failed`, even if other
  ///   nodes report it that way.
  /// - If one of the client's own nodes is `NodeHealth::down` and no other node reports its state, it becomes `failed`.
  /// - A member is identified by its ID. A change of address raises no event, but appears in `cluster()` and in the
  ///   member's next event. If a member with a different ID takes over the address, the old member becomes `left`, or
  ///   `failed` for as long as another node still lists it.
  ///
  /// The client tracks at most 4,096 members from each node's list, and remembers at most 256 members that have left.
  [[nodiscard]] NORIKV_EXPORT Observable<MemberEvent> members() const;
  /// All members that have not left, whenever one joins, leaves, or gets another state or address. One topology message
  /// gives at most one event. A subscription starts with the current list, as soon as the client knows a member.
  [[nodiscard]] NORIKV_EXPORT Observable<MemberListEvent> member_list() const;
  /// Whether any node answers, whenever that changes. A subscription starts with the current state, as soon as that is
  /// known, so it also reports a server that is down from the start. A close raises no event. A node that answers may
  /// still fail reads: `watch_many` tells whether keys are readable.
  [[nodiscard]] NORIKV_EXPORT Observable<AvailabilityEvent> availability() const;
  /// State changes of the topology streams. A subscription starts with one replay per node.
  [[nodiscard]] NORIKV_EXPORT Observable<ConnectionEvent> connections() const;
  /// Whether there is room for more operations. A subscription starts with a replay.
  [[nodiscard]] NORIKV_EXPORT Observable<LoadEvent> load() const;
  /// Lost writes, refused topology streams and misconfiguration. No replay.
  [[nodiscard]] NORIKV_EXPORT Observable<WarningEvent> warnings() const;
  /// The state of `key`, and then its changes: `norikv/watch.hpp` has the rules. The client polls, so it can
  /// miss a value that is replaced within one interval.
  [[nodiscard]] NORIKV_EXPORT Observable<KeyEvent> watch(std::string_view key, const WatchOptions& options) const;
  [[nodiscard]] NORIKV_EXPORT Observable<KeyEvent> watch(std::string_view key) const;
  /// The state of all these keys, whenever it changes: `norikv/key_set.hpp` has the rules. The keys are copied.
  [[nodiscard]] NORIKV_EXPORT Observable<KeySetEvent> watch_many(const Keys& keys, const WatchOptions& options) const;
  [[nodiscard]] NORIKV_EXPORT Observable<KeySetEvent> watch_many(const Keys& keys) const;
  /// The same for the latest list of `lists`, whose events are ranges of keys. There is no event before the first list.
  /// If `lists` ends, its last list stays; if it has had none, the result ends too. It must belong to this client's
  /// loop, or `subscribe` terminates the process.
  template <class List>
  [[nodiscard]] Observable<KeySetEvent> watch_many(const Observable<List>& lists, const WatchOptions& options) const {
    return watch_lists(lists.map(copy_keys<List>), &options);
  }
  template <class List>
  [[nodiscard]] Observable<KeySetEvent> watch_many(const Observable<List>& lists) const {
    return watch_lists(lists.map(copy_keys<List>), nullptr);
  }

  /// Replaces ClientOptions::nodes. The client connects to new nodes, and lets requests in flight to removed nodes
  /// finish. Errors: `invalid_argument`, naming the entry (nothing is changed); `closed` in a forked child. On a
  /// closing or closed client it succeeds without effect.
  [[nodiscard]] NORIKV_EXPORT Result<void> set_nodes(std::vector<std::string> nodes);

  /// The cluster as this client knows it. Never null. Keep the pointer in a variable for as long as you use a part of
  /// the view: the client can replace its own at any time, so `for (auto& node : client.cluster()->nodes)` may read
  /// freed memory.
  [[nodiscard]] NORIKV_EXPORT std::shared_ptr<const ClusterView> cluster() const;

  /// Whether the client has capacity for one more operation of any key: also in the longest write queue, with time to
  /// drain it within `ClientOptions::timeout`. So one stalled shard stops a producer; reads are still accepted, and so
  /// are writes whose own queue is short enough. It is also false while bulk calls wait for capacity. An operation can
  /// still fail with `overloaded` if another thread takes the capacity, if the server stalls or, with several nodes,
  /// its node has reached `LimitOptions::queued_per_node`. So after `overloaded`, wait with `when_room`.
  /// On a slow loop it follows the write rate that the client achieves. Writes may still fail if they were queued
  /// before the loop became slow, or before the client had measured that rate.
  [[nodiscard]] NORIKV_EXPORT bool has_room() const noexcept;
  /// Calls back once there is capacity for `operations` more operations, capped at the limit, and `has_room`
  /// holds. It checks the write queues for one write only, so a producer still asks `has_room` before each write.
  /// Waiters are served in FIFO order, as many as fit. Room that another thread has waited for is not reported to other
  /// waiters for 100 ms. After an `overloaded` rejection it also waits until another operation completes, so a caller
  /// that resubmits to a full node, or with a value that does not fit yet, retries once per completion instead of
  /// spinning.
  /// Error: `closed` if the client closes first.
  NORIKV_EXPORT void when_room(std::size_t operations, ScopeOptions options, ReadyCallback callback);
  NORIKV_EXPORT void when_room(std::size_t operations, ReadyCallback callback);

  /// Counters since the client was created, and current gauges. [any thread] Copies a few kilobytes, more with many
  /// nodes, and does not wait for running callbacks. A closed client returns its final values, a moved-from one zeros.
  [[nodiscard]] NORIKV_EXPORT Stats stats() const;

  /// By default the client keeps your loop alive while an operation is pending, and while an observable of keys or
  /// of the cluster has a subscriber. After `ref` it always does. After `unref` only pending operations do,
  /// also if you subscribe later. The opening of a shard counts as pending. As in libuv, only the last call applies.
  ///
  /// Unless something keeps a loop alive, libuv neither polls nor runs timers, even with `UV_RUN_NOWAIT`. So call `ref`
  /// if an otherwise idle loop must update `cluster()`, `connections`, `load` or `warnings`.
  NORIKV_EXPORT void ref();
  NORIKV_EXPORT void unref();

  /// Runs `task` on the loop's thread in a later turn, in order with operations submitted by this thread. After the
  /// close callback the task is destroyed without being run.
  NORIKV_EXPORT void post(Task task);
  /// The same, but the task does not run if the scope has ended by then.
  NORIKV_EXPORT void post_scoped(ScopeRef scope, Task task);
  /// Calls back after `duration`, by a timer on the client's loop. It keeps the loop
  /// alive like an operation, but `drain` does not wait for it. Errors: `cancelled`, and `closed` as soon as the client
  /// begins to close.
  NORIKV_EXPORT Operation sleep(ClampedDuration duration, ScopeOptions options, ReadyCallback callback);
  NORIKV_EXPORT Operation sleep(ClampedDuration duration, ReadyCallback callback);
  /// Whether this is the loop's thread. False before the loop's first turn.
  [[nodiscard]] NORIKV_EXPORT bool on_loop_thread() const noexcept;

  /// [loop thread] Whether a libuv handle belongs to this client. An application that closes handles with `uv_walk`
  /// should skip these and call `close`. If it closes them anyway, calling `close` on the loop's thread after the walk
  /// still releases everything.
  [[nodiscard]] NORIKV_EXPORT bool owns(const uv_handle_s* handle) const noexcept;

  /// Replaces the certificates for new connections. Topology streams reconnect (`connecting`, then `connected`);
  /// requests in flight finish on the old connections, which are then closed. A client created without TLS starts to
  /// use it. Files are read during the call.
  /// Errors: `invalid_argument`, naming the field (nothing is changed); `closed` after close or in a forked child.
  /// While the client is closing it succeeds without effect.
  [[nodiscard]] NORIKV_EXPORT Result<void> set_tls(TlsOptions options);

  /// A barrier: calls back after the callbacks of all earlier operations. New operations are still accepted.
  NORIKV_EXPORT void drain(ScopeOptions options, Task callback);
  NORIKV_EXPORT void drain(Task callback);

  /// Closes the client. New operations are rejected. Pending ones have `grace` to finish, by default the client's
  /// timeout, and then fail with `closed`. As soon as none is left, every handle, connection and stream is released.
  /// Before that, a client finishes its turn with the lock for opening shards within `grace`, and releases the lock.
  /// After a start of the server that turn can take 3 s, and the release can take up to a second even without `grace`.
  /// Whatever its `grace`, it waits for the shards that the server is opening for it, which can take up to 15 minutes
  /// (docs/server.md#the-end-of-a-program).
  /// With `TransportKind::grpc`, a connection that has just had an error page or an unusable reply can stay open for
  /// about a second longer.
  ///
  /// Other threads must stop calling the client at their first `closed`, or they can delay the close.
  /// The callback runs after all subscriptions have ended.
  /// After the callback the library no longer touches the loop or its memory. May be called repeatedly: each callback
  /// runs once, and the shortest grace period applies (capped at `max_duration`). Do not resubmit from a callback that
  /// received `closed`: that would loop forever.
  NORIKV_EXPORT void close(CloseOptions options, Task callback);
  NORIKV_EXPORT void close(Task callback = {});
  void close(CloseOptions options) { close(options, Task{}); }
  /// If the scope ends first, the client still closes, and then destroys the callback without calling it.
  NORIKV_EXPORT void close(CloseOptions options, ScopeOptions scope_options, Task callback);

 private:
  friend class detail::ShardFinder;
  friend struct detail::ClientAccess;
  struct Impl;
  explicit Client(std::unique_ptr<Impl> impl) noexcept;
  [[nodiscard]] std::shared_ptr<detail::ClientCore> core() const;
  template <class List>
  static std::vector<std::string> copy_keys(const List& list) {
    const Keys keys(list);
    return std::vector<std::string>(keys.begin(), keys.end());
  }
  [[nodiscard]] NORIKV_EXPORT Observable<KeySetEvent> watch_lists(const Observable<std::vector<std::string>>& lists,
                                                                  const WatchOptions* options) const;
  std::unique_ptr<Impl> impl_;
};

}  // namespace norikv

// The types that `admin`, `vectors` and `watch` return. They come last, because they include this header.
#include <norikv/admin.hpp>
#include <norikv/vectors.hpp>
#include <norikv/watch.hpp>
