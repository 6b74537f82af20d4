// Demo: a simulated cluster of three nodes and a client in one process, over real TCP. It writes and reads, moves
// leaders and stops a node under write load, and checks that no write was lost. Meanwhile it prints the client's events
// about members and leaders. Exits with 0 only if all checks pass.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>
#include <norikv/testing/loop_runner.hpp>

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Found = norikv::Result<std::optional<norikv::Entry>>;

namespace {

constexpr std::uint32_t node_count = 3;
constexpr std::uint32_t shard_count = 8;
constexpr std::uint32_t move_count = 4;

double milliseconds(norikv::Duration time) { return std::chrono::duration<double, std::milli>(time).count(); }

/// "1,234,567"
std::string grouped(std::uint64_t number) {
  std::string text = std::to_string(number);
  for (std::size_t digits = 3; digits < text.size(); digits += 4) text.insert(text.size() - digits, 1, ',');
  return text;
}

/// The cluster's own name for a node, which is also its id as a member.
std::string node_name(std::size_t node) { return "node" + std::to_string(node); }

/// Writes to every shard without a pause: one key per shard, one write of it at a time, each with the next number as
/// value.
class Writer {
 public:
  explicit Writer(norikv::Client& client) : client_(client) {
    for (int i = 0; keys_.size() < shard_count; ++i) {
      const std::string key = "counter:" + std::to_string(i);
      keys_.try_emplace(norikv::shard_of(key, shard_count), Key{key});
    }
  }

  void start() {
    going_ = true;
    for (auto& [shard, key] : keys_) write(key);
  }
  void stop() { going_ = false; }

  [[nodiscard]] bool idle() const { return pending_ == 0; }
  [[nodiscard]] std::uint64_t done() const { return done_; }
  [[nodiscard]] std::uint64_t errors() const { return errors_; }
  [[nodiscard]] const std::string& first_error() const { return first_error_; }
  /// The slowest write since the last call.
  norikv::Duration take_slowest() { return std::exchange(slowest_, norikv::Duration{0}); }

  struct Key {
    std::string name;
    std::uint64_t acknowledged = 0;  ///< The last acknowledged value.
  };
  [[nodiscard]] const std::map<std::uint32_t, Key>& keys() const { return keys_; }

 private:
  void write(Key& key) {
    ++pending_;
    // With an idempotency key the client can retry a write whose node died before it answered.
    const norikv::PutOptions options{.idempotency_key = norikv::automatic};
    client_.put(key.name, std::to_string(key.acknowledged + 1), options,
                [this, &key, start = Clock::now()](auto written) {
                  --pending_;
                  slowest_ = std::max<norikv::Duration>(slowest_, Clock::now() - start);
                  if (written) {
                    ++done_;
                    ++key.acknowledged;
                  } else if (++errors_ == 1) {
                    first_error_ = written.error().describe();
                  }
                  if (going_) write(key);
                });
  }

  norikv::Client& client_;
  std::map<std::uint32_t, Key> keys_;  // by shard
  std::uint64_t done_ = 0, errors_ = 0, pending_ = 0;
  norikv::Duration slowest_{0};
  std::string first_error_;
  bool going_ = false;
};

/// Subscribes to the client's events about members and leaders, prints them, and keeps the state that they report.
class Reports {
 public:
  Reports(norikv::Client& client, std::vector<std::string> addresses)
      : addresses_(std::move(addresses)),
        members_(client.members().subscribe([this](const auto& event) { on_member(event); })),
        leadership_(client.leadership().subscribe([this](const auto& event) { on_leaders(event); })) {}

  [[nodiscard]] bool has_state(std::uint32_t node, norikv::MemberState state) const {
    const auto found = states_.find(node_name(node));
    return found != states_.end() && found->second == state;
  }
  [[nodiscard]] bool leads(std::uint32_t node, std::uint32_t shard) const {
    const auto found = leaders_.find(shard);
    return found != leaders_.end() && found->second == addresses_[node];
  }

 private:
  void on_member(const norikv::MemberEvent& event) {
    states_[event.member.id] = event.member.state;
    const std::string change{to_string(event.change)};
    std::printf("   client reports   member %s %s\n", event.member.id.c_str(), change.c_str());
  }

  /// One event can name many shards, so those with the same new leader share a line.
  void on_leaders(const norikv::LeadershipEvent& event) {
    std::map<std::string, std::string> shards_by_leader;
    for (const norikv::LeaderChange& change : event.changes) {
      leaders_[change.shard] = change.after;
      std::string& shards = shards_by_leader[name_of(change.after)];
      shards += (shards.empty() ? "" : ", ") + std::to_string(change.shard);
    }
    for (const auto& [leader, shards] : shards_by_leader) {
      const char* noun = shards.find(',') == std::string::npos ? "shard" : "shards";
      std::printf("   client reports   %s leads %s %s\n", leader.c_str(), noun, shards.c_str());
    }
  }

  [[nodiscard]] std::string name_of(const std::string& address) const {
    const auto at = std::find(addresses_.begin(), addresses_.end(), address);
    return at == addresses_.end() ? "nobody" : node_name(at - addresses_.begin());
  }

  std::vector<std::string> addresses_;
  std::map<std::string, norikv::MemberState> states_;  // by member id
  std::map<std::uint32_t, std::string> leaders_;       // addresses, by shard
  norikv::Subscription members_;
  norikv::Subscription leadership_;
};

/// The five steps of the demo. Each returns whether its checks passed.
class Demo {
 public:
  Demo(norikv::testing::Cluster& cluster, norikv::Client& client, norikv::testing::LoopRunner& loop)
      : cluster_(cluster), client_(client), loop_(loop), writer_(client), reports_(client, cluster.addresses()) {}

  bool run() { return write_and_read() && move_leaders() && stop_a_node() && read_everything_back() && close(); }

 private:
  bool write_and_read();
  bool move_leaders();
  bool stop_a_node();
  bool read_everything_back();
  bool close();

  /// Lets the writer run for half a second, and prints its figures.
  void watch_writer();
  /// These two run the loop until the client's events agree with the cluster.
  [[nodiscard]] bool await_leaders();
  [[nodiscard]] bool await_member(std::uint32_t node, norikv::MemberState state);
  [[nodiscard]] bool stop_and_check_writer();
  bool fail(const std::string& why) {
    std::printf("\n   That did not work: %s\n", why.c_str());
    return false;
  }

  norikv::testing::Cluster& cluster_;
  norikv::Client& client_;
  norikv::testing::LoopRunner& loop_;
  Writer writer_;
  Reports reports_;
  norikv::Duration slowest_{0};  ///< The slowest write of the current step.
};

bool Demo::write_and_read() {
  std::puts("\n1  Write and read\n");
  std::optional<norikv::Result<norikv::Written>> written;
  std::optional<Found> found;
  const auto start = Clock::now();
  Clock::time_point stored, end;
  client_.put("user:alice", "hello", [&](auto result) {
    written = std::move(result);
    stored = Clock::now();
    client_.get("user:alice", [&](Found entry) {
      found = std::move(entry);
      end = Clock::now();
    });
  });
  if (!loop_.run_until([&] { return found.has_value(); })) return fail("no answer");
  if (!*written) return fail(written->error().describe());
  if (!*found) return fail(found->error().describe());
  if (!**found || (**found)->value != "hello") return fail("what was read is not what was written");
  if (!await_leaders()) return false;
  for (std::uint32_t node = 0; node < node_count; ++node) {
    if (!await_member(node, norikv::MemberState::alive)) return false;
  }

  std::printf("\n   put user:alice = hello   %6.1f ms, with connecting and finding the leader\n",
              milliseconds(stored - start));
  std::printf("   get user:alice = hello   %6.1f ms\n", milliseconds(end - stored));
  std::printf("   The key is in shard %u.\n", norikv::shard_of("user:alice", shard_count));
  return true;
}

void Demo::watch_writer() {
  const std::uint64_t before = writer_.done();
  loop_.run_for(500ms);
  const norikv::Duration slowest = writer_.take_slowest();
  slowest_ = std::max(slowest_, slowest);
  std::printf("                    %s writes in 0.5 s, slowest %.1f ms\n", grouped(writer_.done() - before).c_str(),
              milliseconds(slowest));
}

bool Demo::await_leaders() {
  const auto agrees = [&] {
    for (std::uint32_t shard = 0; shard < shard_count; ++shard) {
      const std::optional<std::uint32_t> leader = cluster_.leader(shard);
      if (!leader || !reports_.leads(*leader, shard)) return false;
    }
    return true;
  };
  return loop_.run_until(agrees) || fail("the client does not report who leads");
}

bool Demo::await_member(std::uint32_t node, norikv::MemberState state) {
  if (loop_.run_until([&] { return reports_.has_state(node, state); })) return true;
  return fail("the client does not report " + node_name(node) + " as " + std::string{to_string(state)});
}

bool Demo::stop_and_check_writer() {
  writer_.stop();
  if (!loop_.run_until([&] { return writer_.idle(); })) return fail("a write never called back");
  slowest_ = std::max(slowest_, writer_.take_slowest());
  return writer_.errors() == 0 || fail(grouped(writer_.errors()) + " writes failed; " + writer_.first_error());
}

bool Demo::move_leaders() {
  std::puts("\n2  Leaders move while writes continue\n");
  writer_.start();
  for (std::uint32_t shard = 0; shard < move_count; ++shard) {
    const std::uint32_t next = (cluster_.leader(shard).value_or(0) + 1) % node_count;
    std::printf(" > demo moves shard %u to %s\n", shard, node_name(next).c_str());
    cluster_.move_leader(shard, next);
    watch_writer();
    if (!await_leaders()) return false;
  }
  if (!stop_and_check_writer()) return false;
  std::printf("\n   %u leaders moved. %s writes, errors 0, slowest %.1f ms.\n", move_count,
              grouped(writer_.done()).c_str(), milliseconds(slowest_));
  return true;
}

bool Demo::stop_a_node() {
  std::puts("\n3  A node crashes; the others elect new leaders after 300 ms\n");
  slowest_ = norikv::Duration{0};
  const std::uint64_t before = writer_.done();
  writer_.start();
  watch_writer();

  std::puts(" > demo stops node0");
  cluster_.stop(0);
  watch_writer();
  if (!await_member(0, norikv::MemberState::failed) || !await_leaders()) return false;
  watch_writer();

  std::puts(" > demo restarts node0");
  cluster_.restart(0);
  if (!await_member(0, norikv::MemberState::alive)) return false;
  watch_writer();

  if (!stop_and_check_writer()) return false;
  std::printf("\n   %s writes, errors 0, slowest %.1f ms.\n", grouped(writer_.done() - before).c_str(),
              milliseconds(slowest_));
  std::puts("   Unanswered writes were retried with their idempotency keys.");
  return true;
}

bool Demo::read_everything_back() {
  std::puts("\n4  Read everything back\n");
  std::uint32_t answers = 0, right = 0;
  for (const auto& [shard, key] : writer_.keys()) {
    client_.get(key.name, [&, expected = std::to_string(key.acknowledged)](Found found) {
      ++answers;
      if (found && *found && (*found)->value == expected) ++right;
    });
  }
  if (!loop_.run_until([&] { return answers == shard_count; })) return fail("a read never called back");
  if (right != shard_count) return fail(std::to_string(shard_count - right) + " acknowledged writes are lost");
  std::printf("   Each of the %u keys has the value that was acknowledged last.\n", shard_count);
  return true;
}

bool Demo::close() {
  std::puts("\n5  Close\n");
  const auto start = Clock::now();
  bool closed = false;
  client_.close([&] { closed = true; });
  if (!loop_.run_until([&] { return closed; })) return fail("the client does not close");
  const auto end = Clock::now();
  const norikv::Stats stats = client_.stats();
  const std::uint64_t answered = stats.succeeded + stats.failed;
  if (stats.submitted != answered) return fail("not every operation called back");
  if (!loop_.close().empty()) return fail("handles are left on the loop");
  std::printf("   %s operations, %s callbacks, %s retries inside the client.\n", grouped(stats.submitted).c_str(),
              grouped(answered).c_str(), grouped(stats.retries).c_str());
  std::printf("   The loop is clean after %.1f ms.\n\n", milliseconds(end - start));
  return true;
}

}  // namespace

int main() {
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  auto cluster = norikv::testing::Cluster::start(
      {.nodes = node_count, .total_shards = shard_count, .profile = norikv::testing::Profile::replicated});
  if (!cluster) return std::fprintf(stderr, "no cluster: %s\n", cluster.error().describe().c_str()), 1;
  norikv::testing::LoopRunner loop;
  // This URL has `shards=8`. Without it, the first events could name shards that the cluster does not have.
  auto client = norikv::Client::from_url(loop.loop(), cluster->url());
  if (!client) return std::fprintf(stderr, "no client: %s\n", client.error().describe().c_str()), 1;

  std::printf("A simulated cluster in this process: %u nodes, %u shards, over TCP on 127.0.0.1.\n", node_count,
              shard_count);
  std::puts("NoriKV 0.1.0 itself has no failover, and its writes are much slower.");
  std::puts("\n > demo ...         is what this program does to the cluster");
  std::puts("   client reports   is an event of members() or leadership()");
  if (Demo{*cluster, *client, loop}.run()) return 0;
  client->close();
  static_cast<void>(loop.run_until_idle());
  return 1;
}
