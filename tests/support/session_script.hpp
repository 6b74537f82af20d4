#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/session.hpp"
#include "support/assertions.hpp"
#include "support/catch.hpp"
#include "support/own_key_server.hpp"
#include "support/write_modes.hpp"

// Drives a `core::Session` step by step, without sockets or threads, on a clock that only the script advances.
//
//   Script script{nodes(2)};
//   const auto write = script.put(7);                            // to shard 7
//   script.answer(script.expect(a_get, 1), not_leader());          // the probe, at the second node
//   ...
//   script.wait(250ms);
//   CHECK(write.succeeded());
//
// The session is that of a real client, with the lock for openings. The script answers the lock's requests by itself.
// The script checks the session's invariants after every step: see `Script::check_start` and `Script::deliver`.
namespace norikv::test {

using core::Sent;
inline constexpr wire::Method a_put = wire::Method::put;
inline constexpr wire::Method a_get = wire::Method::get;
inline constexpr wire::Method a_remove = wire::Method::remove;
inline constexpr wire::Method an_insert = wire::Method::vector_insert;
inline constexpr wire::Method a_search = wire::Method::vector_search;
inline constexpr wire::Method a_vector_get = wire::Method::vector_get;
inline constexpr wire::Method a_snapshot = wire::Method::snapshot_shard;
inline constexpr wire::Method a_transfer = wire::Method::transfer_shard;

/// For so long a client sends no request that may open a shard to a node that has not sent a view. Shard 0 is always
/// open.
inline constexpr Duration wait_for_first_view = core::OpeningLock::longest_wait_for_view;

// --- nodes ---

inline std::string address_of(std::size_t node) { return std::string(1, static_cast<char>('a' + node)) + ":7447"; }

/// Options for `count` nodes, without topology streams. Write confirmation is off; it has its own tests.
inline ClientOptions nodes(std::size_t count) {
  ClientOptions options;
  for (std::size_t node = 0; node < count; ++node) options.nodes.push_back(address_of(node));
  options.total_shards = 16;
  options.pin_shards = true;  // a script chooses the shard of a request, whatever its key
  options.connection.watch_topology = false;
  options.writes = ordered_writes;
  options.writes.confirm = Confirm::never;
  return options;
}

/// The same with a topology stream to each node.
inline ClientOptions watched_nodes(std::size_t count) {
  ClientOptions options = nodes(count);
  options.connection.watch_topology = true;
  return options;
}

/// Makes requests and streams carry tokens, which the script gives with `give_token`.
inline ClientOptions with_tokens(ClientOptions options) {
  options.tokens.source = [](TokenReason, const TokenReply&) { FAIL("the session itself never calls the source"); };
  return options;
}

// --- server replies ---

using Answer = core::Reply;  // its id is filled in by the script

inline Answer ok(std::string body) {
  Answer answer;
  answer.body = std::move(body);
  return answer;
}
inline Answer status(int code, std::string text = {}) {
  Answer answer;
  answer.status = code;
  answer.message = std::move(text);
  return answer;
}
Answer written(std::uint64_t index, std::uint64_t term = 0);
Answer removed(std::uint64_t index);
Answer found(std::string value, std::uint64_t index = 1);
inline Answer missing() { return ok(""); }
Answer inserted(std::uint64_t index);
Answer shard_info(std::uint32_t shard);
inline Answer no_matches() { return ok(""); }
inline Answer garbage() { return ok("\xff\xff\xff"); }
inline Answer no_message() { return {}; }
inline Answer not_leader(std::string hint = {}) {
  Answer answer = status(14, "NOT_LEADER");
  if (!hint.empty()) answer.metadata.emplace_back("leader-hint", std::move(hint));
  return answer;
}
/// The transport knows that nothing left this process.
inline Answer not_sent() {
  Answer answer = status(14, "connection refused");
  answer.sent = Sent::not_sent;
  return answer;
}
/// The connection broke after the request was sent.
inline Answer lost() { return status(14, "connection reset"); }
inline Answer timed_out() { return status(4, "Deadline Exceeded"); }
inline Answer called_off() { return status(1, "CANCELLED"); }

/// The view of a 0.1.0 server about itself.
wire::View view_of(std::size_t node, std::uint64_t epoch, const std::vector<std::uint32_t>& leads,
                   const std::vector<std::uint32_t>& follows = {});

// --- operations and their results ---

struct Write {
  Duration timeout = std::chrono::seconds{5};
  bool idempotent = false;         ///< With an automatic idempotency key.
  bool users_idempotency = false;  ///< With an idempotency key chosen by the user.
  std::optional<core::Conditional::Kind> look_first{};
  std::optional<Version> expected{};
  std::uint32_t max_rounds = 8;
  bool repeatable = false;
  std::string ordered_as{};  ///< Orders a put or remove as a write of this key; empty = of its own.
  Duration ttl{0};
  bool is_bulk = false;  ///< As an entry of a bulk call, which is `repeatable` only by default.
};
struct Read {
  Duration timeout = std::chrono::seconds{5};
  Consistency consistency = Consistency::lease;
  std::optional<std::string> text{};
  bool has_internal_timeout = false;
};

/// One operation, as its user sees it.
class Submitted {
 public:
  [[nodiscard]] bool pending() const { return state_->told == 0; }
  [[nodiscard]] bool succeeded() const { return !pending() && !state_->error; }
  /// Its error; fails the test if it has none.
  [[nodiscard]] const Error& error() const {
    REQUIRE(state_->error);
    return *state_->error;
  }
  [[nodiscard]] bool failed_with(ErrorCode code) const { return state_->error && state_->error->code == code; }
  [[nodiscard]] Version version() const { return state_->version; }
  [[nodiscard]] const std::optional<Entry>& entry() const { return state_->entry; }
  [[nodiscard]] const std::optional<Updated>& updated() const { return state_->updated; }
  [[nodiscard]] core::OpId id() const { return state_->id; }

 private:
  friend class Script;
  struct State {
    core::OpId id{};
    wire::Method method{};
    std::uint32_t shard = 0;
    TimePoint deadline{};
    bool proves_leader = true;
    int told = 0;
    std::optional<Error> error;
    Version version;
    std::optional<Entry> entry;
    std::optional<Updated> updated;
    std::function<void()> then;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

/// A request as the servers see it.
struct OnWire {
  core::CallId id{};
  wire::Method method{};
  std::size_t node = 0;
  std::uint32_t shard = 0;
  core::OpId about{};  ///< The operation whose key it carries; for a probe, the one that waits.
  std::string level;   ///< Of a get.
  bool probe = false;  ///< It is the session's own search for a leader.
  std::string token;   ///< The metadata `authorization`; empty = none.
  TimePoint started{};
  TimePoint deadline{};
  bool seen = false;       ///< By `expect`.
  bool cancelled = false;  ///< The session has cancelled it; the test must still answer it.
  core::Metadata metadata{};
  std::string suffix{};  ///< What is appended to the operation's own message.
  wire::Payload payload{};
  bool corrects = false;  ///< It is a correction, or its copy, and has started beside a write of its operation.

  /// Whether it has the time to open its shard.
  [[nodiscard]] bool opens() const { return method == a_get && deadline - started == std::chrono::minutes{15}; }
  [[nodiscard]] bool is_about(const Submitted& operation) const { return about == operation.id(); }
};

/// Counts the calls of a callback that has no result.
class Called {
 public:
  [[nodiscard]] int times() const { return *times_; }
  explicit operator bool() const { return *times_ > 0; }

 private:
  friend class Script;
  std::shared_ptr<int> times_ = std::make_shared<int>(0);
};

/// The answer to a `wait_ready`.
class Readiness {
 public:
  [[nodiscard]] bool pending() const { return !*result_; }
  [[nodiscard]] bool ready() const { return *result_ && (*result_)->has_value(); }
  [[nodiscard]] bool failed_with(ErrorCode code) const {
    return *result_ && !(*result_)->has_value() && (*result_)->error().code == code;
  }
  [[nodiscard]] const Error& error() const { return (*result_)->error(); }

 private:
  friend class Script;
  std::shared_ptr<std::optional<Result<void>>> result_ = std::make_shared<std::optional<Result<void>>>();
};

/// A session whose users, servers and clock are controlled by the test.
class Script {
 public:
  explicit Script(ClientOptions options, std::uint64_t seed = 1)
      : options_(options), session_(options, seed, {.time_in_repeated_turns = [this](TimePoint) { return repeated; }}) {
    session_.start(now_);
    settle();
  }
  Script(const Script&) = delete;
  Script& operator=(const Script&) = delete;

  // Users.
  Submitted put(std::uint32_t shard, Write write = {}) { return submit(a_put, shard, write); }
  Submitted remove(std::uint32_t shard, Write write = {}) { return submit(a_remove, shard, write); }
  Submitted get(std::uint32_t shard, Read read = {});
  Submitted insert_vector(Write write = {});
  Submitted search_vectors(Read read = {}) { return read_vectors(a_search, std::move(read)); }
  Submitted get_vector(Read read = {}) { return read_vectors(a_vector_get, std::move(read)); }
  Submitted snapshot(std::uint32_t shard, Duration timeout = std::chrono::seconds{5}) {
    return administer(a_snapshot, shard, timeout);
  }
  Submitted transfer(std::uint32_t shard, Duration timeout = std::chrono::seconds{5}) {
    return administer(a_transfer, shard, timeout);
  }
  /// `key` makes several updates work on one key; none = its own.
  Submitted update(std::uint32_t shard, std::function<Change(const std::optional<Entry>&)> function, Write write = {},
                   std::string key = {});
  void cancel(const Submitted& operation) {
    session_.cancel(operation.id(), now_);
    settle();
  }
  /// Runs `then` inside the operation's callback.
  void when_told(const Submitted& operation, std::function<void()> then) { operation.state_->then = std::move(then); }
  Called drain();
  Readiness wait_ready(Need need, Duration timeout = std::chrono::seconds{5});
  void close(Duration grace = Duration{0}) {
    session_.close(grace, now_);
    settle();
  }

  // Servers. `expect` takes the oldest request that no `expect` has taken.
  OnWire expect(wire::Method method, std::optional<std::size_t> node = std::nullopt);
  /// Takes the reads that accompany a conditional write, and leaves them unanswered. No other read may be new.
  void skip_rechecks();
  /// Whether `expect` has taken all requests in flight.
  [[nodiscard]] bool quiet() const;
  void answer(const OnWire& request, Answer answer);
  /// Waits until the request's deadline, and then does what a transport does: asks the session whether it times out.
  void reach_deadline(const OnWire& request);
  [[nodiscard]] bool cancelled(const OnWire& request) const { return on_wire_.at(request.id).cancelled; }
  /// The requests that have no answer yet, oldest first.
  [[nodiscard]] std::vector<OnWire> unanswered() const;
  /// Answers the requests for the client's own keys, which the test then does not see. A test of those resets it.
  std::optional<OwnKeyServer> own_keys{std::in_place};

  // Connections.
  void begin_outage(std::size_t node) {
    session_.on_outage(address_of(node), {"Connection refused", core::Incident::connection_refused}, now_);
    settle();
  }
  void end_outage(std::size_t node) {
    session_.on_outage_end(address_of(node), now_);
    settle();
  }
  int reconnects = 0;
  int new_starts = 0;  ///< The reconnects that start over.

  // Topology streams.
  [[nodiscard]] bool streaming(std::size_t node) const { return streams_.count(node) != 0; }
  void show(std::size_t node, const wire::View& view);
  /// The next view of the node about itself: which shards it leads, and which it only has.
  void claims(std::size_t node, std::vector<std::uint32_t> leads, std::vector<std::uint32_t> follows = {}) {
    show(node, view_of(node, ++epoch_, std::move(leads), std::move(follows)));
  }
  void end_stream(std::size_t node, int code = 14, std::string text = "connection reset", core::Incident incident = {},
                  core::Sent sent = core::Sent::unknown);
  /// Ends all streams the session has cancelled.
  void end_cancelled_streams();
  [[nodiscard]] std::size_t open_streams() const { return streams_.size() + cancelled_streams_.size(); }

  void reopen_streams() {
    session_.reopen_streams(now_);
    settle();
  }

  /// The token that the stream to a node carries; empty = none.
  [[nodiscard]] const std::string& stream_token(std::size_t node) const { return stream_tokens_.at(node); }

  // The token source. `asked` lists its requests; these functions answer the latest one.
  void give_token(std::string text, std::optional<Duration> lifetime = {});
  void refuse_token(std::string why);
  std::vector<core::TokenCache::Ask> asked;

  // Time. `wait` fires each timer on time. `oversleep` simulates a blocked loop: all due timers fire at the end.
  // `block` only advances the clock, so that replies can arrive before the overdue timers fire.
  void wait(Duration time);
  void oversleep(Duration time);
  void block(Duration time) { now_ += time; }
  [[nodiscard]] TimePoint now() const { return now_; }
  Duration repeated{0};  ///< The thread's total time in repeated turns.

  // The delivered events.
  std::vector<TopologyEvent> topology;
  std::vector<ConnectionEvent> connections;
  std::vector<WarningEvent> warnings;
  std::vector<core::Observation> observations;  ///< With an observer in the options.

  /// The trace context of what is submitted from now on.
  std::shared_ptr<const TraceContext> trace;

  [[nodiscard]] core::Session& session() { return session_; }
  [[nodiscard]] const core::Counters& counters() const { return session_.counters(); }
  [[nodiscard]] std::int32_t leader(std::uint32_t shard) const { return session_.cluster()->shards[shard].leader; }
  /// The number of operations whose callback has not run.
  [[nodiscard]] std::size_t pending() const;
  [[nodiscard]] const std::vector<Submitted>& submitted() const { return submitted_; }

 private:
  Submitted submit(wire::Method method, std::uint32_t shard, const Write& write);
  Submitted submit(core::Request request, Duration timeout, std::string key);
  Submitted read_vectors(wire::Method method, Read read);
  Submitted administer(wire::Method method, std::uint32_t shard, Duration timeout);
  [[nodiscard]] core::OpId about(const core::Call& call) const;
  [[nodiscard]] static std::string level_of(const core::Call& call);
  core::Callback callback_of(const Submitted& submitted);
  void settle();
  void execute(core::Action action);
  void check_start(const core::Call& call, const OnWire& request) const;
  void deliver(core::Completion completion);
  void record(TopologyEvent event);

  ClientOptions options_;
  core::Session session_;
  TimePoint now_{std::chrono::hours{1}};
  std::uint64_t epoch_ = 0;
  bool settling_ = false;
  std::vector<Submitted> submitted_;  // by id, from 1
  std::map<core::CallId, OnWire> on_wire_;
  std::deque<core::Reply> own_replies_;
  std::map<std::size_t, core::WatchId> streams_;
  std::map<std::size_t, std::string> stream_tokens_;
  std::vector<core::WatchId> cancelled_streams_;
  std::map<std::uint32_t, std::string> leaders_;
};

/// A script in which node 0 leads the shards 0 and 1, as a view of each node said.
template <class Base = Script>
struct Led : Base {
  explicit Led(ClientOptions options) : Base(options) {
    for (std::size_t node = 0; node < options.nodes.size(); ++node)
      this->claims(node, node == 0 ? std::vector<std::uint32_t>{0, 1} : std::vector<std::uint32_t>{});
  }
  explicit Led(std::size_t count = 1) : Led(watched_nodes(count)) {}
};

/// Makes the node the known leader of the shard, by an answer.
void lead(Script& script, std::uint32_t shard, std::size_t node);

}  // namespace norikv::test
