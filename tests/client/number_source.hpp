#pragma once

#include <initializer_list>

#include <norikv/subject.hpp>

#include "support/loop_fixture.hpp"

namespace norikv::test {

/// A subject of numbers on a loop of its own.
struct NumberSource {
  ~NumberSource() {
    subject.end();
    CHECK(loop.run_until_idle());
  }

  /// Publishes the numbers in one turn, and runs the loop until it is idle, unless a timer keeps it alive.
  void feed(std::initializer_list<int> numbers) {
    for (const int number : numbers) subject.publish(number);
    uv_run(loop.loop(), UV_RUN_NOWAIT);
    if (active_timers() == 0) REQUIRE(loop.run_until_idle());
  }
  void end() {
    subject.end();
    REQUIRE(loop.run_until_idle());
  }
  [[nodiscard]] int active_timers() {
    int count = 0;
    const auto add = [](uv_handle_t* handle, void* sum) {
      if (handle->type == UV_TIMER && uv_is_active(handle) != 0) ++*static_cast<int*>(sum);
    };
    uv_walk(loop.loop(), add, &count);
    return count;
  }

  LoopFixture loop;
  Subject<int> subject{loop.loop()};
  const Observable<int> all = subject.observable();
};

}  // namespace norikv::test
