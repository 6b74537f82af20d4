// A program that runs its loop only once in each tick of 50 ms. On that loop the client could send few writes, so it
// has a thread of its own. A subject brings its results to the program's loop.
#include <iostream>
#include <string>
#include <thread>

#include <norikv/norikv.hpp>
#include <norikv/subject.hpp>
#include <norikv/testing/cluster.hpp>

#include <uv.h>

using namespace std::chrono_literals;

int main() {
  auto cluster = norikv::testing::Cluster::start({.profile = norikv::testing::Profile::replicated}).value();
  const std::string url = cluster.url();
  uv_loop_t* const loop = uv_default_loop();
  constexpr int keys = 200;
  int stored = 0;
  int failed = 0;

  uv_async_t keep_alive;  // uv_run does not poll a loop that has no active handle
  uv_async_init(loop, &keep_alive, nullptr);
  norikv::Subject<norikv::Result<norikv::Written>> results{loop};
  auto client = norikv::Client::from_url(url).value();  // has a thread of its own

  const auto subscription = results.observable().subscribe([&](const auto& written) {
    ++(written ? stored : failed);  // on the thread that runs `loop`
  });
  for (int key = 0; key < keys; ++key) {
    client.put(std::to_string(key), "value", [&results](auto written) { results.publish(std::move(written)); });
  }

  while (stored + failed < keys) {
    uv_run(loop, UV_RUN_NOWAIT);
    std::this_thread::sleep_for(50ms);  // the program's other work
  }
  std::cout << stored << " stored, " << failed << " failed\n";

  results.end();
  uv_close(reinterpret_cast<uv_handle_t*>(&keep_alive), nullptr);
  uv_run(loop, UV_RUN_DEFAULT);
  return uv_loop_close(loop) == 0 ? 0 : 1;
}
