#include "core/operations/operations.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_operations_test {

using namespace norikv::core;

using Part = test::CoreParts;

TEST_CASE_METHOD(Part, "Operations are resumed once each, in order, and not after their end") {
  auto& first = add(wire::Method::get);
  auto& second = add(wire::Method::get);
  auto& ended = add(wire::Method::get);
  for (auto* each : {&second, &ended, &first, &second}) operations.resume(*each);
  CHECK_FALSE(operations.take(ended.id()).empty());
  CHECK(operations.next() == &second);
  CHECK(operations.next() == &first);
  CHECK(operations.next() == nullptr);
}

TEST_CASE_METHOD(Part, "A drain waits for earlier operations only") {
  const auto& earlier = add(wire::Method::get);
  operations.drain([] {});
  operations.leave_generation(add(wire::Method::get));
  add(wire::Method::get);
  CHECK(env.out.deliveries.empty());
  operations.leave_generation(earlier);
  CHECK(env.out.deliveries.size() == 1);
}

}  // namespace norikv::core_operations_test
