// The program that work.py compiles with each library, so it may use only what today's API shares with the last
// release.
//
//   workloads DIRECT-URL                          stores the entries that the workloads read
//   workloads DIRECT-URL URL SECONDS WORKLOAD...  runs them together on one new client, and prints its counts as JSON
#include <chrono>
#include <cstdint>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <norikv/blocking.hpp>
#include <norikv/url.hpp>
#include <norikv/watch.hpp>

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr int small_keys = 64;
constexpr int large_keys = 24;
constexpr int updated_keys = 32;

std::string key(const char* kind, int number) { return kind + std::to_string(number); }

/// Each text is new, so that no write is confirmed or refused because of what an earlier run has stored.
std::string new_text() { return std::to_string(Clock::now().time_since_epoch().count()); }

int prepare(const std::string& url) {
  std::vector<norikv::KeyValue> entries{{"changing", ""}};
  for (int number = 0; number < small_keys; ++number) entries.emplace_back(key("small", number), std::string(100, 's'));
  for (int number = 0; number < updated_keys; ++number) entries.emplace_back(key("updated", number), "first");
  for (int number = 0; number < large_keys; ++number) {
    entries.emplace_back(key("large", number), std::string(50'000 + 2'000 * number, 'l'));
  }
  const auto stored = norikv::blocking::Client::from_url(url + "&timeout=60s").value().put_many(entries);
  if (!stored) std::cerr << stored.error().describe() << '\n';
  return stored ? 0 : 1;
}

/// Keeps a client busy, and counts what it completes before `end`. The counts belong to the loop's thread until the
/// client has closed.
class Workloads {
 public:
  Workloads(norikv::Client& client, Clock::time_point end) : client_(client), end_(end) {}

  void start(const std::string& name) {
    if (name == "gets" || name == "backlog") {
      for (int caller = 0; caller < (name == "gets" ? 16 : 1000); ++caller) get(caller);
    } else if (name == "puts") {
      for (int caller = 0; caller < 32; ++caller) put();
    } else if (name == "creates") {
      for (int caller = 0; caller < 32; ++caller) create();
    } else if (name == "updates") {
      for (int caller = 0; caller < updated_keys; ++caller) update(key("updated", caller));
    } else if (name == "load") {
      load();
    } else if (name == "watches") {
      watch("changing", 250ms, "changes of a small watched key");
      for (int number = 0; number < large_keys; ++number) watch(key("large", number), 1s, "large watched values");
    }
  }

  void stop() {
    load_.cancel();
    subscriptions_.clear();
  }

  void print(std::uint64_t requests) const {
    std::cout << '{';
    for (const auto& [name, count] : completed_) std::cout << '"' << name << "\":" << count << ',';
    std::cout << "\"failures\":" << failures_ << ",\"requests\":" << requests << "}\n";
  }

 private:
  [[nodiscard]] bool running() const { return Clock::now() < end_; }

  void count(const char* name, bool succeeded) {
    if (!succeeded) ++failures_;
    if (succeeded && running()) ++completed_[name];
  }

  void get(int number) {
    client_.get(key("small", number % small_keys), [this, number](const auto& found) {
      count("gets", found.has_value() && found->has_value());
      if (running()) get(number + 1);
    });
  }

  norikv::KeyValue next_entry() { return {key("written", ++written_), new_text()}; }

  void put() {
    const norikv::KeyValue entry = next_entry();
    client_.put(entry.first, entry.second, [this](const auto& written) {
      count("puts", written.has_value());
      if (running()) put();
    });
  }

  void create() {
    const norikv::KeyValue entry = next_entry();
    client_.put(entry.first + "/" + entry.second, entry.second, {.precondition = norikv::absent},
                [this](const auto& written) {
                  count("puts with absent", written.has_value());
                  if (running()) create();
                });
  }

  /// Each caller has its own key, so no update has a rival.
  void update(const std::string& updated) {
    const auto change = [](const std::optional<norikv::Entry>&) { return norikv::Change::store(new_text()); };
    client_.update(updated, change, [this, updated](const auto& result) {
      count("updates", result.has_value());
      if (running()) update(updated);
    });
  }

  void load() {
    const auto progress = [this](const norikv::BulkProgress& so_far) {
      if (running()) completed_["loaded entries"] = so_far.succeeded;
    };
    const auto count_failures = [this](const norikv::BulkResult& result) {
      for (const auto& entry : result.failed) failures_ += entry.error.code != norikv::ErrorCode::cancelled;
    };
    load_ = client_.put_many([this] { return std::optional{next_entry()}; }, {.progress = progress}, count_failures);
  }

  void watch(const std::string& watched, norikv::Duration interval, const char* name) {
    const auto on_event = [this, name](const norikv::KeyEvent& event) {
      if (event.change != norikv::KeyChange::resumed) count(name, event.has_new_state());
    };
    subscriptions_.push_back(client_.watch(watched, {.interval = interval}).subscribe(on_event));
  }

  norikv::Client& client_;
  Clock::time_point end_;
  std::map<std::string, std::uint64_t> completed_;
  std::uint64_t failures_ = 0;
  int written_ = 0;
  norikv::Operation load_;
  std::vector<norikv::Subscription> subscriptions_;
};

/// Uses a client of its own, because a client's writes make its watches poll at once.
void change_watched_key(const std::string& url, Clock::time_point end) {
  auto writer = norikv::blocking::Client::from_url(url).value();
  for (auto now = Clock::now(); now < end; now = Clock::now()) {
    (void)writer.put("changing", new_text());
    std::this_thread::sleep_until(now + 200ms);
  }
}

}  // namespace

int main(int count, char** arguments) {
  if (count == 2) return prepare(arguments[1]);
  if (count < 5) return 2;
  const std::set<std::string> names(arguments + 4, arguments + count);
  auto options = norikv::options_from_url(arguments[2]).value();
  // With few slots, gets queue in the client without using up the processors.
  if (names.contains("backlog")) options.limits.in_flight_per_node = 64;
  auto store = norikv::blocking::Client::create(options).value();
  const auto end = Clock::now() + std::stoi(arguments[3]) * 1s;

  Workloads workloads(store.client(), end);
  for (const std::string& name : names) store.client().post([&] { workloads.start(name); });
  if (names.contains("watches")) change_watched_key(arguments[1], end);
  std::this_thread::sleep_until(end);
  const std::uint64_t requests = store.client().stats().attempts;
  store.client().post([&] { workloads.stop(); });
  if (!store.drain() || !store.close()) return 1;
  workloads.print(requests);
}
