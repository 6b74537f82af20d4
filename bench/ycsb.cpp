// One program of ycsb.py. It prints its figures as a line of JSON.
//
//   ycsb serve                               starts the real server, prints its address, and serves until its input
//   ends ycsb URL plain|url load|loop             stores the records with `put_many`, or 1,000 new keys with `put` ycsb
//   URL plain|url reset|count           sets the shared counter to 0, or reads it ycsb URL plain|url WORKLOAD NAME
//   WORKERS WARM-UP SECONDS
//
// `plain` has the defaults of `ClientOptions` where a URL has others. A WORKLOAD is A, B, D or F of the Yahoo! Cloud
// Serving Benchmark (Cooper et al., 2010), with its default sizes; or increments of the counter, whose value is a bare
// `number` or is `signed` by its writer.
#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdlib>
#include <iomanip>
#include <iostream>
#include <limits>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <norikv/norikv.hpp>
#include <norikv/testing/server.hpp>

#include <uv.h>

#include "histogram.hpp"

namespace {

using Clock = std::chrono::steady_clock;
using Found = std::optional<norikv::Entry>;
using Words = std::vector<std::string>;

constexpr std::size_t records = 1000, record_bytes = 1000;
constexpr double zipf_exponent = 0.99;

template <class T>
T required(norikv::Result<T> result) {
  if (result) return std::move(*result);
  std::cerr << result.error().describe() << '\n';
  std::exit(2);
}

Clock::duration seconds_of(const std::string& text) {
  return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>{std::stod(text)});
}

std::string record_key(std::size_t number) { return "user" + std::to_string(number); }

std::string padded(std::string text) {
  text.resize(record_bytes, '.');
  return text;
}

struct Figures {
  std::uint64_t succeeded = 0, unknown = 0;
  std::map<std::string, std::uint64_t> errors;
  norikv::bench::Histogram reads, writes;  ///< Of the successes within the measured time.
  double seconds = 0;

  template <class Result>
  void add(const Result& result) {
    if (result) {
      ++succeeded;
      return;
    }
    const norikv::Error& error = result.error();
    unknown += error.maybe_applied ? 1 : 0;
    ++errors[std::string{error.cause == norikv::ErrorCause::none ? to_string(error.code) : to_string(error.cause)}];
  }

  void print() const {
    std::cout << R"({"succeeded":)" << succeeded << R"(,"unknown":)" << unknown << R"(,"measured":)"
              << reads.count() + writes.count() << R"(,"seconds":)" << seconds << R"(,"read_p99_us":)"
              << reads.quantile(0.99) << R"(,"write_p50_us":)" << writes.quantile(0.5) << R"(,"write_p99_us":)"
              << writes.quantile(0.99) << R"(,"errors":{)";
    const char* separator = "";
    for (const auto& [name, count] : errors)
      std::cout << std::exchange(separator, ",") << std::quoted(name) << ':' << count;
    std::cout << "}}\n";
  }
};

/// Workers that each start an operation when their last one has ended.
class Workload {
 public:
  /// `words`: WORKLOAD NAME WORKERS WARM-UP SECONDS
  Workload(norikv::Client& client, Figures& figures, const Words& words)
      : client_(client),
        figures_(figures),
        kind_(words.at(0)),
        name_(words.at(1)),
        from_(Clock::now() + seconds_of(words.at(3))),
        until_(from_ + seconds_of(words.at(4))),
        zipf_(records, 0.5, records + 0.5, [](double rank) { return std::pow(rank, -zipf_exponent); }) {
    for (int worker = std::stoi(words.at(2)); worker > 0; --worker) next();
  }

 private:
  auto then(norikv::bench::Histogram& latencies) {
    return [this, &latencies, start = Clock::now()](const auto& result) {
      const Clock::time_point now = Clock::now();
      figures_.add(result);
      if (result && now >= from_ && now < until_) latencies.add(now - start);
      if (now < until_) next();
    };
  }

  void next() {
    if (kind_ == "number" || kind_ == "signed") return increment();
    const double share_of_reads = kind_ == "A" || kind_ == "F" ? 0.5 : 0.95;
    if (std::bernoulli_distribution{share_of_reads}(random_)) return read();
    if (kind_ == "D") return insert();
    const std::string key = record_key(zipf_(random_));
    if (kind_ == "F") {
      const auto modify = [this](const Found&) { return norikv::Change::store(padded(new_text())); };
      client_.update(key, modify, then(figures_.writes));
    } else {
      client_.put(key, padded(new_text()), then(figures_.writes));
    }
  }

  /// The records that this program has inserted last are the most popular ones. Only D inserts any.
  void read() {
    const std::size_t rank = zipf_(random_), count = inserted_.size();
    client_.get(rank < count ? inserted_[count - 1 - rank] : record_key(rank - count), then(figures_.reads));
  }

  void insert() {
    const std::string key = "user-" + new_text();
    client_.put(key, padded(key), [this, key, done = then(figures_.writes)](const auto& written) {
      if (written) inserted_.push_back(key);
      done(written);
    });
  }

  void increment() {
    const auto add_one = [this](const Found& entry) {
      return norikv::Change::store(std::to_string(std::stol(entry.value().value) + 1) +
                                   (kind_ == "signed" ? " by " + name_ : ""));
    };
    client_.update("counter", add_one, then(figures_.writes));
  }

  std::string new_text() { return name_ + "-" + std::to_string(++texts_); }

  norikv::Client& client_;
  Figures& figures_;
  const std::string kind_, name_;
  const Clock::time_point from_, until_;
  std::mt19937_64 random_{std::random_device{}()};
  std::discrete_distribution<std::size_t> zipf_;
  Words inserted_;
  std::uint64_t texts_ = 0;
};

int serve() {
  const norikv::testing::Server server = required(norikv::testing::Server::start());
  std::cout << server.address() << std::endl;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  return 0;
}

/// Starts a task that is no workload; false if it is one.
bool try_start_task(norikv::Client& client, Figures& figures, const std::string& task) {
  const auto add = [&figures](const auto& result) { figures.add(result); };
  if (task == "load") {
    std::vector<norikv::KeyValue> entries(records);
    for (std::size_t n = 0; n < records; ++n) entries[n] = {record_key(n), padded("")};
    client.put_many(std::move(entries), add);
  } else if (task == "loop") {
    const std::string start = "loop" + std::to_string(uv_os_getpid()) + "-";
    for (int n = 0; n < 1000; ++n) client.put(start + std::to_string(n), "value", add);
  } else if (task == "reset") {
    client.put("counter", "0", add);
  } else if (task == "count") {
    client.get("counter", [&figures](norikv::Result<Found> found) {
      figures.succeeded = std::stoul(required(std::move(found)).value().value);
    });
  } else {
    return false;
  }
  return true;
}

}  // namespace

int main(int count, char** arguments) {
  const Words words(arguments + 1, arguments + count);
  if (words == Words{"serve"}) return serve();
  if (words.size() < 3) {
    std::cerr << "ycsb.py runs this program\n";
    return 2;
  }
  norikv::ClientOptions options = required(norikv::options_from_url(words[0]));
  if (words[1] == "plain")
    options = {.nodes = options.nodes, .connection = {.transport = options.connection.transport}};
  uv_loop_t* const loop = uv_default_loop();
  norikv::Client client = required(norikv::Client::create(loop, std::move(options)));
  Figures figures;
  std::optional<Workload> workload;
  const Clock::time_point start = Clock::now();
  if (!try_start_task(client, figures, words[2]))
    workload.emplace(client, figures, Words(words.begin() + 2, words.end()));
  uv_run(loop, UV_RUN_DEFAULT);
  figures.seconds = std::chrono::duration<double>{Clock::now() - start}.count();
  client.close();
  uv_run(loop, UV_RUN_DEFAULT);
  figures.print();
}
