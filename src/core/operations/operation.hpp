#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/observer.hpp>

#include "core/ids.hpp"
#include "core/operations/request.hpp"
#include "core/operations/status_policy.hpp"
#include "core/routing/rounds.hpp"
#include "core/timer_queue.hpp"
#include "core/writes/fate.hpp"

namespace norikv::core {

/// One operation from submit to its end: what it sends next, what it waits for, and what it has met. It decides what a
/// failed attempt means; the session (its owner) carries that out. A search for a leader is an operation of the
/// session's own, without a callback.
class Operation {
 public:
  enum class Origin : std::uint8_t { user, session };
  Operation(Request&& what, Callback&& whom_to_tell, Origin from);

  /// The stages of a write. What only reads has the second one alone.
  enum class Stage : std::uint8_t {
    first_read,  ///< It reads its key: for its condition, or to know later what was there before.
    request,     ///< It sends the request itself.
    read_back,   ///< It reads its key again: whether the acknowledged write is there.
  };
  void enter(Stage next);
  struct Acknowledgement {
    Version version{};
    TimePoint at{};
    std::optional<WatchId> stream{};  ///< To its node, which was open then.
    Duration round_trip{};            ///< To its node, at least.
    bool interrupted = false;         ///< A read-back has failed since.
  };
  /// Enters the last stage. None: the write has had no answer.
  void read_back(const std::optional<Acknowledgement>& acknowledgement);
  /// Reads its key once more before it is sent.
  void read_again();

  /// What it waits for, always one thing. A request of it may be on the wire meanwhile, without an answer for long.
  enum class Waits : std::uint8_t {
    turn,      ///< For its turn among the writes.
    decision,  ///< For what its user's function wants to store.
    token,     ///< For a token.
    leader,    ///< For the search for the leader of its shard.
    slot,      ///< For a free slot at the node that it is to be sent to.
    pause,     ///< For the end of a pause.
    answer,    ///< For the answer to a request.
  };
  /// How far it is, as its user is told.
  [[nodiscard]] Phase phase() const;

  /// What to do after a failed attempt.
  struct Decision {
    enum class Kind : std::uint8_t {
      go_on,       ///< Find a node: the leader, or wait for one.
      repeat,      ///< Send to the node that answered, at once.
      wait,        ///< Wait until `until`, then go on.
      read_again,  ///< Read the key again, for it has changed.
      finish,      ///< It is over: `last_error`.
    };
    Kind kind = Kind::finish;
    TimePoint until{};
  };
  /// What a decision depends on beside the verdict.
  struct Situation {
    const RetryOptions& retry;
    const Rounds& rounds;
    std::size_t node = 0;     ///< That was asked.
    bool hinted = false;      ///< It named another node, which is worth following.
    std::uint64_t token = 0;  ///< Which token the attempt carried; 0 = none.
    bool moved = false;       ///< The node has not answered, and another one leads the shard now.
    Duration settle{0};       ///< How long a write must stay away from its shard after an unknown outcome.
    TimePoint now{};
    double fraction = 1;  ///< A random number in (0, 1].
  };
  [[nodiscard]] Decision after(const Verdict& verdict, const Situation& situation);

  void record_attempt(const std::string& node, ErrorCode outcome, std::string_view detail, Duration duration);
  /// The error it ends with after its last failed attempt.
  [[nodiscard]] Error last_error() const { return error_of(failures_.last); }
  [[nodiscard]] Error error_of(const Verdict& verdict) const;
  /// The error for an end from outside: out of time, cancelled, closed, refused.
  [[nodiscard]] Error ended(ErrorCode code, std::string_view why) const;

  /// Whether it waits for its turn among the writes: it writes, or may come to do so.
  [[nodiscard]] bool writes() const { return request.effect() == Effect::write; }
  /// What the attempt at hand does to the server.
  [[nodiscard]] Effect effect() const { return effect_of(step.method); }
  /// Whether a write may have taken effect: it is on the wire, had no answer, or was acknowledged.
  [[nodiscard]] bool may_be_applied() const {
    return (on_wire() && effect() == Effect::write) || writing.outcome_unknown || writing.acknowledged;
  }
  /// Whether carrying the attempt out twice is the same as once.
  [[nodiscard]] bool repeatable() const { return effect() == Effect::read || request.has_idempotency_key; }
  /// Whether only a leader answers the attempt with success.
  [[nodiscard]] bool proves_leader() const { return effect() == Effect::write || request.proves_leader(); }
  /// Whether nobody but this client compares the key with what the write wants to find there.
  [[nodiscard]] bool checks_alone() const { return request.conditional && !request.conditional->server_checks; }
  /// Whether the attempt at hand reads a key only to find out later, or now, whether a write of it is there.
  [[nodiscard]] bool reads_for_write() const {
    return stage == Stage::read_back || (stage == Stage::first_read && !request.conditional);
  }
  /// Whether it asks one node after the other for what it is about. (A search reads a key, and that would create a
  /// shard that administration only wants to ask about.)
  [[nodiscard]] bool asks_around() const { return wire::is_admin(request.method); }

  [[nodiscard]] bool on_wire() const { return calls.first != CallId{}; }
  [[nodiscard]] bool twice_on_wire() const { return calls.second != CallId{}; }
  void add_call(CallId id) { (on_wire() ? calls.second : calls.first) = id; }
  void drop_call(CallId id) {
    if (id == calls.first)
      calls.first = std::exchange(calls.second, CallId{});
    else if (id == calls.second)
      calls.second = CallId{};
  }

  // What nodes have told it.
  /// Whether the node has refused it since its last pause.
  [[nodiscard]] bool refused_by(std::size_t node) const;
  [[nodiscard]] const std::vector<std::size_t>& refusing() const { return heard_.refusals; }
  [[nodiscard]] std::uint32_t hint_hops() const { return heard_.hint_hops; }
  /// When the node may be asked again, as it has asked for.
  [[nodiscard]] TimePoint not_before(std::size_t node) const;
  /// A pause is over: everybody may have learned something meanwhile.
  void forget_refusals();
  /// Marks the nodes that it knows by their numbers.
  void mark_nodes(std::vector<bool>& marks) const;
  /// Nobody is left to be asked in this round: when the next one begins.
  [[nodiscard]] TimePoint next_round(const Backoff& backoff, TimePoint now, double fraction) const;
  [[nodiscard]] const Verdict& last_verdict() const { return failures_.last; }
  /// Whether the last server was out of something, and is left alone for a while.
  [[nodiscard]] bool throttled() const { return failures_.last.failure == Failure::throttled; }
  /// Whether the last node refused both names of the consistency level.
  [[nodiscard]] bool every_dialect_refused() const { return failures_.every_dialect_refused; }

  /// What an attempt sends.
  struct Step {
    wire::Method method{};
    wire::Payload payload;
  };
  struct Calls {
    CallId first{};
    CallId second{};  ///< Beside the first, which has had no answer for a while.
  };
  struct Route {
    bool searching = false;    ///< It goes around all nodes for the leader, and others wait for what it finds.
    bool wants_leader = true;  ///< Only the leader will do.
    std::optional<std::size_t> prefer{};     ///< Ask this node once more: it may know the idempotency key.
    std::optional<std::size_t> hinted{};     ///< The node that one which refused has named, until it is asked.
    std::optional<std::size_t> asked{};      ///< The last one.
    std::optional<std::size_t> queued_at{};  ///< Where it waits for a slot.
    Rotation rotation{};
    AttemptReason reason{};           ///< Why the next attempt is made.
    std::uint64_t refused_token = 0;  ///< The last token that it was refused; 0 = none.
  };
  struct Writing {
    bool has_place = false;                         ///< Its turn has come.
    bool outcome_unknown = false;                   ///< Some attempt may have been applied.
    Verdict unanswered{};                           ///< Why that is not known.
    TimePoint settled{};                            ///< Until then the last one may still be applied.
    bool unreadable = false;                        ///< The server lets nobody read its key: an acknowledgement counts.
    std::optional<Before> before{};                 ///< What its key had ...
    TimePoint read_at{};                            ///< ... at this time.
    TimePoint sent{};                               ///< The last time.
    TimePoint turn_ends{};                          ///< Of the turn in which it has read its key again.
    std::optional<Acknowledgement> acknowledged{};  ///< Until a read-back shows that it had no effect.
    std::string new_idempotency_key{};  ///< In place of the one in its payload: the server takes that write for done.
  };
  struct Timers {
    TimerId deadline;
    TimerId wake;
    TimerId second;
  };
  struct History {
    std::vector<Attempt> attempts{};
    std::uint32_t made = 0;
    std::uint32_t launched = 0;  ///< Those on the wire included.
  };
  /// Of the session's registry.
  struct Links {
    std::uint64_t generation = 0;  ///< Which drain barrier it belongs to.
    Operation* newer = nullptr;    ///< Of the operations on its shard.
    Operation* older = nullptr;
    bool can_go_on = false;
  };

  Request request;
  Callback callback;
  const bool internal;
  Stage stage{};
  Step step;
  Waits waits = Waits::turn;
  Calls calls;
  Route route;
  Writing writing;
  Timers timers;
  History history;
  Links links;

 private:
  struct Pushback {
    std::size_t node = 0;
    TimePoint not_before{};
  };
  struct Heard {
    std::vector<std::size_t> refusals{};        // since the last pause
    std::vector<std::size_t> level_refusals{};  // of nodes that do not know the level in one dialect
    std::vector<Pushback> pushbacks{};          // one of each node
    std::uint32_t hint_hops = 0;                // since the last pause
    bool shard_exists = false;
  };
  struct Failures {
    std::uint32_t refused = 0;
    std::uint32_t unreachable = 0;
    std::uint32_t ambiguous = 0;
    std::uint64_t first_refused_token = 0;  // another one is tried, once
    bool every_dialect_refused = false;
    Verdict last{};
  };

  [[nodiscard]] Decision wait(const Backoff& backoff, std::uint32_t retry, Duration at_least,
                              const Situation& situation) const;
  void note_pushback(std::size_t node, TimePoint not_before);

  wire::Payload read_;  // of its key
  Heard heard_;
  Failures failures_;
};

/// Attempts of an error beyond this many are left out in the middle: the first ones and the last ones tell the story.
inline constexpr std::size_t max_recorded_attempts = 16;

/// Appends to a list of attempts, keeping it within `max_recorded_attempts`.
void append_attempt(std::vector<Attempt>& attempts, Attempt attempt);

}  // namespace norikv::core
