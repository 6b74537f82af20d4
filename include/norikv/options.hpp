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

// Plain structs with a default on every field: name the ones you change with designated initialisers.
// Fields are only ever appended.

/// How writes are ordered, spaced and confirmed. NoriKV 0.1.0 acknowledges and loses writes that reach one shard within
/// a few milliseconds of each other, whoever sends them; what was lost is written again before its callback comes.
struct WriteOptions {
  /// Writes in flight per shard; 0 = unlimited. With one, which is the default, the writes of a shard are carried out
  /// in the order of submission. With more, only those of one key are; `pipelined` is a good choice.
  std::uint32_t in_flight_per_shard = 1;
  /// The least time between the starts of two writes of one shard. With more than one in flight, the client finds out
  /// by itself how much more is needed.
  Duration spacing{0};
  /// Writes that may wait for their turn in one shard; one more ends with `overloaded`.
  std::uint32_t queued_per_shard = 64;
  /// A lane is the queue of one shard's writes. How long the next write in it waits after one whose outcome is unknown,
  /// and a snapshot always: three commit ticks of the server.
  Duration lane_settle = std::chrono::milliseconds{500};
  /// Gives every write that names no idempotency key one of its own, as `IdempotencyKey{automatic}` does. Off, because
  /// NoriKV 0.1.0 keeps every key for ever.
  bool automatic_idempotency_keys = false;
  Confirm confirm = Confirm::automatic;
};

/// For many writes: `options.writes = norikv::pipelined`. Up to a hundred times the rate of the default with NoriKV
/// 0.1.0, which takes 150 ms for a write. Writes of one key keep their order, those of different keys do not.
inline constexpr WriteOptions pipelined{.in_flight_per_shard = 256, .queued_per_shard = 4096};

/// Exponential back-off with full jitter: before the n-th retry, a random time in (0, min(cap, base * 2^(n-1))].
struct Backoff {
  Duration base = std::chrono::milliseconds{20};
  Duration cap = std::chrono::seconds{1};
};

/// Limits the rate of retries while many requests fail. Each retry takes a token; one without a token is delayed, by at
/// most half of its operation's remaining time or 1/16 of its total time, whichever is longer, and omitted if that is
/// too late. A success gives a token back. Searches for leaders take none.
struct RetryBudget {
  std::uint32_t burst = 1024;      ///< Tokens of a full bucket; at least 1.
  std::uint32_t per_second = 512;  ///< Tokens that come back by time alone; 0 = retries are never put off.
};

/// A circuit breaker for each node: requests that can go to another one avoid a node that failed several times in a
/// row.
struct BreakerOptions {
  /// Failures in a row that open it; also the most reads and writes with an idempotency key that try the node at a time
  /// if there is no other one. 0 = no breaker.
  std::uint32_t failures = 5;
  /// How long it stays open before one request tries the node again.
  Backoff open{std::chrono::milliseconds{250}, std::chrono::seconds{5}};
};

/// When and how an attempt is repeated. The operation's deadline bounds it all.
struct RetryOptions {
  /// No node says it leads the shard: a new shard elects its leader in 0.15 to 0.4 s. After 16 rounds without a leader
  /// a search pauses for 1 to 2 s, or until half of the remaining time of an operation that joins it is over.
  Backoff not_leader{std::chrono::milliseconds{20}, std::chrono::milliseconds{250}};
  /// The request surely was not sent.
  Backoff unavailable{std::chrono::milliseconds{20}, std::chrono::seconds{1}};
  /// The outcome is unknown; only reads and writes with an idempotency key are repeated.
  Backoff ambiguous{std::chrono::milliseconds{25}, std::chrono::seconds{1}};
  /// The server is out of some resource.
  Backoff throttled{std::chrono::milliseconds{100}, std::chrono::seconds{2}};
  /// Time for an attempt that may be repeated. Other attempts have all of the operation's time.
  Duration attempt_timeout = std::chrono::seconds{1};
  /// If a search for a leader has no answer after this time, a second node is asked as well. 0 = never.
  Duration join_probe_after = std::chrono::milliseconds{250};
  /// If a read that any replica may answer (`stale`, `bounded`) has no answer after this time, it is sent to a second
  /// node that has the shard as well, and the first success counts. Sensible is a little more than the usual latency,
  /// such as its 99th percentile. 0 = off. Needs `ConnectionOptions::watch_topology`, which tells who has the shard.
  Duration hedge_after{0};
  /// Nodes an operation follows at once, from one that does not lead to the one it names, before it pauses.
  std::uint32_t max_hint_hops = 4;
  /// How long a request may still wait for a shard's former leader after the leader has moved. Then a read is sent to
  /// the new one as well, and the first success counts; a write with an idempotency key is given up and repeated.
  Duration moved_patience = std::chrono::milliseconds{100};
  RetryBudget budget{};
  BreakerOptions breaker{};
};

/// What this client holds at most, counted when an operation is submitted. Beyond a limit nothing is copied and the
/// operation ends with `overloaded`; until the loop turns such a refusal costs its callback, about 200 bytes.
struct LimitOptions {
  /// Submitted and not called back, except those that wait beyond the limit of their node (`queued_per_node`).
  std::size_t operations = 4096;
  /// Their keys and values; of several nodes, one may have half of it. One operation that alone has more ends with
  /// `invalid_argument`; what an `update` stores is counted, but not refused.
  std::size_t bytes = 64 * 1024 * 1024;
  /// Callbacks and events delivered in one loop turn; the rest follows in the next.
  std::size_t callbacks_per_turn = 256;
  /// Requests in flight to one node, including abandoned ones that have not ended yet. Further operations wait in this
  /// client.
  std::size_t in_flight_per_node = 1024;
  /// With several nodes, operations that may be submitted for one beyond `in_flight_per_node`. They do not count
  /// against `operations`, so a node that hangs does not block operations for other nodes; one more ends with
  /// `overloaded`. A single node has all of `operations`, and nothing beyond.
  std::size_t queued_per_node = 4096;
  /// Key and value of one write together; larger ones end with `invalid_argument`. After a restart NoriKV 0.1.0 can't
  /// open a shard that was given more than this, and without shard 0 it does not start. Up to 1,049,600 with servers
  /// that can.
  std::size_t entry_bytes = 131'062;
};

/// `grpc` if this build of the library has it, otherwise `h2`. [any thread]
[[nodiscard]] NORIKV_EXPORT TransportKind default_transport() noexcept;

/// Connections and topology streams. All times bound one attempt each.
struct ConnectionOptions {
  /// Connections to each node. More than one helps where a server or a proxy limits the streams of each.
  std::uint32_t per_node = 1;
  /// For an attempt to connect to one address. gRPC may take up to 1.2 times `reconnect.cap` for it, if that is longer.
  Duration connect_timeout = std::chrono::seconds{1};
  /// The first and the longest pause between connection attempts to one node.
  Backoff reconnect{std::chrono::milliseconds{100}, std::chrono::seconds{2}};
  /// HTTP/2 PING interval; 0 = off. Servers refuse pings more often than every five minutes unless they are set up for
  /// it.
  Duration keepalive{0};
  /// How long a PING may stay unanswered.
  Duration keepalive_timeout = std::chrono::seconds{5};
  /// Keeps gRPC's threads awake: with gRPC up to 1.70 a reply that comes after a second of silence can be read up to
  /// 100 ms late. 0 = off. Ignored where gRPC does not need it.
  Duration heartbeat = std::chrono::milliseconds{500};
  /// The largest reply accepted, in bytes. It is raised to at least 64 KiB plus 128 bytes per shard,
  /// because topology views are replies too. A larger value can't be written either, since writes are read back.
  std::size_t max_reply_size = 16 * 1024 * 1024;
  /// Whether to follow the environment's http:// proxy: grpc_proxy, https_proxy, http_proxy; no_grpc_proxy, no_proxy.
  bool use_http_proxy = false;
  /// Keep a topology stream open to every node. Without them leaders are found by asking alone: when a node hangs that
  /// led many shards, those that other nodes lead by now are found a few at a time, as requests to it run out of time.
  bool watch_topology = true;
  /// A stream without a message for this long is reported as silent, and another one is opened after a pause as in
  /// `reconnect`. Positive.
  Duration silence = std::chrono::seconds{3};
  TransportKind transport = TransportKind::automatic;
};

enum class LogLevel : std::uint8_t { debug, info, warning, error };

/// The level's name as it is written above.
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

/// The options of a client. Only `nodes` has no default.
struct ClientOptions {
  /// The nodes: "host:port", "1.2.3.4:7447", "[::1]:7447" or "unix:/path". At least one; no duplicates. Trimmed.
  std::vector<std::string> nodes{};
  /// The server's number of shards, 1 to 1,048,576. The client can't query it; a wrong number sends requests to the
  /// wrong nodes and breaks the order and the confirmation of writes.
  std::uint32_t total_shards = 1024;
  /// An operation's time, all attempts and waiting included, unless the operation says otherwise.
  Duration timeout = std::chrono::seconds{5};
  WriteOptions writes{};
  RetryOptions retry{};
  LimitOptions limits{};
  ConnectionOptions connection{};
  /// Called on the loop's thread around each batch of callbacks; it must call `run` once. A Node.js add-on opens its
  /// scopes here. It must not destroy the client.
  std::function<void(const std::function<void()>& run)> around_callbacks{};
  /// Called on the loop's thread with one line for people; never a key or a value. None = silent.
  std::function<void(LogLevel level, std::string_view line)> log{};
  /// Lines of a lower level are not even made. `debug` tells every change of a leader and every topology stream.
  LogLevel log_level = LogLevel::info;
  /// Secures all connections; none = plain text.
  std::optional<TlsOptions> tls{};
  /// Tokens for servers that require authentication.
  TokenOptions tokens{};
  /// Told what the client does, on the loop's thread. None = nothing is recorded. norikv/prometheus.hpp has one.
  std::shared_ptr<Observer> observer{};
  /// Called inside each call that submits an operation, on its caller's thread: what it gives is sent as `traceparent`
  /// and `tracestate` with every attempt of the operation. What is not well-formed is left out.
  std::function<TraceContext()> trace_context{};
  /// Turns what a node tells of another one, its id and its address, into an address that this client can dial; none =
  /// do not. Without it only `nodes` are dialled: a NoriKV 0.1.0 node tells addresses of its peers at which no gRPC
  /// server listens. A node that is found like this stays for as long as the latest views of `nodes`, or of those found
  /// through them, name it. Called on the loop's thread, often: it should be quick, and must not call the client.
  std::function<std::optional<std::string>(std::string_view id, std::string_view address)> address_translator{};
};

/// Options of one `put`.
struct PutOptions {
  std::optional<Duration> timeout{};    ///< Instead of ClientOptions::timeout; positive.
  std::optional<TimePoint> deadline{};  ///< An absolute end; the earlier of the two counts.
  /// The key disappears this long after the server applied the write. Positive; under 1 ms rounds up. The server loses
  /// it when it flushes or restarts.
  std::optional<Duration> ttl{};
  std::optional<Precondition> precondition{};  ///< `at(version)` or `absent`.
  IdempotencyKey idempotency_key{};            ///< Text or `automatic`.
  ScopeRef scope{};                            ///< Cancels the operation when it ends.
};

/// Options of one `get`.
struct GetOptions {
  std::optional<Duration> timeout{};    ///< Instead of ClientOptions::timeout; positive.
  std::optional<TimePoint> deadline{};  ///< An absolute end; the earlier of the two counts.
  Consistency consistency = Consistency::lease;
  /// Sent as it is instead of `consistency`, for servers with levels of their own.
  std::optional<std::string> consistency_text{};
  ScopeRef scope{};  ///< Cancels the operation when it ends.
};

/// Options of one `remove`.
struct RemoveOptions {
  std::optional<Duration> timeout{};           ///< Instead of ClientOptions::timeout; positive.
  std::optional<TimePoint> deadline{};         ///< An absolute end; the earlier of the two counts.
  IdempotencyKey idempotency_key{};            ///< Text or `automatic`.
  std::optional<Precondition> precondition{};  ///< `at(version)`; needs `unenforced`.
  /// NoriKV 0.1.0 ignores conditions on removes. With this the client reads the key, compares, and then removes; it
  /// sends the condition along for servers to come. Another client can write in between, and what it wrote is removed.
  bool unenforced = false;
  ScopeRef scope{};  ///< Cancels the operation when it ends.
};

/// Options of one `update`.
struct UpdateOptions {
  std::optional<Duration> timeout{};    ///< For all rounds, instead of ClientOptions::timeout; positive.
  std::optional<TimePoint> deadline{};  ///< An absolute end; the earlier of the two counts.
  /// How often the update function may run; at least 1. It runs again when the key has changed since it was read; the
  /// last time that ends the update with `precondition_failed`.
  std::uint32_t max_rounds = 8;
  IdempotencyKey idempotency_key{};  ///< `automatic` or none: each round stores something else.
  ScopeRef scope{};                  ///< Cancels the operation when it ends.
};

/// How many nodes `wait_ready` waits for.
enum class Need : std::uint8_t { any_node, all_nodes };

struct ReadyOptions {
  std::optional<Duration> timeout{};  ///< Instead of ClientOptions::timeout; positive.
  Need need = Need::any_node;
  ScopeRef scope{};  ///< Cancels the wait when it ends.
};

struct CloseOptions {
  /// How long pending operations may still finish. 0 = they end with `closed` at once.
  Duration grace{0};
};

}  // namespace norikv
