#include "core/routing/calls.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_calls_test {

using namespace norikv::core;
using namespace std::chrono_literals;

struct Part : test::CoreParts {
  CallId send(std::size_t node) { return calls.add({OpId{1}, node}, true); }

  Calls calls{env, 3};
};

TEST_CASE_METHOD(Part, "An abandoned request keeps its slot until it completes") {
  const CallId first = send(0);
  send(0);
  calls.enqueue(0, OpId{7}, 0);
  calls.abandon(first, std::nullopt);
  CHECK_FALSE(calls.next_grant(start));
  CHECK(calls.has_slot(1, start));
  CHECK(calls.take(first));
  CHECK(calls.next_grant(start).value().operation == OpId{7});
}

TEST_CASE_METHOD(Part, "A write of unknown outcome keeps its slot until it has settled") {
  send(0);
  calls.settle(0, start + 1s);
  calls.enqueue(0, OpId{7}, 0);
  CHECK_FALSE(calls.next_grant(start));
  CHECK(env.timers.next_deadline() == start + 1s);
  CHECK(calls.has_slot(0, start + 1s));
}

TEST_CASE_METHOD(Part, "When one unreachable node answers again, the others may be tried at once") {
  for (std::uint32_t i = 0; i < env.options.retry.breaker.failures; ++i) {
    calls.on_no_answer(0, start);
    calls.on_no_answer(1, start);
  }
  CHECK_FALSE(calls.breakers()[1].allows(start));
  calls.on_answer(0, start);
  CHECK(calls.breaker_closed(0));
  CHECK_FALSE(calls.breaker_closed(1));
  CHECK(calls.breakers()[1].allows(start));
}

TEST_CASE_METHOD(Part, "A node counts as silent after two timeouts in a row") {
  CHECK_FALSE(calls.on_timeout(0));
  calls.on_answer(0, start);
  CHECK_FALSE(calls.on_timeout(0));
  CHECK(calls.on_timeout(0));
}

TEST_CASE_METHOD(Part, "Bulk writes and other operations get free slots alternately, each in their order") {
  for (const std::uint64_t id : {1, 2, 3, 4}) calls.enqueue(0, OpId{id}, 0);
  for (const std::uint64_t id : {11, 12, 13}) calls.enqueue(0, OpId{id}, 0, SlotQueue::Group::writes_under_way);
  calls.leave_slot_queue(0, OpId{12});
  for (const std::uint64_t id : {11, 1, 13, 2, 3, 4}) CHECK(calls.next_grant(start).value().operation == OpId{id});
  CHECK_FALSE(calls.next_grant(start));
}

}  // namespace norikv::core_calls_test
