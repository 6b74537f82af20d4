#include <norikv/coro.hpp>

#include <algorithm>
#include <cstddef>
#include <limits>

#include "client/guest.hpp"
#include "support/allocations.hpp"

namespace norikv::coro_allocation_test {

// What a coroutine allocates.
using namespace norikv::test;

namespace {

/// Allocations of the loop's thread from the begin of an operation to its end: the fewest of many runs, because the
/// client's own work, such as a topology view, may fall into some.
template <class Start>
std::size_t least_allocations(Guest& guest, Start start) {
  std::size_t least = std::numeric_limits<std::size_t>::max();
  for (int run = 0; run < 100; ++run) {
    bool ended = false;
    least = std::min(least, allocations_of([&] {
                       const auto kept = start(ended);
                       // NOLINTNEXTLINE(bugprone-infinite-loop): a callback sets it
                       while (!ended) uv_run(guest.loop().loop(), UV_RUN_ONCE);
                     }));
  }
  return least;
}

coro::Task<> read_once(Client& client, bool& ended) {
  static_cast<void>(co_await coro::get(client, "key"));
  ended = true;
}

coro::Task<> read_twice(Client& client, bool& ended) {
  static_cast<void>(co_await coro::get(client, "key"));
  static_cast<void>(co_await coro::get(client, "key"));
  ended = true;
}

}  // namespace

TEST_CASE("An awaited operation with a short key allocates nothing beside the coroutine's frame") {
  // What gRPC 1.83 allocates on the loop's thread depends on how far its own threads are.
  if (chosen_transport() != TransportKind::h2) return skip("only h2 allocates the same in each call");
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  const std::size_t called =
      least_allocations(guest, [&](bool& ended) { return guest->get("key", [&](const auto&) { ended = true; }); });
  const auto awaited = [&](auto coroutine) {
    return least_allocations(guest, [&](bool& ended) {
      coro::Task<> task = coroutine(guest.client(), ended);
      task.start();
      return task;
    });
  };
  CHECK(called > 0);
  CHECK(awaited(read_once) == called + 1);
  CHECK(awaited(read_twice) == 2 * called + 1);
}

}  // namespace norikv::coro_allocation_test
