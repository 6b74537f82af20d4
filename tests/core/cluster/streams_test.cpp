#include "core/cluster/streams.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_streams_test {

using namespace norikv::core;
using namespace std::chrono_literals;

/// The stream to node 0, which is due to be opened.
struct Part : test::CoreParts {
  Part() {
    streams.add(0, "a:1", now);
    streams.start(now);
  }
  WatchId open() {
    REQUIRE(streams.has_due());
    streams.open(streams.take_due().node, {}, 7);
    return streams.stream_to(0).value();
  }
  /// Opens the stream, ends it, and waits for the end of its backoff.
  std::optional<Streams::Report> fail(int status) {
    auto report = streams.on_end(0, {open(), status, "why"}, NodeHealth::up, now);
    streams.back_off(0, "why", now);
    CHECK_FALSE(streams.on_timer(0, NodeHealth::up, now += 1min));
    return report;
  }

  TimePoint now = start;
  Streams streams{env};
};

TEST_CASE_METHOD(Part, "A replaced stream is ignored, and a removed or closed one leaves nothing behind") {
  const WatchId id = open();
  CHECK(streams.node_of(id) == 0U);
  streams.reopen(now);
  CHECK_FALSE(streams.node_of(id));
  SECTION("removed") { streams.remove(0); }
  SECTION("closed") { streams.close(); }
  CHECK_FALSE(streams.has_due());
  CHECK(env.timers.size() == 0);
}

TEST_CASE_METHOD(Part, "Two failed streams in a row report a node as down, unless it answered a request between them") {
  CHECK(fail(grpc_status::unavailable).value().health == NodeHealth::suspect);
  streams.on_answer(0, NodeHealth::suspect, now);
  CHECK_FALSE(fail(grpc_status::unavailable));
  CHECK(fail(grpc_status::unavailable).value().health == NodeHealth::down);
}

TEST_CASE_METHOD(Part, "A stream whose token was refused waits for another one, without counting as silent") {
  CHECK(fail(grpc_status::unauthenticated).value().health == NodeHealth::up);
  CHECK(streams.take_due().refused_token == 7);
  streams.await_token(0);
  CHECK(env.timers.size() == 0);
  streams.on_token(now);
  CHECK(streams.has_due());
  CHECK_FALSE(streams.awaits_token());
}

}  // namespace norikv::core_streams_test
