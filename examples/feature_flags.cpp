// Keeps feature flags in memory, and reports whether it is ready. The key `flags` lists the flags' keys, one per line.
// Try `norikv put flags beta` and `norikv put beta on`.
#include <iostream>
#include <sstream>
#include <string>
#include <tuple>
#include <vector>

#include <norikv/norikv.hpp>

#include <uv.h>

#include "http_service/stop_signals.hpp"

static std::vector<std::string> names_in(const norikv::KeyEvent& index) {
  std::istringstream words{index.after ? index.after->value : ""};
  std::vector<std::string> names;
  for (std::string name; words >> name;) names.push_back(name);
  return names;
}

static bool is_ready(const std::tuple<norikv::KeySetEvent, norikv::KeyEvent>& latest) {
  const auto& [flags, index] = latest;
  return !flags.error && !index.error;
}

int main(int argc, char** argv) {
  auto client = norikv::Client::from_url(uv_default_loop(), argc > 1 ? argv[1] : "norikv://127.0.0.1:7447");
  if (!client) {
    std::cerr << client.error() << '\n';
    return 1;
  }
  const auto index = client->watch("flags");
  const auto index_errors = index.subscribe([](const norikv::KeyEvent& event) {
    if (event.error) std::cerr << *event.error << '\n';
  });
  const auto flags = client->watch_many(index.filter(&norikv::KeyEvent::has_new_state).map(names_in));

  norikv::KeyEntries current;  // A request handler would call `current.get("beta")`.
  const auto updates = flags.subscribe([&](const norikv::KeySetEvent& event) {
    current = event.entries;
    for (const std::string& name : event.changed) {
      const norikv::Entry* const flag = current.get(name);
      std::cout << name << ": " << (flag != nullptr ? flag->value : "not set") << '\n';
    }
    for (const std::string& name : event.left) std::cout << name << " is no longer listed\n";
    if (event.error) std::cerr << *event.error << '\n';
    std::cout << std::flush;
  });

  // The service is not ready until the first event.
  const auto readiness = norikv::combine_latest(flags, index).map(is_ready).distinct_until_changed();
  const auto reports =
      readiness.subscribe([](bool ready) { std::cout << (ready ? "ready\n" : "not ready\n") << std::flush; });

  StopSignals signals{uv_default_loop(), [&] { client->close(); }};
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  signals.close();
}
