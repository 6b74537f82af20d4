// `one_get URL KEY END` reads a key, prints "ok" or the error, and ends in one of the usual ways: `blocking`, `close`,
// `grace`, `pause` (it blocks its loop before the close), `destroy`, `run` (the loop runs to its end) or `exit`.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <string_view>
#include <thread>

#include <norikv/blocking.hpp>

#include <uv.h>

namespace {

void print(const norikv::Result<std::optional<norikv::Entry>>& found) {
  std::cout << (found ? "ok" : found.error().describe()) << '\n' << std::flush;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 4) return 2;
  const std::string_view end = arguments[3];
  if (end == "blocking") {
    norikv::blocking::Client client = norikv::blocking::Client::from_url(arguments[1]).value();
    print(client.get(arguments[2]));
    return 0;
  }
  std::optional client{norikv::Client::from_url(uv_default_loop(), arguments[1]).value()};
  client->get(arguments[2], [&](const auto& found) {
    print(found);
    if (end == "pause") std::this_thread::sleep_for(std::chrono::milliseconds{6500});  // beyond the wait for a view
    if (end == "close" || end == "pause") client->close();
    if (end == "grace") client->close({.grace = norikv::Duration{0}});
    if (end == "destroy") client.reset();
    if (end == "exit") client->post([] { std::_Exit(0); });
  });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
