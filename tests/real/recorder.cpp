// Reads and writes a few keys from several threads, and prints each operation with its times as a line of JSON, for
// checker/. Every value is written by one operation only, so a read shows which write it has seen. Only a
// correction can write it again.
//
//   recorder NAME URL STYLE SECONDS KEYS WRITERS KIND...
//
// The STYLE is `default`, `ordered` (one write in flight per shard), `unconfirmed`, `distant` (a round trip takes
// 100 ms) or `slow` (the loop is often busy). A writer chooses among the KINDs: put, remove, update and conditional.
// Without writers, each KIND (get too) is done once for each key.
#include <atomic>
#include <chrono>
#include <iostream>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <norikv/blocking.hpp>
#include <norikv/testing/proxy.hpp>
#include <norikv/url.hpp>

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;  // the same in all processes of a machine
using Found = std::optional<norikv::Entry>;

/// An empty value stands for a missing key.
struct Record {
  std::string kind;  ///< get, put, remove or swap, which stores `value` if the key holds `seen`.
  std::string key;
  std::string seen{}, value{};
  Clock::time_point call = Clock::now();
  Clock::time_point decided = call;  ///< When a swap had read `seen`.
  std::string previous{};            ///< What the round before the last one of an update has written.
  bool may_restore = false;          ///< It has overwritten a value, and may have written that back.
};

class Recorder {
 public:
  Recorder(std::string name, norikv::blocking::Client client) : name_(std::move(name)), client_(std::move(client)) {}

  void run(const std::string& kind, const std::string& key) {
    if (kind == "get") get(key);
    if (kind == "put" || kind == "remove") write(kind, key);
    if (kind == "update") update(key);
    if (kind == "conditional") put_conditionally(key);
  }

  /// The loop is busy for half of the time, for a part of a commit interval or for more than one.
  void keep_loop_busy(Clock::time_point end) {
    std::mt19937 random{std::random_device{}()};
    while (Clock::now() < end) {
      const std::chrono::milliseconds busy{random() % 250}, idle{random() % 250};
      client_.client().post([busy] { std::this_thread::sleep_for(busy); });
      std::this_thread::sleep_for(busy + idle);
    }
  }

  void print_repetitions() const { std::cerr << client_.client().stats().replaced_writes_repeated << '\n'; }

 private:
  Found get(const std::string& key) {
    Record record{"get", key};
    const norikv::Result<Found> found = client_.get(key);
    if (found && *found) record.seen = (*found)->value;
    print(record, found);
    return found.value_or(std::nullopt);
  }

  void write(const std::string& kind, const std::string& key) {
    Record record{kind, key};
    if (kind == "remove") return print(record, client_.remove(key));
    record.value = new_value();
    print(record, client_.put(key, record.value));
  }

  /// A missing key is left alone, because the protocol has no condition for it.
  void update(const std::string& key) {
    Record record{"get", key};
    const auto updated = client_.update(key, [&](const Found& entry) {
      if (entry) record = {"swap", key, entry->value, new_value(), record.call, Clock::now(), record.value};
      if (!entry) record = {"get", key, "", "", record.call};
      return entry ? norikv::Change::store(record.value) : norikv::Change::keep();
    });
    print(record, updated);
  }

  void put_conditionally(const std::string& key) {
    const Found entry = get(key);
    if (!entry) return;
    Record record{"swap", key, entry->value, new_value()};
    const auto written = client_.put(key, record.value, {.precondition = norikv::at(entry->version)});
    record.may_restore = !written && written.error().cause == norikv::ErrorCause::concurrent_write;
    print(record, written);
  }

  std::string new_value() { return name_ + std::to_string(++values_); }

  template <class Result>
  void print(const Record& record, const Result& result) {
    const auto number = [](Clock::time_point time) { return time.time_since_epoch() / 1ns; };
    const Clock::time_point end = Clock::now();
    const char* const verdict = result ? "ok" : result.error().maybe_applied ? "unknown" : "failed";
    const std::lock_guard lock(output_);
    std::cout << R"({"program":")" << name_ << R"(","kind":")" << record.kind << R"(","key":")" << record.key
              << R"(","seen":")" << record.seen << R"(","value":")" << record.value << R"(","verdict":")" << verdict
              << R"(","call":)" << number(record.call) << R"(,"decided":)" << number(record.decided) << R"(,"return":)"
              << number(end) << R"(,"previous":")" << record.previous << R"(","mayRestore":)" << std::boolalpha
              << record.may_restore << R"(,"cause":")" << (result ? "" : to_string(result.error().cause)) << "\"}\n";
  }

  std::string name_;
  norikv::blocking::Client client_;
  std::atomic<int> values_{0};
  std::mutex output_;
};

std::string key_of(std::size_t number) { return "key" + std::to_string(number); }

/// The pauses are random, so that calls fall on all moments of the server's commit interval.
void work(Recorder& recorder, const std::vector<std::string>& kinds, std::size_t keys, Clock::time_point end,
          std::chrono::microseconds longest_pause) {
  std::mt19937 random{std::random_device{}()};
  while (Clock::now() < end) {
    recorder.run(kinds[random() % kinds.size()], key_of(random() % keys));
    std::this_thread::sleep_for(std::chrono::microseconds{random() % longest_pause.count()});
  }
}

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  if (words.size() < 7) return 2;
  norikv::Result<norikv::ClientOptions> options = norikv::options_from_url(words[1]);
  if (!options) {
    std::cerr << options.error().describe() << '\n';
    return 2;
  }
  const std::string& style = words[2];
  if (style == "ordered") options->writes.in_flight_per_shard = 1;
  if (style == "unconfirmed") options->writes.confirm = norikv::Confirm::never;
  auto proxy = norikv::testing::Proxy::start(options->nodes.at(0)).value();
  const norikv::testing::Fault distance = proxy.delay(50ms);
  if (style == "distant") options->nodes = {proxy.address()};
  auto client = norikv::blocking::Client::create(*options);
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 2;
  }

  Recorder recorder{words[0], std::move(*client)};
  const Clock::time_point end = Clock::now() + std::chrono::seconds{std::stoi(words[3])};
  const std::size_t keys = std::stoul(words[4]), writers = std::stoul(words[5]);
  const std::vector<std::string> kinds(words.begin() + 6, words.end());
  for (std::size_t key = 0; key < keys && writers == 0; ++key) {
    for (const std::string& kind : kinds) recorder.run(kind, key_of(key));
  }
  std::vector<std::thread> threads(writers);
  for (std::thread& thread : threads) thread = std::thread([&] { work(recorder, kinds, keys, end, 100ms); });
  if (style == "slow") threads.emplace_back([&] { recorder.keep_loop_busy(end); });
  work(recorder, {"get"}, keys, end, 20ms);
  for (std::thread& thread : threads) thread.join();
  recorder.print_repetitions();
}
