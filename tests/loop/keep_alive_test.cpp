#ifndef _WIN32
#include <sys/wait.h>
#include <unistd.h>
#endif

#include "event_loop_fixture.hpp"
#include "support/system_calls.hpp"

namespace norikv::keep_alive_test {

using namespace norikv::test;
using namespace std::chrono_literals;
using norikv::loop::EventLoop;

TEST_CASE("A new event loop holds the host's loop until its first turn", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  CHECK_FALSE(host.idle());
  CHECK(host.run_until_idle());
  CHECK(events.turns == 1);
  CHECK(host.idle());
}

TEST_CASE("Releasing before the first turn does not lose that turn", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events->hold(false);
  CHECK(host.run_until_idle());
  CHECK(events.turns == 1);
}

// Takes 20 ms: what is tested is that uv_run does not return.
TEST_CASE("Holding keeps uv_run from returning, releasing lets it return", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle()->hold(true);
  CHECK_FALSE(host.run_until_idle(20ms));
  events->hold(false);
  CHECK(host.run_until_idle());
}

TEST_CASE("Holding is a flag, not a count", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle()->hold(true);
  events->hold(true);
  events->hold(false);
  CHECK(host.idle());
}

TEST_CASE("A task posted on the loop's thread holds the loop until it ran", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle();
  bool ran = false;
  events.post([&] { ran = true; });
  events->hold(false);
  CHECK_FALSE(host.idle());
  CHECK(host.run_until_idle());
  CHECK(ran);
}

TEST_CASE("A task that posts another one holds the loop for it", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle();
  int left = 5;
  std::function<void()> again = [&] {
    if (--left > 0) events.post([&] { again(); });
  };
  events.post([&] { again(); });
  CHECK(host.run_until_idle());
  CHECK(left == 0);
}

TEST_CASE("A task from another thread does not hold an idle loop before a turn took it in", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle();
  bool ran = false;
  events.post_from_elsewhere([&] { ran = true; });
  CHECK(host.idle());
  CHECK(host.run_until([&] { return ran; }));
}

TEST_CASE("Tasks from another thread hold the loop from the turn that takes them in", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle();
  std::size_t ran = 0;
  for (std::size_t i = 0; i < EventLoop::tasks_per_turn; ++i) events.post_from_elsewhere([&] { ++ran; });
  events.post_from_elsewhere([&] { ++ran; });
  CHECK(host.run_until([&] { return events.turns == 1; }));
  CHECK(ran == EventLoop::tasks_per_turn);
  CHECK_FALSE(host.idle());
  CHECK(host.run_until_idle());
  CHECK(ran == EventLoop::tasks_per_turn + 1);
}

TEST_CASE("The timer does not hold the loop", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle()->set_timer(std::chrono::steady_clock::now() + 1h);
  CHECK(host.idle());
}

TEST_CASE("Closing holds the loop until it is done", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle();
  events.close();
  CHECK_FALSE(host.idle());
  CHECK(host.run_until_idle());
  CHECK(events.closed());
}

#ifndef _WIN32
TEST_CASE("A forked child's loop ends although the parent's timer was due", "[keep-alive]") {
  LoopFixture host;
  EventLoopFixture events(host);
  events.settle();
  events->hold(true);
  events->set_timer(std::chrono::steady_clock::now() - 1ms);
  const pid_t child = test::checked("fork", fork());
  if (child == 0) _exit(uv_loop_fork(host.loop()) == 0 && host.run_until_idle(5s) ? 0 : 1);
  int status = -1;
  waitpid(child, &status, 0);
  CHECK(status == 0);
  events->hold(false);
}
#endif

}  // namespace norikv::keep_alive_test
