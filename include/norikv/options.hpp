#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/export.hpp>
#include <norikv/observer.hpp>
#include <norikv/scope.hpp>
#include <norikv/security.hpp>
#include <norikv/types.hpp>

namespace norikv {

// Plain structs with a default on every field: name the ones you change with designated initialisers, in the order of
// the struct.

/// How writes are ordered, spaced and confirmed. NoriKV 0.1.0 acknowledges and loses writes that reach one shard within
/// a few milliseconds of each other, even from different clients. The client rewrites a lost write before it calls
/// back.
struct WriteOptions {
  /// Maximum writes in flight per shard; 0 = unlimited. Writes of one key always keep their order. With 1, so do all
  /// writes to a shard, and none are combined, but NoriKV 0.1.0 then completes only about 6 per second and shard. A
  /// write whose shard is uncertain, because the number of shards is in doubt, is ordered by its key only. So are the
  /// writes of bulk calls, unless `confirm` is `never`.
  std::uint32_t in_flight_per_shard = 256;
  /// Minimum interval between the starts of two writes to one shard. With more than one write in flight, the client
  /// raises it as needed to avoid lost writes. A correction (docs/write-safety.md#conditional-writes) waits neither for
  /// this interval nor for `in_flight_per_shard`.
  Duration spacing{0};
  /// Maximum queued writes per shard; further ones fail with `overloaded`, unless the number of shards is in doubt.
  /// `writes=ordered` in a URL sets it to 64.
  std::uint32_t queued_per_shard = 4096;
  /// How long further writes of a key wait after a write with an unknown outcome, in case the server still applies it.
  /// If `in_flight_per_shard` is 1, the rest of the shard's write queue (its "lane") waits too, unless either write is
  /// ordered by its key only. The lane also pauses this long before every snapshot. The default covers three commit
  /// ticks of the server. If `in_flight_per_shard` is 0 and writes are not read back, a write with an idempotency key
  /// is retried without this pause.
  Duration lane_settle = std::chrono::milliseconds{500};
  /// Generates an idempotency key for every write that has none, as `IdempotencyKey{automatic}` does. Off by default,
  /// because NoriKV 0.1.0 never frees these keys.
  bool automatic_idempotency_keys = false;
  /// Whether a write is read back before it is reported as a success.
  Confirm confirm = Confirm::always;
  /// Repeats a put or remove after an unknown outcome, until its deadline. It may then be applied twice, and overwrite
  /// what another program has written in between. Never applies to conditional writes, updates, vector writes, or
  /// writes with an idempotency key of your own. The write is also repeated if its read-back is late and finds another
  /// program's value, which it then overwrites.
  bool repeatable = false;
  /// Sends writes that wait for the same key as one. Of consecutive puts and removes the last is sent; consecutive
  /// updates run in order on each other's results, and become one conditional write. Writes with a precondition or an
  /// idempotency key of your own are sent alone. It has no effect if `in_flight_per_shard` is 1.
  /// - Each keeps its own timeout, cancellation and result. An unknown outcome is reported to all in that write.
  /// - A value that was not sent itself has the version {0, 0}, in results and for the next update function.
  /// - If an update is lost unnoticed (docs/write-safety.md, "Exceptions"), so are all that were in that write.
  /// - `stats` and observers see one operation, with the id of the first write. If that write has to start over, they
  ///   see its id again.
  bool combine = true;
};

/// Exponential back-off with full jitter: before the n-th retry, a random time in (0, min(cap, base * 2^(n-1))].
struct Backoff {
  Duration base = std::chrono::milliseconds{20};
  Duration cap = std::chrono::seconds{1};
};

/// A token bucket that limits the retry rate while many requests fail. Each retry takes a token, and each success
/// returns one. Without a token the retry is delayed by at most half of the operation's remaining time or 1/16 of its
/// total time, whichever is longer, and is skipped if that passes the deadline. A leader search takes tokens only
/// if it reaches no node, or not the leader that the nodes name, and waits for each at most a second.
struct RetryBudget {
  std::uint32_t burst = 1024;      ///< Bucket capacity; at least 1.
  std::uint32_t per_second = 512;  ///< Refill rate; 0 = retries are never delayed.
};

/// Per-node circuit breaker: after consecutive failures, requests avoid the node if another one can serve them. It
/// never makes an operation fail early.
struct BreakerOptions {
  /// Consecutive failures that open the breaker; 0 = no breaker. If there is no alternative node, this also limits how
  /// many retryable requests (reads, repeatable writes, and writes with an idempotency key) try the failing node
  /// concurrently.
  std::uint32_t failures = 5;
  /// How long it stays open before one request tries the node again.
  Backoff open{std::chrono::milliseconds{250}, std::chrono::seconds{5}};
};

/// When and how attempts are retried. No retry goes beyond the operation's deadline.
struct RetryOptions {
  /// Backoff while no node claims leadership; a new shard elects its leader in 0.15 to 0.4 s. After 16 rounds without a
  /// leader the search pauses for 1 to 2 s, but for at most half the remaining time of an operation that joins it.
  Backoff not_leader{std::chrono::milliseconds{20}, std::chrono::milliseconds{250}};
  /// The request was definitely not sent.
  Backoff unavailable{std::chrono::milliseconds{20}, std::chrono::seconds{1}};
  /// The outcome is unknown. Only reads, repeatable writes and writes with an idempotency key are retried.
  Backoff ambiguous{std::chrono::milliseconds{25}, std::chrono::seconds{1}};
  /// The server is out of some resource.
  Backoff throttled{std::chrono::milliseconds{100}, std::chrono::seconds{2}};
  /// Timeout of a retryable attempt, not counting a slow transfer or a blocked loop. A repeatable write gets half of
  /// its remaining time instead, if that is longer. After the timeout, the request of a repeatable write or of a write
  /// with an idempotency key is cancelled. A read is left running beside the next attempt, and the first answer counts.
  /// Other attempts may run until the operation's deadline. A read that may be opening a shard outlives its operation:
  /// it is left running for up to 15 minutes, or for this time if that is longer. A node whose reads are all slow gets
  /// only a few further attempts, apart from read-backs. A read that gets none keeps waiting for its first answer.
  Duration attempt_timeout = std::chrono::seconds{1};
  /// If a search for a leader has no answer after this time, a second node is asked as well. 0 = never.
  Duration join_probe_after = std::chrono::milliseconds{250};
  /// If a read that any replica may answer (`stale`, `bounded`) has no answer after this time, it is sent to a second
  /// node that has the shard as well, and the first success wins. Choose a little more than the usual latency, such as
  /// its 99th percentile. 0 = off. Needs `ConnectionOptions::watch_topology` to learn which nodes have the shard.
  Duration hedge_after{0};
  /// Maximum consecutive leader hints that an operation follows before it backs off.
  std::uint32_t max_hint_hops = 4;
  /// How long a request may still wait for a shard's former leader after the leader has moved. Then a read is sent to
  /// the new one as well, and the first success wins; a repeatable write or a write with an idempotency key is
  /// abandoned and retried.
  Duration moved_patience = std::chrono::milliseconds{100};
  RetryBudget budget{};
  BreakerOptions breaker{};
};

/// Resource limits, checked on submission. An operation that exceeds a limit fails with `overloaded`, and its data is
/// not copied. Each rejection holds about 200 bytes until its callback has run, and their number is not limited.
struct LimitOptions {
  /// Maximum pending operations (callback not yet run), excluding those counted under `queued_per_node`. While writes
  /// fill the client, reads may exceed it by an eighth, so that writes can't block them all.
  std::size_t operations = 4096;
  /// Maximum total size of pending keys and values. With several nodes, one node may use at most half. A single
  /// operation above the limit fails with `invalid_argument`. The value of an `update` is counted but not rejected.
  /// The containers of pending bulk writes have a separate total with this limit, and so do those of `get_many`. No
  /// single container is too large for it.
  std::size_t bytes = 64 * 1024 * 1024;
  /// Callbacks and events delivered in one turn; the rest follows in the next. On a slow loop a client runs several
  /// turns in one iteration, and makes that iteration up to 25 ms longer. A value below the default switches this off.
  std::size_t callbacks_per_turn = 256;
  /// Requests in flight to one node, including abandoned ones that have not ended yet. Further operations wait in this
  /// client.
  std::size_t in_flight_per_node = 1024;
  /// With several nodes, how many operations may queue for one node beyond `in_flight_per_node`; further ones fail with
  /// `overloaded`. They do not count against `operations`, so a hung node does not block operations for other nodes.
  /// With a single node only `operations` applies.
  std::size_t queued_per_node = 4096;
  /// Maximum combined size of a write's key and value; larger writes fail with `invalid_argument`. After a restart
  /// NoriKV 0.1.0 can't open a shard with an entry above the default, and does not start at all if that is shard 0. For
  /// servers without this defect the limit may be raised to 1,049,600.
  std::size_t entry_bytes = 131'062;
};

/// `grpc` if this build of the library has it, otherwise `h2`. [any thread]
[[nodiscard]] NORIKV_EXPORT TransportKind default_transport() noexcept;

/// Connections and topology streams. Each client has its own connection pool, which all of its operations share. HTTP/2
/// multiplexes many requests over one connection. Each timeout applies to a single attempt.
struct ConnectionOptions {
  /// Connections to each node. More than one helps where a server or a proxy limits the streams per connection. On a
  /// slow link, the client can open one more for a while.
  std::uint32_t per_node = 1;
  /// Timeout for connecting to one address. After several failures in a row, gRPC may take up to 1.2 times
  /// `reconnect.cap` (2.4 s by default), if that is longer.
  Duration connect_timeout = std::chrono::seconds{1};
  /// The first and the longest pause between connection attempts to one node.
  Backoff reconnect{std::chrono::milliseconds{100}, std::chrono::seconds{2}};
  /// HTTP/2 PING interval, rounded up to whole milliseconds; 0 = off. Servers refuse pings more often than every five
  /// minutes unless they are set up for it. The client detects dead connections without this option.
  Duration keepalive{0};
  /// How long a PING may stay unanswered.
  Duration keepalive_timeout = std::chrono::seconds{5};
  /// Keeps gRPC's threads awake: with gRPC up to 1.70 a reply that comes after a second of silence can be read up to
  /// 100 ms late. 0 = off. Ignored where gRPC does not need it.
  Duration heartbeat = std::chrono::milliseconds{500};
  /// The largest reply accepted, in bytes. Topology views are replies too, so it is raised to 64 KiB plus 128
  /// bytes per shard, assuming at least 65,536 shards unless the number is pinned. A larger value can't be written
  /// either, since writes are read back.
  std::size_t max_reply_size = 16 * 1024 * 1024;
  /// Whether to follow the environment's http:// proxy: grpc_proxy, https_proxy, http_proxy. Its port defaults to 443.
  /// The hosts and address ranges in no_grpc_proxy or no_proxy bypass it.
  bool use_http_proxy = false;
  /// Keep a topology stream open to every node. Without streams, leaders are found only by sending requests: if a node
  /// that led many shards hangs, the new leaders are found a few at a time, as requests to that node time out.
  /// Without streams, `Client::members` reports nothing, not even `failed`, and there is no warning. The client then
  /// takes no lock for opening shards either, and can't find their number (docs/failover.md#without-topology-streams).
  bool watch_topology = true;
  /// A stream without a message for this long is reported as silent, and another one is opened after a pause as in
  /// `reconnect`. A node is down after twice this time without a message or an answer, or later if the new stream would
  /// have less than nine tenths of this time to answer. Positive.
  Duration silence = std::chrono::seconds{3};
  TransportKind transport = TransportKind::automatic;
};

enum class LogLevel : std::uint8_t { debug, info, warning, error };

/// The enumerator's name.
[[nodiscard]] constexpr std::string_view to_string(LogLevel level) noexcept {
  switch (level) {
    case LogLevel::debug:
      return "debug";
    case LogLevel::info:
      return "info";
    case LogLevel::warning:
      return "warning";
    case LogLevel::error:
      return "error";
  }
  return "unknown";
}

/// The options of a client. Only `nodes` has no default. `options_from_url` in norikv/url.hpp reads them from a URL.
///
/// The error for an invalid option names the option. It repeats no text that may be a misplaced secret, such as an
/// invalid address or the path of a key. The longest duration that an option accepts is `max_duration`.
struct ClientOptions {
  /// The nodes: "host:port", "1.2.3.4:7447", "[::1]:7447" or "unix:/path". At least one; no duplicates. Trimmed.
  /// A host name has at most 63 characters between dots, and a path has no parameters such as "?a=b".
  std::vector<std::string> nodes{};
  /// The server's number of shards, 1 to 1,048,576. It is a hint: the client checks it, and corrects a wrong one with
  /// a warning. It is rarely needed, because the first client finds the number and records it on the server.
  std::optional<std::uint32_t> total_shards{};
  /// Default timeout of an operation, including all attempts and queueing.
  Duration timeout = std::chrono::seconds{5};
  WriteOptions writes{};
  RetryOptions retry{};
  LimitOptions limits{};
  ConnectionOptions connection{};
  /// Called on the loop's thread around each batch of callbacks; it must call `run` once. A Node.js add-on opens its
  /// scopes here. It must not destroy the client.
  std::function<void(const std::function<void()>& run)> around_callbacks{};
  /// Log sink, called on the loop's thread with one line at a time. Keys and values are never logged. Empty = no log.
  std::function<void(LogLevel level, std::string_view line)> log{};
  /// Lines below this level are not formatted. `debug` logs every leader change and topology stream state.
  LogLevel log_level = LogLevel::info;
  /// TLS for all connections; unset = plaintext.
  std::optional<TlsOptions> tls{};
  /// Tokens for servers that require authentication.
  TokenOptions tokens{};
  /// Receives the client's activity on the loop's thread; may be null. norikv/prometheus.hpp provides an observer.
  std::shared_ptr<Observer> observer{};
  /// Called on the submitting thread for each operation. The result is sent as `traceparent` and `tracestate` with
  /// every attempt. Malformed values are dropped.
  std::function<TraceContext()> trace_context{};
  /// Enables node discovery: maps a peer's id and advertised address to an address that this client can dial, or to
  /// `std::nullopt` to ignore the peer. Without it only `nodes` are dialled, because NoriKV 0.1.0 advertises peer
  /// addresses at which no gRPC server listens. A discovered node is kept while the latest views of `nodes`, or of
  /// nodes discovered through them, list it. Called often, on the loop's thread: it should be fast and must not call
  /// the client.
  std::function<std::optional<std::string>(std::string_view id, std::string_view address)> address_translator{};
  /// Routes by `total_shards`, which must be set, and never corrects it. In a cluster a wrong number can then lose
  /// data. A client without `ConnectionOptions::watch_topology` relies on the number in the same way.
  bool pin_shards = false;
  /// Sent in front of every key, so that applications can share a server. It counts towards the limits on sizes.
  /// Results and errors name keys without it. Vectors and idempotency keys are not affected. `shard_of` does not add
  /// it, so pass that function the key with its prefix.
  std::string key_prefix{};
  /// While every node is unreachable, operations that were not sent end at once with `unavailable`, even if they were
  /// already waiting when the outage began. A node is unreachable if connecting to it fails, or if the check of its
  /// connection goes unanswered.
  /// - An operation that was sent waits for its answer or its timeout, because a frozen server may still answer. If the
  ///   connection breaks, a read fails at once. A write then waits for the server if it can be retried, or if only its
  ///   read-back is outstanding. Any other write fails with `Error::maybe_applied`.
  /// - A `get_many` ends at once if any of its reads is unsent or has failed. It keeps the results that it already has.
  /// - Watches, bulk writes and `wait_ready` wait as without this option. So does a put or remove that was combined
  ///   with an entry of a bulk write.
  /// - Operations still wait for the first attempt to connect, for an election, and for the opening of a shard.
  /// - After new TLS settings or a pause of the loop, the server may have become reachable, so they wait for a new
  ///   attempt. A pause is a long time in which the loop was blocked or not run; an idle loop is not paused. If further
  ///   pauses disturb that attempt, each operation waits for `connect_timeout` without the pauses, and can fail
  ///   although the server is back.
  bool fail_fast = false;
};

/// Options of one `put`.
struct PutOptions {
  std::optional<Duration> timeout{};    ///< Overrides ClientOptions::timeout. Must be positive.
  std::optional<TimePoint> deadline{};  ///< Absolute deadline; the earlier of deadline and timeout applies.
  /// The key expires this long after the server applied the write. Positive; under 1 ms rounds up. It needs
  /// `unenforced`, or the put fails with `not_supported`.
  std::optional<Duration> ttl{};
  std::optional<Precondition> precondition{};  ///< `at(version)` or `absent`.
  IdempotencyKey idempotency_key{};            ///< Text or `automatic`.
  ScopeRef scope{};                            ///< Ending this scope cancels the operation.
  /// Whether an attempt with an unknown outcome is repeated; overrides `WriteOptions::repeatable`, which explains the
  /// risk. `true` is invalid with a precondition or an idempotency key of your own.
  std::optional<bool> repeatable{};
  /// Waits only for earlier writes of its key, even if the client has one write in flight per shard.
  bool ordered_by_key = false;
  /// Accepts that the server does not enforce `ttl`. NoriKV 0.1.0 forgets it at a restart and at every flush, about
  /// every 30 s on an active shard. The key then stays forever, even if it had expired. Expiry can also uncover an
  /// older value. To rely on an expiry, store it in the value.
  bool unenforced = false;
};

/// Options of one `get`.
struct GetOptions {
  std::optional<Duration> timeout{};    ///< Overrides ClientOptions::timeout. Must be positive.
  std::optional<TimePoint> deadline{};  ///< Absolute deadline; the earlier of deadline and timeout applies.
  Consistency consistency = Consistency::lease;
  /// Sent verbatim instead of `consistency`, for servers with custom levels.
  std::optional<std::string> consistency_text{};
  ScopeRef scope{};  ///< Ending this scope cancels the operation.
};

/// Options of one `remove`.
struct RemoveOptions {
  std::optional<Duration> timeout{};           ///< Overrides ClientOptions::timeout. Must be positive.
  std::optional<TimePoint> deadline{};         ///< Absolute deadline; the earlier of deadline and timeout applies.
  IdempotencyKey idempotency_key{};            ///< Text or `automatic`.
  std::optional<Precondition> precondition{};  ///< `at(version)`; needs `unenforced`.
  /// Opts in to a non-atomic conditional remove. NoriKV 0.1.0 ignores conditions on removes, so the client reads the
  /// key, compares versions and then removes it; the condition is still sent, for future servers. If another client
  /// writes in between, its value is removed.
  bool unenforced = false;
  ScopeRef scope{};                  ///< Ending this scope cancels the operation.
  std::optional<bool> repeatable{};  ///< As `PutOptions::repeatable`.
  bool ordered_by_key = false;       ///< As `PutOptions::ordered_by_key`.
};

/// Options of one `update`.
struct UpdateOptions {
  std::optional<Duration> timeout{};    ///< Covers all rounds. Overrides ClientOptions::timeout; must be positive.
  std::optional<TimePoint> deadline{};  ///< Absolute deadline; the earlier of deadline and timeout applies.
  /// Maximum calls of the update function; at least 1. It is called again if the key has changed since it was read. A
  /// conflict fails the update with `precondition_failed` in the last round, or if the timeout leaves no time for
  /// another round. By default only the timeout limits them.
  std::uint32_t max_rounds = UINT32_MAX;
  IdempotencyKey idempotency_key{};  ///< `automatic` or unset, because each round stores a different value.
  ScopeRef scope{};                  ///< Ending this scope cancels the operation.
  bool unenforced = false;           ///< Must be true if the function returns a TTL: see `PutOptions::unenforced`.
};

/// How many nodes `wait_ready` waits for.
enum class Need : std::uint8_t { any_node, all_nodes };

/// The enumerator's name.
[[nodiscard]] constexpr std::string_view to_string(Need need) noexcept {
  switch (need) {
    case Need::any_node:
      return "any_node";
    case Need::all_nodes:
      return "all_nodes";
  }
  return "unknown";
}

struct ReadyOptions {
  std::optional<Duration> timeout{};  ///< Overrides ClientOptions::timeout. Must be positive.
  Need need = Need::any_node;
  ScopeRef scope{};  ///< Ending this scope cancels the wait.
};

/// Options of `Client::connect` and `Client::find_total_shards`.
struct ConnectOptions {
  /// For the whole search, including the wait for a server that is not running yet. Positive.
  Duration timeout = std::chrono::seconds{60};
  ScopeRef scope{};  ///< Ending this scope cancels the search.
};

struct CloseOptions {
  /// Time that pending operations get to finish. Unset = `ClientOptions::timeout`; 0 = they fail with `closed`
  /// immediately. It does not limit the wait for shards that the server is opening for this client.
  std::optional<ClampedDuration> grace{};
};

namespace detail {
/// The options as `name=value`. Certificates, keys and functions are only said to be set, so the text has no secrets.
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const ClientOptions& options);
}  // namespace detail

}  // namespace norikv
