#include "transport/grpc/grace_queue.hpp"

#include <vector>

#include "support/catch.hpp"

namespace norikv::test::grace_queue_test {
namespace {

using Queue = transport::GraceQueue<int>;
using Items = std::vector<int>;

TEST_CASE("A grace queue releases each item at the second sweep after it was added") {
  Queue queue({.items = 10, .bytes = 100});
  CHECK(queue.add(1, 0).empty());
  CHECK(queue.add(2, 0).empty());
  CHECK(queue.sweep().empty());
  CHECK(queue.add(3, 0).empty());
  CHECK(queue.sweep() == Items{1, 2});
  CHECK_FALSE(queue.empty());
  CHECK(queue.sweep() == Items{3});
  CHECK(queue.empty());
}

TEST_CASE("A grace queue with too many items releases the oldest") {
  Queue queue({.items = 2, .bytes = 100});
  CHECK(queue.add(1, 0).empty());
  CHECK(queue.sweep().empty());
  CHECK(queue.add(2, 0).empty());
  CHECK(queue.add(3, 0) == Items{1});
  CHECK(queue.sweep().empty());
  CHECK(queue.sweep() == Items{2, 3});
}

TEST_CASE("A grace queue with too many bytes releases as many of the oldest items as needed") {
  Queue queue({.items = 10, .bytes = 100});
  for (const int item : {1, 2, 3, 4}) CHECK(queue.add(item, 25).empty());
  CHECK(queue.add(5, 30) == Items{1, 2});
  CHECK(queue.add(6, 500) == Items{3, 4, 5});
  CHECK(queue.sweep().empty());
  CHECK(queue.sweep() == Items{6});
  CHECK(queue.add(7, 50).empty());
  CHECK(queue.add(8, 50).empty());
}

}  // namespace
}  // namespace norikv::test::grace_queue_test
