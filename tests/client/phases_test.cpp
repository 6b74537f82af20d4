#include <poll.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <vector>

#include "client/guest.hpp"

namespace norikv::phases_test {

// Requests leave at once, wherever they were started. These tests take real time: the fixture's timer would wake the
// loop and hide a request that waits for the next unrelated event.
using namespace norikv::test;

namespace {

using Start = std::function<void()>;

/// `run` calls its argument to start a read, and runs the loop until it is idle.
void check_reads_are_prompt(const std::function<void(uv_loop_t*, Start&)>& run) {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(guest.get("key"));
  std::vector<Duration> times;
  Start read = [&] {
    guest->get("key", [&, begin = std::chrono::steady_clock::now()](const auto&) {
      times.push_back(std::chrono::steady_clock::now() - begin);
    });
  };
  for (int i = 0; i < 11; ++i) run(guest.loop().loop(), read);
  REQUIRE(times.size() == 11);
  std::sort(times.begin(), times.end());
  CHECK(times[5] < 40ms);
}

}  // namespace

TEST_CASE("A request that starts outside a loop which another loop drives is sent at once") {
  check_reads_are_prompt([](uv_loop_t* loop, Start& read) {
    read();
    do {
      pollfd backend{uv_backend_fd(loop), POLLIN, 0};
      poll(&backend, 1, uv_backend_timeout(loop));
    } while (uv_run(loop, UV_RUN_NOWAIT) != 0);
  });
}

TEST_CASE("A request that starts just before the loop waits is sent at once") {
  check_reads_are_prompt([](uv_loop_t* loop, Start& read) {
    uv_prepare_t handle{};
    uv_prepare_init(loop, &handle);
    handle.data = &read;
    uv_prepare_start(&handle, [](uv_prepare_t* self) {
      uv_prepare_stop(self);
      (*static_cast<Start*>(self->data))();
    });
    uv_run(loop, UV_RUN_DEFAULT);
    uv_close(reinterpret_cast<uv_handle_t*>(&handle), nullptr);
    uv_run(loop, UV_RUN_DEFAULT);
  });
}

}  // namespace norikv::phases_test
