// Bulk and combined writes on the real server, which NORIKV_SERVER names. Each part starts a new server with 4 shards;
// each client is a child process. Exits with 1 if an entry fails or is missing, or an update is applied twice.
//
// usage: many_writes [--h2] [bursts] [one] [three] [updates]      (default: all parts)
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include <norikv/blocking.hpp>
#include <norikv/routing.hpp>
#include <norikv/testing/server.hpp>

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using norikv::blocking::Client;
using Figures = std::map<std::string, double>;
using Words = std::vector<std::string>;

constexpr std::uint32_t shards = 4;

template <class T>
T required(norikv::Result<T> result) {
  if (result) return std::move(*result);
  std::cerr << result.error().describe() << '\n';
  std::exit(2);
}

double seconds_since(Clock::time_point start) { return std::chrono::duration<double>{Clock::now() - start}.count(); }

std::string value_of(const std::optional<norikv::Entry>& entry) { return entry ? entry->value : ""; }

// --- the children ---

Figures put_singly(Client& client) {
  std::vector<std::future<norikv::Result<norikv::Written>>> puts;
  std::vector<int> queued(shards);
  const auto start = Clock::now();
  for (int i = 0; i < 1000; ++i) {
    const std::string key = "single/" + std::to_string(i);
    if (queued[norikv::shard_of(key, shards)]++ < 20)  // keeps every shard busy for 3 s
      puts.push_back(norikv::future::put(client.client(), key, std::string(100, '.')));
  }
  const auto stored = std::ranges::count_if(puts, [](auto& put) { return put.get().has_value(); });
  return {{"rate", static_cast<double>(stored) / seconds_since(start)}};
}

Figures put_many(Client& client, const std::string& name, int count) {
  const auto entry = [&](int n) {
    const std::string key = name + "/" + std::to_string(n);
    return norikv::KeyValue{key, key + std::string(100 - key.size(), '.')};
  };
  const auto start = Clock::now();
  const norikv::BulkResult result =
      client.put_many([&, n = 0]() mutable { return n < count ? std::optional{entry(n++)} : std::nullopt; });
  if (!result) std::cerr << result.error().describe() << '\n';
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  Figures figures{{"seconds", seconds_since(start)},
                  {"failed", count - static_cast<double>(result.succeeded)},
                  {"repeated", client.client().stats().lost_writes_repeated},
                  {"MiB", static_cast<double>(usage.ru_maxrss) / 1024}};
  Words keys(count);
  for (int n = 0; n < count; ++n) keys[n] = entry(n).first;
  const auto found = client.get_many(keys);
  for (int n = 0; n < count; ++n) figures["missing"] += value_of(required(found[n])) != entry(n).second ? 1 : 0;
  return figures;
}

Figures burst(Client& client, const std::string& verb, int count) {
  double failed = 0;
  const auto note = [&](const auto& result) { failed += result ? 0 : 1; };
  const auto increment = [](const auto& entry) {
    return norikv::Change::store(std::to_string(entry ? std::stoi(entry->value) + 1 : 1));
  };
  const auto start = Clock::now();
  for (int n = 1; n <= count; ++n) {
    if (verb == "puts")
      client.client().put(verb, std::to_string(n), note);
    else
      client.client().update(verb, increment, note);
  }
  static_cast<void>(client.drain());
  return {{"seconds", seconds_since(start)},
          {"failed", failed},
          {"value", std::stod("0" + value_of(required(client.get(verb))))}};
}

/// The value has one digit for each update of each writer, which counts how often that update was applied.
Figures update_steadily(Client& client, std::size_t writer, std::size_t count) {
  Words ends(count);
  Figures errors;
  const auto start = Clock::now();
  for (std::size_t n = 0; n < count; ++n) {
    std::this_thread::sleep_until(start + n * 5ms);
    const auto raise = [=](const auto& entry) {
      std::string digits = entry ? entry->value : std::string(3 * count, '0');
      ++digits[writer * count + n];
      return norikv::Change::store(std::move(digits));
    };
    client.client().update("shared", raise, [&errors, &end = ends[n]](const auto& result) {
      if (!result) ++errors[result.error().message];
      end = result ? "succeeded" : result.error().maybe_applied ? "unknown" : "refused";
    });
  }
  static_cast<void>(client.drain());
  for (const auto& [message, times] : errors) std::cerr << times << " times: " << message << '\n';
  std::this_thread::sleep_until(start + count * 5ms + 6s);  // until the others' timeouts have passed too
  const std::string digits = value_of(required(client.get("shared")));
  Figures figures;
  for (std::size_t n = 0; n < count; ++n) {
    const int applied = digits.at(writer * count + n) - '0';
    ++figures[ends[n]];
    if (applied > 1) ++figures["twice"];
    if (applied == 0 && ends[n] == "succeeded") ++figures["lost"];
    if (applied > 0 && ends[n] == "refused") ++figures["denied"];
  }
  return figures;
}

/// Arguments: --child NODE TRANSPORT TASK NAME COUNT
void run_child(const Words& words) {
  const std::string &task = words[3], &name = words[4];
  const int count = std::stoi(words[5]);
  norikv::ClientOptions options{.nodes = {words[1]}, .total_shards = shards};
  if (words[2] == "h2") options.connection.transport = norikv::TransportKind::h2;
  Client client = required(Client::create(options));
  for (int i = 0; i < 32; ++i) required(client.get(std::to_string(i), {.timeout = 30s}));  // opens all shards
  Figures figures;
  if (task == "single") figures = put_singly(client);
  if (task == "many") figures = put_many(client, name, count);
  if (task == "burst") figures = burst(client, name, count);
  if (task == "update") figures = update_steadily(client, std::stoul(name), count);
  for (const auto& [what, figure] : figures) std::cout << what << ' ' << figure << '\n';
}

// --- the parent ---

class Part {
 public:
  Part(std::string transport, double& faults) : transport_(std::move(transport)), faults_(faults) {
    run({"open - 0"});  // two programs that open a shard at once can lose data
  }

  /// Runs the tasks at the same time. Returns the longest time, and the sums of all other figures.
  Figures run(const Words& tasks) {
    const std::string child = "'" + std::filesystem::read_symlink("/proc/self/exe").string() + "' --child " +
                              server_.address() + " " + transport_ + " ";
    std::vector<FILE*> outputs;
    for (const std::string& task : tasks) outputs.push_back(popen((child + task).c_str(), "r"));
    Figures all;
    for (FILE* const output : outputs) {
      if (output == nullptr) std::exit(2);
      std::stringstream text;
      for (int c = 0; (c = std::fgetc(output)) != EOF;) text.put(static_cast<char>(c));
      if (pclose(output) != 0) std::exit(2);
      std::string what;
      for (double figure = 0; text >> what >> figure;)
        all[what] = what == "seconds" ? std::max(all[what], figure) : all[what] + figure;
    }
    faults_ += all["failed"] + all["missing"] + all["twice"] + all["denied"];
    return all;
  }

  void put_many(int processes, int each) {
    if (single_rate_ == 0) single_rate_ = run({"single - 0"})["rate"];
    Words tasks(processes);
    for (int i = 0; i < processes; ++i) tasks[i] = "many " + std::to_string(each + i) + " " + std::to_string(each);
    Figures got = run(tasks);
    const double rate = processes * each / got["seconds"];
    std::printf(
        "put_many, %d x %d entries: %.0f failed, %.0f missing, %.0f repeated; %.1f s, %.0f/s = %.0f times single puts "
        "(%.1f/s); peak memory %.1f MiB\n",
        processes, each, got["failed"], got["missing"], got["repeated"], got["seconds"], rate, rate / single_rate_,
        single_rate_, got["MiB"] / processes);
  }

  void burst(const std::string& verb) {
    Figures got = run({"burst " + verb + " 1000"});
    std::printf("1000 combined %s of one key: %.0f failed, last value %.0f; %.2f s\n", verb.c_str(), got["failed"],
                got["value"], got["seconds"]);
  }

  void update() {
    Figures got = run({"update 0 6000", "update 1 6000", "update 2 6000"});
    std::printf(
        "3 x 200 combined updates/s for 30 s: %.2f %% succeeded, %.0f unknown, %.0f refused (%.0f of them applied); "
        "%.0f applied twice, %.0f lost by the server\n",
        got["succeeded"] / 180, got["unknown"], got["refused"], got["denied"], got["twice"], got["lost"]);
  }

 private:
  norikv::testing::Server server_ = required(norikv::testing::Server::start({.total_shards = shards}));
  std::string transport_;
  double& faults_;
  double single_rate_ = 0;
};

}  // namespace

int main(int count, char** arguments) {
  const Words words(arguments + 1, arguments + count);
  if (words.size() == 6 && words[0] == "--child") {
    run_child(words);
    return 0;
  }
  const std::set<std::string> all{"bursts", "one", "three", "updates"};
  std::set<std::string> parts(words.begin(), words.end());
  const std::string transport = parts.erase("--h2") > 0 ? "h2" : "default";
  if (!std::ranges::includes(all, parts)) {
    std::cerr << "usage: many_writes [--h2] [bursts] [one] [three] [updates]\n";
    return 2;
  }
  double faults = 0;
  for (const std::string& name : parts.empty() ? all : parts) {
    Part part{transport, faults};
    if (name == "bursts") {
      part.put_many(1, 1000);
      part.burst("puts");
      part.burst("updates");
    } else if (name == "one") {
      part.put_many(1, 5000);  // to compare the memory
      part.put_many(1, 50'000);
    } else if (name == "three") {
      part.put_many(3, 16'667);
    } else {
      part.update();
    }
    std::fflush(stdout);
  }
  return faults == 0 ? 0 : 1;
}
