#include <array>

#include "stories/story.hpp"

namespace norikv::frozen_node_test {

// An unresponsive node must affect only its own shards.
using namespace norikv::test;

namespace {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool times_count = false;  // sanitizers multiply the flood's cost, which slows the other reads
#else
constexpr bool times_count = true;
#endif

constexpr std::uint32_t shards = 24;
constexpr std::uint32_t victim = 2;

/// Reads from the shards of the healthy nodes, with `in_flight` reads at a time.
class Others {
 public:
  Others(Guest& guest, std::vector<std::string> keys) : guest_(guest), keys_(std::move(keys)) {}

  /// Runs the loop and returns the latencies of the reads that start within `time`.
  [[nodiscard]] std::vector<Duration> measure(Duration time) {
    samples_.clear();
    end_ = std::chrono::steady_clock::now() + time;
    for (std::size_t i = 0; i < in_flight; ++i) next();
    REQUIRE(guest_.loop().run_until([&] { return running_ == 0; }, 60s));
    return std::move(samples_);
  }
  [[nodiscard]] const std::vector<Error>& errors() const { return errors_; }

 private:
  // Low, so that CPU scheduling does not dominate the measurement.
  static constexpr std::size_t in_flight = 4;

  void next() {
    const auto start = std::chrono::steady_clock::now();
    if (start >= end_) return;
    ++running_;
    guest_->get(keys_[next_++ % keys_.size()], [this, start](Result<std::optional<Entry>> found) {
      --running_;
      samples_.push_back(std::chrono::steady_clock::now() - start);
      if (!found) errors_.push_back(found.error());
      next();
    });
  }

  Guest& guest_;
  std::vector<std::string> keys_;
  TimePoint end_;
  std::size_t next_ = 0;
  std::size_t running_ = 0;
  std::vector<Duration> samples_;
  std::vector<Error> errors_;
};

/// The operations submitted for the shards of the unresponsive node.
class Flood {
 public:
  Flood(Client& client, const std::vector<std::string>& keys, std::size_t count) {
    operations_.reserve(count);
    for (std::size_t i = 0; i < count; ++i) {
      operations_.push_back(client.get(keys[i % keys.size()], {.timeout = 60s}, [this](const auto&) { ++ended_; }));
    }
  }
  void cancel() const {
    for (const Operation& operation : operations_) operation.cancel();
  }
  [[nodiscard]] bool over() const { return ended_ == operations_.size(); }
  [[nodiscard]] std::size_t waiting() const { return operations_.size() - ended_; }

 private:
  std::vector<Operation> operations_;
  std::size_t ended_ = 0;
};

struct KeySets {
  std::vector<std::string> victims, others;
};

KeySets keys_by_leader(const Cluster& cluster) {
  KeySets keys;
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    (cluster.leader(shard) == victim ? keys.victims : keys.others).push_back(key_of(shard, shards));
  }
  return keys;
}

double median(std::vector<double> numbers) {
  std::sort(numbers.begin(), numbers.end());
  return numbers[numbers.size() / 2];
}

struct Measured {
  std::array<std::vector<double>, 2> p50, p99;  // without and with, per round, in milliseconds
  /// The median over all rounds of the p99 with the flood divided by the p99 without it.
  [[nodiscard]] double ratio() const {
    std::vector<double> ratios;
    for (std::size_t round = 0; round < p99[0].size(); ++round) ratios.push_back(p99[1][round] / p99[0][round]);
    return median(ratios);
  }
};

/// A cluster and a client that has read from every shard. No new leaders are elected, so the shards of an unresponsive
/// node stay unavailable.
struct Stage {
  Stage() {
    REQUIRE(ended(guest.ready({.need = Need::all_nodes})) == "ok");
    for (const auto* each : {&keys.victims, &keys.others}) {
      for (const std::string& key : *each) cluster.seed(key, "value");
    }
    static_cast<void>(others.measure(1s));  // warm-up
  }

  Cluster cluster = start({.nodes = 3, .total_shards = shards, .profile = Profile::replicated, .election = 600s});
  Guest guest{cluster.client_options()};
  KeySets keys = keys_by_leader(cluster);
  Others others{guest, keys.others};
  const std::size_t many = 10 * LimitOptions{}.in_flight_per_node;
};

/// Runs `rounds` rounds, each with a phase without and a phase with the flood. A phase lasts three times
/// `attempt_timeout`, so that all hanging requests are abandoned. The node is isolated instead of frozen, because a
/// frozen node would clean up each request in this process and take CPU time from the others.
Measured measure(Stage& stage, std::size_t rounds) {
  Measured measured;
  auto& [cluster, guest, keys, others, many] = stage;
  for (std::size_t round = 0; round < rounds; ++round) {
    for (const std::size_t with : {0u, 1u}) {
      std::unique_ptr<Flood> flood;
      std::optional<norikv::testing::Fault> silence;
      if (with == 1) {
        silence = cluster.isolate(victim);
        flood = std::make_unique<Flood>(guest.client(), keys.victims, many);
      }
      guest.loop().run_for(100ms);  // exclude the cost of submitting
      const auto samples = others.measure(3000ms);
      measured.p50[with].push_back(in_milliseconds(quantile(samples, 0.5)));
      measured.p99[with].push_back(in_milliseconds(quantile(samples, 0.99)));
      if (flood) {
        CHECK(flood->waiting() >= LimitOptions{}.in_flight_per_node);  // the load lasted for the whole phase
        flood->cancel();
        REQUIRE(guest.loop().run_until([&] { return flood->over(); }, 60s));
        silence.reset();
        // Wait until the node's shards answer again.
        for (const std::string& key : keys.victims) REQUIRE(ended(guest.get(key, {.timeout = 20s})) == "ok");
      }
    }
  }
  return measured;
}

}  // namespace

TEST_CASE("A frozen node with ten times its limit submitted to it costs the shards of the others nothing") {
  Stage stage;
  // The ratio of one round scatters widely, so the median of many decides.
  const Measured measured = measure(stage, times_count ? 15 : 3);
  tell(
      "frozen node, {} operations submitted to it, {} rounds: the others' p50 {:.3f} -> {:.3f} ms, p99 {:.3f} -> "
      "{:.3f} ms, ratio {:.2f}",
      stage.many, measured.p50[0].size(), median(measured.p50[0]), median(measured.p50[1]), median(measured.p99[0]),
      median(measured.p99[1]), measured.ratio());
  if (times_count) CHECK(measured.ratio() <= 1.2);
  for (const Error& error : stage.others.errors()) FAIL_CHECK(error.describe());
}

TEST_CASE("A node that has hung for a while uses no more client capacity than one that has just hung") {
  Stage stage;
  stage.cluster.freeze(victim);
  // The client notices: it forgets a leader that does not answer.
  const Flood first{stage.guest.client(), stage.keys.victims, 16};
  REQUIRE(stage.guest.loop().run_until(
      [&] { return !stage.guest->cluster()->leader_of(shard_of(stage.keys.victims.front(), shards)); }, 20s));
  const Flood flood{stage.guest.client(), stage.keys.victims, stage.many};
  stage.guest.loop().run_for(100ms);
  CHECK(stage.others.measure(500ms).size() > 4);
  for (const Error& error : stage.others.errors()) FAIL_CHECK(error.describe());
  for (const Flood* each : {&first, &flood}) each->cancel();
  REQUIRE(stage.guest.loop().run_until([&] { return first.over() && flood.over(); }, 60s));
}

}  // namespace norikv::frozen_node_test
