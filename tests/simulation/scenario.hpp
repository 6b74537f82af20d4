#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <norikv/cluster.hpp>
#include <norikv/options.hpp>
#include <norikv/testing/cluster.hpp>

#include "util/random.hpp"

namespace norikv::simulation {

/// A random number generator for one aspect of a run, independent of those for other aspects.
class Dice {
 public:
  Dice(std::uint64_t seed, std::uint64_t concern) : random_(seed * 0xd1342543de82ef95 + concern * 0x2545f4914f6cdd1d) {}

  bool chance(double probability) { return probability > 0 && random_.unit() <= probability; }
  std::uint64_t below(std::uint64_t bound) { return random_.below(bound); }
  /// In [low, high].
  std::uint64_t between(std::uint64_t low, std::uint64_t high) { return low + random_.below(high - low + 1); }
  Duration up_to(Duration limit) { return random_.jitter(limit); }
  /// An exponentially distributed interval with this mean.
  Duration pause(Duration mean);

 private:
  util::Random random_;
};

/// Fault rates: probabilities per request, and mean intervals between events.
struct Faults {
  // The connection.
  double not_sent = 0;             ///< The request fails before it is sent.
  double refused_unprocessed = 0;  ///< A GOAWAY names the request as not taken.
  double broken_before = 0;        ///< The connection breaks before the request arrived ...
  double broken_after = 0;         ///< ... or after it, and the reply is lost.
  double vanished_before = 0;      ///< The same two cases without an error: the request times out.
  double vanished_after = 0;
  double proxy_before = 0;  ///< A proxy answers instead of forwarding the request ...
  double proxy_after = 0;   ///< ... or after it.
  // The server.
  double garbage = 0;       ///< The reply's body is invalid or missing.
  double scripted = 0;      ///< A status that has nothing to do with the request.
  double slow_answer = 0;   ///< The server delays the request before processing it.
  double hostile_hint = 0;  ///< Of NOT_LEADER answers: a leader hint that is wrong.
  double commit_timeout = 0;
  std::optional<std::uint32_t> dropping_shard;  ///< It acknowledges and drops every write, to the end of the run ...
  Duration drops_after{0};                      ///< ... from this time on.

  // Events; zero = never.
  Duration outage{0};       ///< A node stops, or freezes, for a while ...
  bool freezes = true;      ///< ... or only stops.
  Duration partition{0};    ///< A client and a node don't reach each other for a while.
  Duration reset{0};        ///< All of a client's connections to a node break.
  Duration move{0};         ///< A shard's leader moves.
  Duration stream_end{0};   ///< A topology stream ends, mostly with OK.
  Duration stale_view{0};   ///< A stream sends an outdated view.
  Duration node_change{0};  ///< A user calls `set_nodes`.
  Duration stall{0};        ///< A client's loop is blocked for a while.
  Duration new_route{0};    ///< The delay of a client's links changes.
};

/// Protocol details that differ between servers.
struct Dialects {
  bool hint_is_id = false;           ///< "node1-shard3" instead of an address.
  bool hint_key_is_vectors = false;  ///< `x-norikv-leader` instead of `leader-hint`.
  bool hints = true;
  bool not_leader_is_precondition = false;
  bool missing_is_not_found = false;
  bool says_it_keeps_writes = false;  ///< As the test cluster does in the profile `replicated`.
  bool says_it_keeps_vectors = false;
  bool sdk_levels = false;  ///< It knows "lease", "linearizable" and "stale_ok" instead of the server's names.
};

/// The behaviour of the token source, and how tokens become invalid.
struct TokenBehaviour {
  Duration latency{0};  ///< Maximum response time of the source.
  std::optional<Duration> lifetime;
  double fails = 0;        ///< Probability that the source returns an error ...
  double useless = 0;      ///< ... or an invalid token ...
  double silent = 0;       ///< ... or does not answer.
  double refused = 0;      ///< Probability that a server revokes a token, for all servers.
  Duration revocation{0};  ///< Mean interval at which all tokens are revoked; zero = never.
};

/// The configuration of a run, derived from its seed. Random events during the run use the same seed.
struct Scenario {
  std::uint64_t seed = 0;
  testing::ClusterConfig cluster;
  ClientOptions options;
  bool from_url = false;  ///< The options are those of a URL, with or without a hint at the number of shards.
  /// A proxy gives the client a lock of its own, which answers at once. The offsets that it measures are wrong.
  bool has_private_own_keys = false;
  bool may_write = true;        ///< Otherwise a proxy denies the client's writes.
  bool stays = false;           ///< The program tells its client that it will wait for the close, as the command does.
  bool awaits_openings = true;  ///< Of a program in the shared scenario, when it closes its client.
  Faults faults;
  Dialects dialects;
  TokenBehaviour tokens;  ///< In use if the options have a source.
  std::size_t clients = 1;
  std::size_t keys = 4;
  Duration latency{0};               ///< Minimum one-way network latency.
  Duration jitter{0};                ///< Maximum additional random latency.
  std::size_t bytes_per_second = 0;  ///< Of each direction of each link; 0 = unlimited.
  Duration service_time{0};          ///< A node takes one request after another, and needs this time for each.
  Duration think{0};                 ///< Mean pause between user actions.
  Duration chaos{0};                 ///< How long faults happen.
  Duration typical_timeout{0};
  std::uint32_t translated = 0;  ///< Bit mask of the nodes that `address_translator` resolves.
  bool conditions = true;        ///< Whether users write with preconditions.
  double looks = 0;              ///< Share of writes that read first: updates, `absent`, conditional removes.
  double repeatable = 0;         ///< Share of plain writes that are repeatable.
  double by_key = 0;             ///< Share of puts and removes that are ordered by key only.
  double reused = 0;             ///< Share of idempotency keys that users choose and may reuse.
  double with_ttl = 0;           ///< Share of values with a time to live.
  double snapshots = 0;          ///< How often users ask for a snapshot instead of something else.
  double bulks = 0;              ///< How often users make a bulk call.
  double vectors = 0;            ///< How often users work with a vector.
  bool idempotency = true;       ///< Whether users give idempotency keys.
  bool closes_in_chaos = false;  ///< A client is closed before the faults are over.
  bool leaders_possible = true;  ///< Whether shards find leaders at all.

  /// Whether a successful write cannot be lost: the server is correct, or the client reads writes back, or there is
  /// only one client and its writes do not overlap.
  [[nodiscard]] bool writes_are_safe() const;
  /// Whether the server may lose writes that the client does not read back.
  [[nodiscard]] bool loses_writes() const;
  /// Whether the server may lose writes, and the client is to confirm them.
  [[nodiscard]] bool must_confirm() const;
  [[nodiscard]] std::string describe() const;
};

[[nodiscard]] Scenario draw_scenario(std::uint64_t seed);
/// Gives the scenario the options of a URL that names all nodes, and sometimes sets `writes` or `repeatable`.
void use_url(Scenario& scenario, Dice& dice);
/// Gives a quarter of the scenarios the options of a URL, and pins the right number of shards in some others.
/// A fifth of all get `fail_fast`.
void draw_origin_of_options(Scenario& scenario);
/// "127.0.0.1:7447" and up.
[[nodiscard]] const std::string& address_of_node(std::size_t node);
/// None if it is no address of a node.
[[nodiscard]] std::optional<std::size_t> node_of_address(std::string_view address);
/// The node that is believed to lead a shard; -1 = none.
[[nodiscard]] std::int32_t believed_leader(const ClusterView& view, std::uint32_t shard);
/// The view's entry for a node; null if it is absent.
[[nodiscard]] const NodeView* find_node(const ClusterView& view, std::size_t node);
inline constexpr std::uint16_t first_port = 7447;

}  // namespace norikv::simulation
