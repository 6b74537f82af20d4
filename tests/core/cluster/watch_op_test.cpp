#include "core/cluster/watch_op.hpp"

#include "support/catch.hpp"

namespace norikv::core_watch_op_test {

using namespace norikv::core;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint start{1h};

}  // namespace

TEST_CASE("A watch opens its stream at once") {
  WatchOp watch{ConnectionOptions{}};
  const auto step = watch.start(start);
  CHECK(step.open);
  CHECK(step.new_state == ConnectionState::connecting);
  CHECK(step.wake_at == start + 3s);
}

TEST_CASE("The first view of a stream changes its state, and later ones only restart the silence timer") {
  WatchOp watch{ConnectionOptions{}};
  static_cast<void>(watch.start(start));
  CHECK(watch.on_view(start + 1s).new_state == ConnectionState::connected);
  const auto step = watch.on_view(start + 2s);
  CHECK_FALSE(step.new_state);
  CHECK_FALSE(step.open);
  CHECK(step.wake_at == start + 5s);
}

TEST_CASE("A stream that ends is opened again after a pause that grows to the cap") {
  WatchOp watch{ConnectionOptions{}};
  static_cast<void>(watch.start(start));
  Duration expected = 100ms;
  for (std::uint32_t i = 0; i < 8; ++i) {
    const auto step = watch.on_end(start, 1.0);
    CHECK_FALSE(step.open);
    CHECK(step.new_state == ConnectionState::backing_off);
    CHECK(step.retry_in == expected);
    CHECK(step.wake_at == start + expected);
    CHECK(watch.failures() == i + 1);
    CHECK(watch.on_timer(start + expected, 1.0).open);
    expected = std::min<Duration>(2 * expected, 2s);
  }
}

TEST_CASE("A view resets the count of failures") {
  WatchOp watch{ConnectionOptions{}};
  static_cast<void>(watch.start(start));
  for (int i = 0; i < 5; ++i) static_cast<void>(watch.on_end(start, 1.0));
  static_cast<void>(watch.on_timer(start, 1.0));
  static_cast<void>(watch.on_view(start));
  CHECK(watch.failures() == 0);
  CHECK(watch.on_end(start, 1.0).retry_in == Duration{100ms});
}

TEST_CASE("Silence is told once, and ends with the next view") {
  WatchOp watch{ConnectionOptions{}};
  static_cast<void>(watch.start(start));
  static_cast<void>(watch.on_view(start));
  const auto step = watch.on_timer(start + 3s, 1.0);
  CHECK(step.new_state == ConnectionState::silent);
  CHECK_FALSE(step.open);
  CHECK(step.wake_at == start + 3100ms);
  CHECK_FALSE(watch.on_timer(start + 3100ms, 1.0).new_state);
  CHECK(watch.state() == ConnectionState::silent);
  CHECK(watch.on_view(start + 5s).new_state == ConnectionState::connected);
}

TEST_CASE("A silent stream is opened again after a pause that grows to the cap") {
  WatchOp watch{ConnectionOptions{}};
  TimePoint now = start;
  static_cast<void>(watch.start(now));
  now = *watch.on_timer(now + 3s, 1.0).wake_at;
  Duration pause = 100ms;
  for (int i = 0; i < 8; ++i) {
    const auto step = watch.on_timer(now, 1.0);
    CHECK(step.open);
    CHECK_FALSE(step.new_state);
    pause = std::min<Duration>(2 * pause, 2s);
    CHECK(step.wake_at == now + 3s + pause);
    now = *step.wake_at;
  }
  static_cast<void>(watch.on_view(now));
  CHECK(watch.on_timer(now + 3s, 1.0).wake_at == now + 3100ms);
}

TEST_CASE("A silent stream that speaks within the pause is kept") {
  WatchOp watch{ConnectionOptions{}};
  static_cast<void>(watch.start(start));
  static_cast<void>(watch.on_timer(start + 3s, 1.0));
  const auto step = watch.on_view(start + 3050ms);
  CHECK(step.wake_at == start + 6050ms);
  CHECK_FALSE(watch.on_timer(start + 6049ms, 1.0).open);
}

TEST_CASE("A stream that is opened in the place of another one is connecting, which is told once") {
  WatchOp watch{ConnectionOptions{}};
  static_cast<void>(watch.start(start));
  CHECK_FALSE(watch.start(start).new_state);
  static_cast<void>(watch.on_view(start));
  CHECK(watch.start(start).new_state == ConnectionState::connecting);
}

TEST_CASE("A stream that was just opened is not silent yet") {
  WatchOp watch{ConnectionOptions{}};
  static_cast<void>(watch.start(start));
  const auto early = watch.on_timer(start + 3s - 1ns, 1.0);
  CHECK_FALSE(early.new_state);
  CHECK(early.wake_at == start + 3s);
  CHECK(watch.on_timer(start + 3s, 1.0).new_state == ConnectionState::silent);
}

TEST_CASE("An early timer is rescheduled") {
  WatchOp watch{ConnectionOptions{}};
  static_cast<void>(watch.start(start));
  static_cast<void>(watch.on_view(start + 1s));
  const auto step = watch.on_timer(start + 3s, 1.0);
  CHECK_FALSE(step.new_state);
  CHECK(step.wake_at == start + 4s);
}

}  // namespace norikv::core_watch_op_test
