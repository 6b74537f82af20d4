#pragma once

#include <cstddef>
#include <deque>
#include <memory_resource>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include <norikv/cluster.hpp>
#include <norikv/observer.hpp>
#include <norikv/update.hpp>

#include "core/ids.hpp"
#include "core/operations/request.hpp"
#include "core/token_cache.hpp"
#include "core/transport.hpp"

namespace norikv::core {

// Actions: commands for the transport.
struct StartWatch {
  WatchId id{};
  std::string address;
  Metadata metadata{};
};
struct CancelCall {
  CallId id{};
};
/// See `Transport::cancel_if_unsent`.
struct CancelIfUnsent {
  CallId id{};
};
struct CancelWatch {
  WatchId id{};
};
/// Keeps the connections to these nodes and drops all others.
struct Retain {
  std::vector<std::string> addresses;
};
/// See `Transport::reconnect`.
struct Reconnect {
  std::string address;
  bool starts_over = false;  ///< `Transport::start_over` comes first.
};
using Action = std::variant<Call, StartWatch, CancelCall, CancelIfUnsent, CancelWatch, Retain, Reconnect>;

// Deliveries: callbacks and events for the user, in the order in which they arose.
struct Completion {
  Callback callback;
  Outcome outcome;
  std::optional<Ticket> ticket;            ///< To be released in `Admission`; none if it was not admitted.
  std::optional<std::uint64_t> written{};  ///< The `Request::key` of a write, however it has ended.
};
struct ReadyResult {
  ReadyCallback callback;
  Result<void> result;
};
/// A task that runs in order with the other deliveries: a drain barrier, or a new subscriber's replay.
struct Deferred {
  Task task;
};
/// A call of the user's update function. The driver runs `update` with `found`, unless `Session::undecided` shows that
/// the operation has ended, and passes the result to `Session::on_decided`.
struct Decide {
  OpId operation{};
  std::optional<Entry> found;
  UpdateFunction update;
  bool wants_idempotency_key = false;  ///< The driver must generate a new one for this round's put.
  std::size_t key_size = 0;
  bool allows_ttl = false;
  bool corrects = false;  ///< `found` is the entry that the previous round is about to overwrite.
};
/// An event for the observer. It precedes the callback of its operation.
using Observation = std::variant<OperationStart, AttemptStart, AttemptEnd, RetryPlan, OperationEnd>;
[[nodiscard]] inline WarningEvent warning(WarningKind kind, std::uint32_t shard, std::string node,
                                          std::string message) {
  return {.kind = kind, .node = std::move(node), .shard = shard, .version = {}, .message = std::move(message)};
}

/// A call of the token source. The driver skips it if `Session::awaits` is false.
struct AskToken {
  TokenCache::Ask ask;
};
using Delivery = std::variant<Completion, ReadyResult, Deferred, Decide, TopologyEvent, ConnectionEvent, WarningEvent,
                              MemberEvent, Observation, AskToken>;

/// The session's outputs. Its parts append to them, and the driver executes them after the input has returned, so the
/// session is never re-entered.
class Output {
 public:
  explicit Output(std::pmr::memory_resource* memory) : deliveries(memory) {}

  /// The result is valid until the next call.
  [[nodiscard]] std::span<Action> take_actions() {
    taken_.clear();
    taken_.swap(actions);
    return taken_;
  }

  std::vector<Action> actions;
  std::pmr::deque<Delivery> deliveries;

 private:
  std::vector<Action> taken_;
};

}  // namespace norikv::core
