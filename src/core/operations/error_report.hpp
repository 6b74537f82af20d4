#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/error.hpp>

#include "core/operations/obstacle.hpp"
#include "core/operations/status_policy.hpp"

// Chooses the cause and the words of the error of an operation in the session, whose parts only collect facts. Work
// that fails before it reaches the session gets its error in src/flow or src/client.
//
// No code rewrites or searches a finished message: what the command and Node need is a field or a cause of `Error`.
namespace norikv::core {

/// The event that has ended an operation.
enum class Ending : std::uint8_t {
  // The text of these four is `Verdict::detail`.
  attempt_failed,  ///< A failed attempt is not retried.
  interrupted,     ///< A cancellation, a close, or a failure of the token source or of the update function.
  out_of_time,     ///< The deadline has passed. The verdict may be that of the last attempt.
  still_failing,   ///< The operation is reported before its user's timeout. See `report_present_failure`.

  all_nodes_down,   ///< With `fail_fast`. The verdict has the cause and the text.
  separate_stores,  ///< Two nodes do not share their data. The verdict has the text.
  // The queue of its shard has refused a write.
  queue_full,
  would_time_out,
  waited_too_long,

  // A read of the key has ended a write.
  condition_failed,       ///< `Verdict::mismatch` has the versions.
  not_stored,             ///< The shard loses every repetition of the write.
  not_visible,            ///< The read-back does not show the write, and does not prove its loss.
  replaced,               ///< The read-back shows another client's write, and this one is not sent again.
  overwrote,              ///< A recheck has shown another client's write, over which this conditional one is stored.
  restored,               ///< The same, and a correction has brought the other client's value back.
  read_denied,            ///< The client may not read the key. `Verdict::detail` has the refusal.
  not_readable,           ///< A vector write was acknowledged, and no read can confirm it.
  leader_changed,         ///< The read-back does not show the write, and the leader has changed since.
  lost_by_former_leader,  ///< The leader lost the write and was then replaced.
};

/// What is known about a write. For a read, every member has its default.
struct WriteSummary {
  bool may_be_applied = false;               ///< By an attempt that is in flight or has ended.
  bool acknowledged = false;                 ///< The server has acknowledged the write, and no read has confirmed it.
  bool has_seen_other_write = false;         ///< A recheck has found another client's entry.
  std::uint32_t losses = 0;                  ///< The writes that the shard has lost in a row.
  bool own_idempotency_key = false;          ///< The user chose the idempotency key.
  bool could_be_repeatable = false;          ///< The option `repeatable` applies to this write, and is not set.
  bool key_is_busy = false;                  ///< Most writes in the queue of the shard wait for this write's key.
  bool one_at_a_time = false;                ///< `WriteOptions::in_flight_per_shard` is 1.
  bool combines = false;                     ///< `WriteOptions::combine` is in effect.
  std::optional<Duration> timer_lateness{};  ///< Set if a slow loop limits the writes of the shard (`LateTimers`).
};

/// What is known about an operation and its shard when the operation fails.
struct ErrorFacts {
  Ending ending = Ending::attempt_failed;
  Verdict verdict{};
  std::uint32_t shard = 0;
  Phase phase = Phase::queued;
  bool writes = false;
  std::optional<Version> expected{};  ///< The version that a put requires.
  WriteSummary write{};

  std::vector<Attempt> attempts{};  ///< Failed attempts, including those of the leader search that it waits for.
  std::uint32_t attempts_made = 0;
  std::uint32_t own_attempts = 0;    ///< Those that are not of the search. They come first.
  std::string node{};                ///< The node that was asked last.
  bool shard_may_not_exist = false;  ///< The shard count is unknown, and may be too small for `shard`.
  bool has_recovered = false;        ///< A request of the operation has succeeded after its last failure.
  bool searches_leader = false;      ///< The operation asks the nodes for the leader.
  bool awaits_search = false;        ///< The operation waits while another one asks the nodes.
  /// `opening_node` answers promptly. Requests count as openings only because the shard count is not proven.
  bool awaits_shard_count = false;
  bool has_given_shards = false;  ///< The user has given a number of shards.
  std::string opening_node{};     ///< The node that is probably opening the shard; empty if there is none.
  /// Whether the operation waits for the lock of `opening_node`, or for another client because it may not take that.
  enum class Lock : std::uint8_t { needless, awaited, denied };
  Lock lock = Lock::needless;
  std::uint32_t wrong_shards = 0;    ///< `ClientOptions::total_shards` if a view has refuted it, otherwise 0.
  std::string token_failure{};       ///< Why the token source has failed, if the operation lacks a valid token.
  Duration noticed_late{0};          ///< How long after the deadline the client noticed it.
  std::optional<Obstacle> outage{};  ///< Set if connecting to every node fails at present.
  std::string named_leader{};        ///< The leader that the last refusal has named; empty if it has named none.
  bool has_only_down_nodes = false;  ///< The health of every node is `down`.
  bool is_server_silent = false;     ///< Every node is down, or has stopped sending its views and answers.
  bool may_be_cluster = false;       ///< See `ClusterState::may_be_cluster`.
  bool lacks_token = false;          ///< The operation has no request in flight, and operations wait for a token.
};

/// A timer that fires this late means that the application has blocked the loop.
inline constexpr Duration noticeable_delay = std::chrono::milliseconds{100};

/// How many bytes of a server's or transport's text an error quotes.
inline constexpr std::size_t max_detail = 200;

/// The error of an operation. Its message names each likely cause, the most likely one first, and then the ending.
[[nodiscard]] Error report_error(const ErrorFacts& facts);

/// The error of a read that has not succeeded so far. It has the code and the words of the latest failure, because no
/// timeout of the user has passed. The ending and the verdict in `facts` are ignored.
[[nodiscard]] Error report_present_failure(ErrorFacts facts);

/// None if the error concerns only this operation, or is a timeout without a known reason.
[[nodiscard]] std::optional<Obstacle> obstacle_of(const ErrorFacts& facts);

/// Puts the obstacle of an earlier operation in front of a timeout that has no cause but a slow loop.
void explain_timeout(Error& error, const Obstacle& obstacle);

/// Adds to the error of a write that a slow loop limits its shard, if that can have caused the error.
void name_slow_loop(Error& error, std::optional<Duration> timer_lateness);

[[nodiscard]] constexpr bool is_connect_failure(ErrorCause cause) {
  return cause == ErrorCause::connection_refused || cause == ErrorCause::no_connection;
}

/// Adds to the error of a conditional write that its recheck has found another client's entry.
void name_overwrite(Error& error);

/// What the user can do if a client waits for a shard because it may not write the lock for openings.
[[nodiscard]] std::string remedies_for_denied_lock();

/// The words for the cause `connection_refused`.
[[nodiscard]] std::string nothing_listens_at(const std::vector<std::string_view>& addresses);

}  // namespace norikv::core
