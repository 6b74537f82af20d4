#include <array>
#include <map>

#include "stories/story.hpp"
#include "support/write_modes.hpp"

namespace norikv::failover_test {

// A node dies, comes back, another one freezes and thaws, while 64 operations are in flight all the time.
using namespace norikv::test;

namespace {

constexpr std::uint32_t shards = 16;
constexpr Duration election = 300ms;
constexpr Duration outage = 1500ms;
constexpr Duration longest_gap = election + 500ms;

enum class Kind : std::uint8_t { read, write_with_key, write_without_key };

/// What was written to one key: the values are the numbers of its writes.
struct History {
  std::string key;
  std::uint32_t shard = 0;
  int submitted = 0;     // the number of the last write that was submitted
  int acknowledged = 0;  // the last one that was acknowledged
  int acknowledgements = 0;
  int ambiguous = 0;  // writes that may have been applied
};

struct Shard {
  explicit Shard(TimePoint start) : any(start), reads(start), writes(start) {}
  Gap any, reads, writes;
};

/// Whether the two writers of a shard use idempotency keys: both, none, or one of them. Leaders are assigned in turn,
/// so every node leads shards of each sort.
enum class Sort : std::uint8_t { keys, no_keys, mixed };
Sort sort_of(std::uint32_t shard) { return static_cast<Sort>(shard / 3 % 3); }

/// Four workers per shard, each with one operation in flight: two writers, and a reader of what each of them writes.
class Traffic {
 public:
  explicit Traffic(Client& client) : client_(client), shards_(shards, Shard{std::chrono::steady_clock::now()}) {
    histories_.reserve(2 * shards);
    for (std::uint32_t shard = 0; shard < shards; ++shard) {
      for (std::string& key : keys_of(shard, 2, shards)) histories_.push_back({std::move(key), shard});
    }
  }
  void start() {
    for (std::size_t i = 0; i < histories_.size(); ++i) {
      const Sort sort = sort_of(histories_[i].shard);
      const bool with_key = sort == Sort::keys || (sort == Sort::mixed && i % 2 == 0);
      write(histories_[i], with_key ? Kind::write_with_key : Kind::write_without_key);
      read(histories_[i], 0);
    }
  }
  void stop() { stopped_ = true; }
  [[nodiscard]] bool idle() const { return in_flight_ == 0; }
  [[nodiscard]] int in_flight() const { return in_flight_; }
  [[nodiscard]] const std::vector<History>& histories() const { return histories_; }
  [[nodiscard]] const std::vector<Shard>& shard_gaps() const { return shards_; }
  [[nodiscard]] const std::vector<std::pair<Kind, Error>>& errors() const { return errors_; }
  [[nodiscard]] const std::vector<std::string>& wrong_reads() const { return wrong_reads_; }
  [[nodiscard]] int succeeded(Kind kind) const { return succeeded_[static_cast<std::size_t>(kind)]; }

 private:
  void ended(Kind kind, std::uint32_t shard) {
    const auto now = std::chrono::steady_clock::now();
    ++succeeded_[static_cast<std::size_t>(kind)];
    shards_[shard].any.event(now);
    (kind == Kind::read ? shards_[shard].reads : shards_[shard].writes).event(now);
  }

  void write(History& history, Kind kind) {
    if (stopped_) return;
    ++in_flight_;
    const int number = ++history.submitted;
    PutOptions options;
    if (kind == Kind::write_with_key) options.idempotency_key = automatic;
    client_.put(history.key, std::to_string(number), options, [this, &history, kind, number](Result<Written> written) {
      --in_flight_;
      if (written) {
        history.acknowledged = number;
        ++history.acknowledgements;
        ended(kind, history.shard);
      } else {
        if (written.error().maybe_applied) ++history.ambiguous;
        errors_.emplace_back(kind, written.error());
      }
      write(history, kind);
    });
  }

  /// A read sees no value older than the last write acknowledged before it, none older than the read before it saw, and
  /// none that was not submitted yet.
  void read(const History& history, int seen) {
    if (stopped_) return;
    ++in_flight_;
    const int least = std::max(seen, history.acknowledged);
    client_.get(history.key, [this, &history, least](Result<std::optional<Entry>> found) {
      --in_flight_;
      int value = least;
      if (!found) {
        errors_.emplace_back(Kind::read, found.error());
      } else {
        ended(Kind::read, history.shard);
        value = *found ? std::stoi((*found)->value) : 0;
        if (value < least || value > history.submitted) {
          wrong_reads_.push_back(
              fmt::format("{} is {}, not between {} and {}", history.key, value, least, history.submitted));
        }
      }
      read(history, value);
    });
  }

  Client& client_;
  bool stopped_ = false;
  int in_flight_ = 0;
  int succeeded_[3] = {};
  std::vector<History> histories_;
  std::vector<Shard> shards_;
  std::vector<std::pair<Kind, Error>> errors_;
  std::vector<std::string> wrong_reads_;
};

/// Only writes without an idempotency key that were in flight to a failed node may fail, with `maybe_applied`.
void check_errors(const Traffic& traffic, const std::vector<std::string>& victims) {
  for (const auto& [kind, error] : traffic.errors()) {
    INFO(error.describe());
    CHECK(kind == Kind::write_without_key);
    CHECK(error.maybe_applied);
    CHECK(std::count(victims.begin(), victims.end(), error.node) == 1);
  }
}

/// No acknowledged write is lost, none was applied twice.
void check_histories(Guest& guest, const Cluster& cluster, const Traffic& traffic) {
  for (const std::string& wrong : traffic.wrong_reads()) FAIL_CHECK(wrong);
  std::map<std::uint32_t, std::pair<std::uint64_t, std::uint64_t>> applied;  // per shard: at least, at most
  for (const History& history : traffic.histories()) {
    INFO(history.key);
    const auto stored = cluster.stored(history.key);
    REQUIRE(stored.has_value());
    CHECK(std::stoi(*stored) >= history.acknowledged);
    CHECK(std::stoi(*stored) <= history.submitted);
    auto& [least, most] = applied[history.shard];
    least += static_cast<std::uint64_t>(history.acknowledgements);
    most += static_cast<std::uint64_t>(history.acknowledgements + history.ambiguous);
  }
  // The cluster numbers each shard's applied writes without gaps, so the version of one more write gives their count.
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    const auto last = guest.put(keys_of(shard, 3, shards)[2], "last");
    REQUIRE(ended(last) == "ok");
    CHECK(last->version.index - 1 >= applied[shard].first);
    CHECK(last->version.index - 1 <= applied[shard].second);
  }
}

void report(const Traffic& traffic, Duration lateness) {
  Duration any{0}, reads{0};
  std::array<Duration, 3> writes{};  // by sort
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    const Shard& gaps = traffic.shard_gaps()[shard];
    any = std::max(any, gaps.any.longest());
    reads = std::max(reads, gaps.reads.longest());
    Duration& of_sort = writes[static_cast<std::size_t>(sort_of(shard))];
    of_sort = std::max(of_sort, gaps.writes.longest());
  }
  tell("  succeeded: {} reads, {} writes with a key, {} without", traffic.succeeded(Kind::read),
       traffic.succeeded(Kind::write_with_key), traffic.succeeded(Kind::write_without_key));
  tell("  ended with maybe_applied: {} writes without a key", traffic.errors().size());
  tell("  longest gap of a shard: {:.0f} ms; the machine was at most {:.1f} ms late", in_milliseconds(any),
       in_milliseconds(lateness));
  tell(
      "  longest time without a read: {:.0f} ms; without a write: {:.0f} ms if all have keys, {:.0f} ms if some, "
      "{:.0f} ms if none",
      in_milliseconds(reads), in_milliseconds(writes[0]), in_milliseconds(writes[2]), in_milliseconds(writes[1]));
}

/// Runs one failover. Returns the longest gap between successful writes of a shard whose writes all have idempotency
/// keys, minus the machine's scheduling delay.
Duration run_failover(const char* title, ClusterConfig config, WriteOptions writes = test::ordered_writes) {
  tell("{}", title);
  config.nodes = 3;
  config.total_shards = shards;
  config.profile = Profile::replicated;
  config.election = election;
  Cluster cluster = start(config);
  ClientOptions options = cluster.client_options();
  options.writes = writes;
  Guest guest{options};
  REQUIRE(ended(guest.ready({.need = Need::all_nodes})) == "ok");
  Traffic traffic{guest.client()};
  traffic.start();
  CHECK(traffic.in_flight() == 64);

  Lateness lateness;
  guest.loop().run_for(1s);
  const std::uint32_t killed = cluster.leader(0).value();
  cluster.stop(killed);
  guest.loop().run_for(outage);
  REQUIRE(cluster.restart(killed));
  guest.loop().run_for(1s);
  const std::uint32_t frozen = cluster.leader(0).value();
  REQUIRE(frozen != killed);
  cluster.freeze(frozen);
  guest.loop().run_for(outage);
  cluster.thaw(frozen);
  guest.loop().run_for(1s);
  traffic.stop();
  REQUIRE(guest.loop().run_until([&] { return traffic.idle(); }, 20s));

  const Duration late = lateness.worst();
  report(traffic, late);
  const auto addresses = cluster.addresses();
  check_errors(traffic, {addresses[killed], addresses[frozen]});
  // With slow commits, a write without an idempotency key is always in flight to the node that dies.
  if (config.commit_delay) CHECK_FALSE(traffic.errors().empty());
  check_histories(guest, cluster, traffic);
  Duration without_write{0};
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    const Shard& gaps = traffic.shard_gaps()[shard];
    CHECK(gaps.any.longest() <= longest_gap + late);
    if (sort_of(shard) == Sort::keys) without_write = std::max(without_write, gaps.writes.longest());
  }
  return without_write - late;
}

}  // namespace

TEST_CASE("64 operations in flight survive a leader that dies and another one that freezes") {
  static_cast<void>(run_failover("failover, commits at once", {}));
}

TEST_CASE("64 operations in flight survive a leader that dies and another one that freezes, with slow commits") {
  // Writes take 50 to 150 ms, so some are in flight to the node that fails. The next write of such a shard waits for
  // `lane_settle`.
  const WriteOptions writes;
  const Duration gap = run_failover("failover, commits of 50 to 150 ms", {.commit_delay = true}, writes);
  CHECK(gap <= longest_gap + writes.lane_settle);
}

TEST_CASE("Without lanes writes with keys pause no longer than reads when a leader fails") {
  // Safe only if the cluster does not lose overlapping writes, as in profile `replicated`. The bound adds one commit.
  const Duration gap = run_failover("failover, commits of 50 to 150 ms, unlimited writes in flight",
                                    {.commit_delay = true}, {.in_flight_per_shard = 0});
  CHECK(gap <= longest_gap + 150ms);
}

}  // namespace norikv::failover_test
