// A program that runs its loop only once in each tick of 50 ms. On that loop the client could send few writes, so it
// has a thread of its own. A subject brings its results to the program's loop, also those that arrive during shutdown.
#include <iostream>
#include <string>
#include <thread>

#include <norikv/norikv.hpp>
#include <norikv/subject.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

using namespace std::chrono_literals;

int main() {
  using norikv::testing::Cluster;
  auto cluster = Cluster::start({.profile = norikv::testing::Profile::replicated, .commit_delay = true}).value();
  const std::string url = cluster.url();
  uv_loop_t* const loop = uv_default_loop();
  constexpr int keys = 200;
  int stored = 0;
  int failed = 0;

  uv_async_t keep_alive;  // uv_run does not poll a loop that has no active handle
  uv_async_init(loop, &keep_alive, nullptr);
  norikv::Subject<norikv::Result<norikv::Written>> results{loop};
  auto client = norikv::Client::from_url(url).value();  // has its own thread

  const auto subscription = results.observable().subscribe(
      [&](const auto& written) { ++(written ? stored : failed); },  // runs on the thread of `loop`
      [&] { uv_close(reinterpret_cast<uv_handle_t*>(&keep_alive), nullptr); });
  const auto store = [&](const std::string& key) {
    client.put(key, "value", [&results](auto written) { results.publish(std::move(written)); });
  };

  for (int key = 0; key < keys;) {
    uv_run(loop, UV_RUN_NOWAIT);
    std::this_thread::sleep_for(50ms);  // the program's other work
    for (int in_tick = 0; in_tick < 50; ++in_tick) store(std::to_string(key++));
  }
  std::cout << "stopping with " << keys - stored - failed << " results outstanding\n";

  client.close([&results] { results.end(); });
  uv_run(loop, UV_RUN_DEFAULT);  // returns when the last result has arrived and `keep_alive` is closed
  std::cout << stored << " stored, " << failed << " failed\n";
  return uv_loop_close(loop) == 0 ? 0 : 1;
}
