#include "core/cluster/extra_connections.hpp"

#include <chrono>

#include "support/catch.hpp"

namespace norikv::core_extra_connections_test {

using namespace norikv::core;
using namespace std::chrono_literals;

namespace {

/// A busy node whose stream has just sent a view.
struct BusyNode {
  BusyNode() {
    open();
    extra.on_view(stream, now);
  }

  /// Returns whether the new stream gets an extra connection.
  bool open(const std::string& address = "a:1") {
    stream = WatchId{next_id++};
    return extra.on_watch(stream, address, {{"authorization", "token"}}, now).is_extra;
  }
  bool replace_after(Duration time) {
    now += time;
    extra.on_cancel(stream);
    return open();
  }

  bool is_busy = true;
  ExtraConnections extra{ConnectionOptions{}, [this](const std::string&) { return is_busy; }};
  TimePoint now{1h};
  std::uint64_t next_id = 1;
  WatchId stream{};
};

}  // namespace

TEST_CASE_METHOD(BusyNode, "The replacement of a silent stream gets an extra connection only at a busy node") {
  is_busy = GENERATE(false, true);
  CHECK(replace_after(3s) == is_busy);
  CHECK(extra.carries(stream) == is_busy);
}

TEST_CASE_METHOD(BusyNode, "A stream that replaces no silent one uses the usual connection") {
  SECTION("it has a new token") { CHECK_FALSE(replace_after(1s)); }
  SECTION("the former one has ended") {
    CHECK_FALSE(extra.on_end(stream));
    CHECK_FALSE(replace_after(3s));
  }
  SECTION("it is the first one of its node") {
    now += 3s;
    CHECK_FALSE(open("b:1"));
  }
}

TEST_CASE_METHOD(BusyNode, "A stream that has never sent a view is replaced on an extra connection too") {
  CHECK_FALSE(extra.on_end(stream));
  CHECK_FALSE(open());
  CHECK(replace_after(3s));
}

TEST_CASE_METHOD(BusyNode, "A node gets two extra connections at most until its next view") {
  CHECK(replace_after(3s));
  CHECK(replace_after(3s));
  CHECK_FALSE(replace_after(3s));
  CHECK_FALSE(replace_after(1h));
  extra.on_view(stream, now);
  CHECK(replace_after(3s));
}

TEST_CASE_METHOD(BusyNode, "A stream whose extra connections fail is opened on the usual one, where its end counts") {
  REQUIRE(replace_after(3s));
  CHECK(extra.on_end(stream).value().is_extra);
  const ExtraConnections::Stream last = extra.on_end(stream).value();
  CHECK_FALSE(last.is_extra);
  CHECK(last.id == stream);
  CHECK(last.metadata == Metadata{{"authorization", "token"}});
  CHECK_FALSE(extra.on_end(stream));
}

TEST_CASE_METHOD(BusyNode, "A stream on an extra connection is not always opened again") {
  REQUIRE(replace_after(3s));
  SECTION("it has sent a view, so its end may be a restart") { extra.on_view(stream, now); }
  SECTION("it was cancelled") { extra.on_cancel(stream); }
  SECTION("its node was removed") { extra.retain({"b:1"}); }
  CHECK_FALSE(extra.on_end(stream));
}

TEST_CASE_METHOD(BusyNode, "A stream on an extra connection is draining, unless its successor may be behind replies") {
  REQUIRE(replace_after(3s));
  const WatchId replacement = stream;
  extra.on_view(replacement, now);
  CHECK(extra.is_draining(replacement));
  CHECK_FALSE(open());
  is_busy = GENERATE(false, true);
  CHECK_FALSE(extra.is_draining(replacement));
  extra.on_view(stream, now);
  CHECK(extra.is_draining(replacement) == !is_busy);
}

}  // namespace norikv::core_extra_connections_test
