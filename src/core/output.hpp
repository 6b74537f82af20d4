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

// What the session asks of the transport.
struct StartWatch {
  WatchId id{};
  std::string address;
  Metadata metadata{};
};
struct CancelCall {
  CallId id{};
};
struct CancelWatch {
  WatchId id{};
};
/// Connections to these nodes, and to no others.
struct Retain {
  std::vector<std::string> addresses;
};
using Action = std::variant<Call, StartWatch, CancelCall, CancelWatch, Retain>;

// What the session has for users, in the order in which it came about.
struct Completion {
  Callback callback;
  Outcome outcome;
  std::optional<Ticket> ticket;  ///< What admission gives back; none if it refused.
};
struct ReadyResult {
  ReadyCallback callback;
  Result<void> result;
};
/// A task that keeps its place among the deliveries: a drain barrier, a new subscriber's replay.
struct Deferred {
  Task task;
};
/// An update asks its user what to store. The driver runs `update` with `found` unless `undecided` says that the
/// operation has ended, and hands both back to `on_decided`.
struct Decide {
  OpId operation{};
  std::optional<Entry> found;
  UpdateFunction update;
  bool wants_idempotency_key = false;  ///< A fresh one, for what is stored in this round.
  std::size_t key_size = 0;
};
/// For the observer, in its place before the callback that it is about.
using Observation = std::variant<OperationStart, AttemptStart, AttemptEnd, RetryPlan, OperationEnd>;
/// The token source has to be asked, unless nobody awaits it any more.
struct AskToken {
  TokenCache::Ask ask;
};
using Delivery = std::variant<Completion, ReadyResult, Deferred, Decide, TopologyEvent, ConnectionEvent, WarningEvent,
                              Observation, AskToken>;

/// What a session has for the outside. Its parts append; the driver carries it out after the input has returned, so
/// nothing is ever re-entered.
class Output {
 public:
  explicit Output(std::pmr::memory_resource* memory) : deliveries(memory) {}

  /// Kept until the next time.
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
