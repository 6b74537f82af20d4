#include "flow/operation_queue.hpp"

#include <norikv/routing.hpp>

#include "flow/world.hpp"

namespace norikv::operation_queue_test {

using namespace std::chrono_literals;

namespace {

/// Operations that the test ends itself. The operation `a1` has the key `a`.
struct Queued {
  explicit Queued(const LimitOptions& limits = {.operations = 4}) : world{with(limits)} {}

  static ClientOptions with(const LimitOptions& limits) {
    ClientOptions options = flow_test::one_node(1024);
    options.limits = limits;
    return options;
  }
  void add(const std::vector<std::string>& names, Duration timeout = 1s, std::size_t bytes = 0) {
    for (const std::string& name : names) {
      const auto start = [this, name](detail::Queue::Id id, Result<Duration> left) {
        if (!left) return static_cast<void>(failed[name] = left.error().code);
        running[name] = id;
        timeouts[name] = *left;
      };
      ids[name] = world.flow.queue().add({name.substr(0, 1), bytes, true, timeout}, start, world.now);
    }
    world.run_for(0s);
  }
  void end(const std::string& name, Duration at, std::optional<ErrorCode> code = {}) {
    world.run_for(at - world.elapsed());
    const Error error = flow::error_of(code.value_or(ErrorCode{}), {});
    world.flow.queue().finish(running.extract(name).mapped(), code ? &error : nullptr, 0, world.now);
    world.run_for(0s);
  }
  [[nodiscard]] std::string started() const {
    std::string names;
    for (const auto& [name, id] : running) names += (names.empty() ? "" : " ") + name;
    return names;
  }

  flow_test::World world;
  std::map<std::string, detail::Queue::Id> ids, running;
  std::map<std::string, Duration> timeouts;
  std::map<std::string, ErrorCode> failed;
};

}  // namespace

TEST_CASE("A queue that makes progress takes no time from its operations") {
  Queued queue;
  queue.add({"a", "b", "c", "d"});
  queue.end("a", 900ms);
  queue.end("b", 1800ms, ErrorCode::precondition_failed);
  queue.end("c", 2700ms);
  for (const char* name : {"a", "b", "c", "d"}) CHECK(queue.timeouts.at(name) == 1s);
}

TEST_CASE("Without progress each queued operation expires at its own timeout") {
  Queued queue;
  queue.add({"a"}, 10s);
  queue.add({"b", "c"});
  queue.add({"d"}, 300ms);
  queue.world.run_for(990ms);
  CHECK(queue.failed == std::map<std::string, ErrorCode>{{"d", ErrorCode::deadline_exceeded}});
  queue.world.run_for(60ms);
  CHECK(queue.failed.size() == 3);
  CHECK(queue.world.flow.queue().waiting() == 0);
  CHECK(queue.world.session.counters().operations.failed.value() == 3);
}

TEST_CASE("An operation that has waited behind failures starts with the rest of its time") {
  Queued queue;
  queue.add({"a"});
  queue.world.run_for(300ms);
  queue.add({"b"});
  queue.end("a", 1s, ErrorCode::unavailable);
  CHECK(queue.timeouts.at("b") == 300ms);
}

TEST_CASE("A blocked loop takes no time from queued operations") {
  Queued queue;
  queue.add({"a", "b"});
  queue.world.now += 10s;
  queue.end("a", 10s, ErrorCode::deadline_exceeded);
  CHECK(queue.timeouts.at("b") == 1s - 2 * core::StallClock::interval);
}

TEST_CASE("A busy key takes one place, and its writes start in order") {
  Queued queue{{.operations = 8}};
  queue.add({"a1", "a2", "a3", "a4", "a5"});
  queue.add({"b1", "c1"});
  CHECK(queue.started() == "a1 a2 a3 b1");
  queue.end("a2", 1ms);
  CHECK(queue.started() == "a1 a3 b1");  // two keys divide the trailing writes now
  queue.end("b1", 2ms);
  queue.end("c1", 3ms);
  queue.end("a1", 4ms);
  queue.end("a3", 5ms);
  CHECK(queue.started() == "a4 a5");
}

TEST_CASE("The trailing writes of a busy key leave bytes to other keys") {
  Queued queue{{.bytes = 400}};
  queue.add({"a1", "a2", "a3", "a4", "a5", "a6"}, 1s, 39);
  queue.add({"b1"}, 1s, 39);
  CHECK(queue.started() == "a1 a2 a3 a4 b1");
}

TEST_CASE("In an outage all writes of a busy key end after one timeout") {
  Queued queue;
  queue.add({"a1", "a2", "a3", "a4"});
  queue.end("a1", 1s, ErrorCode::deadline_exceeded);
  queue.end("a2", 1s, ErrorCode::deadline_exceeded);
  CHECK(queue.started().empty());
  CHECK(queue.failed.size() == 2);
}

TEST_CASE("A queued operation can be cancelled wherever it waits, and a close fails the others") {
  Queued queue{{.operations = 8}};
  queue.add({"a1", "a2", "a3", "a4", "a5"});
  queue.add({"b1", "c1", "d1"});
  const Error cancelled = flow::error_of(ErrorCode::cancelled, {});
  for (const char* name : {"a1", "a4", "c1"})
    CHECK(queue.world.flow.queue().try_fail(queue.ids[name], cancelled, queue.world.now) ==
          (name != std::string{"a1"}));
  queue.world.flow.close(0s, queue.world.now);
  queue.world.run_for(0s);
  CHECK(queue.failed == std::map<std::string, ErrorCode>{{"a4", ErrorCode::cancelled},
                                                         {"a5", ErrorCode::closed},
                                                         {"c1", ErrorCode::cancelled},
                                                         {"d1", ErrorCode::closed}});
}

}  // namespace norikv::operation_queue_test
