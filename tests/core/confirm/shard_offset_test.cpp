#include "core/confirm/shard_offset.hpp"

#include "support/catch.hpp"

namespace norikv::core_shard_offset_test {

using namespace norikv::core;
using namespace std::chrono_literals;

TEST_CASE("Equal bytes of another client are recognised by the difference between log index and store index") {
  ShardOffset offset;
  std::optional<WatchId> stream;
  TimePoint now{1h};
  const auto own = [&](std::uint64_t acknowledged, std::uint64_t found, std::optional<Version> before = {}) {
    now += 200ms;
    ShardOffset::Sample sample{offset_between({0, acknowledged}, {0, found}), {}, stream, now - 150ms, now};
    if (before) sample.of_first_read = offset_between({0, acknowledged}, *before);
    offset.learn(sample);
    return offset.owner_of(sample) == ShardOffset::Owner::self;
  };
  CHECK(own(5, 12));
  CHECK(own(6, 13));
  SECTION("once it was seen three times") {
    CHECK(own(7, 15));
    CHECK(own(8, 15));
    CHECK_FALSE(own(9, 17));
    CHECK(own(10, 17));
  }
  SECTION("or is the smallest that is possible: an entry before the write is older") {
    CHECK(own(7, 14, Version{0, 13}));
    CHECK_FALSE(own(8, 16));
    CHECK_FALSE(own(9, 15));  // an earlier write: this one was lost
    CHECK(own(10, 17));
  }
  SECTION("a smaller distance corrects one that was learned from somebody else's writes") {
    CHECK(own(7, 14));
    for (std::uint64_t i = 8; i < 11; ++i) CHECK(own(i, i + 6));
    CHECK_FALSE(own(11, 18));
  }
  SECTION("one that is rare does not: it is that between a lost write and an earlier one") {
    for (std::uint64_t i = 7; i < 14; ++i) CHECK(own(i, i + 7));
    CHECK(own(14, 20));
    CHECK(own(15, 22));
    CHECK_FALSE(own(16, 24));
  }
  SECTION("a restart of the server makes it larger") {
    CHECK(own(7, 14));
    now += 500ms;  // it takes half a second at least
    CHECK(own(1, 17));
    CHECK(own(2, 19));
  }
  SECTION("or smaller, if the server has forgotten some writes") {
    CHECK(own(7, 14, Version{0, 13}));
    CHECK(own(1, 12, Version{0, 14}));
    CHECK(own(2, 13));
  }
  SECTION("which has not happened as long as a topology stream is open") {
    stream = WatchId{1};
    for (std::uint64_t i = 7; i < 10; ++i) CHECK(own(i, i + 7));
    now += 10s;
    CHECK_FALSE(own(11, 19));
    stream = WatchId{2};
    CHECK(own(1, 19));
  }
}

TEST_CASE("A conditional write that follows another at once gets a random delay, if clients may be in lockstep") {
  ShardOffset offset;
  TimePoint now{1h};
  /// Returns the window of the next write. The true difference is 0.
  const auto write = [&](std::uint64_t before, std::uint64_t acknowledged, std::uint64_t found, Duration took = 150ms) {
    now += took;
    offset.learn({offset_between({0, acknowledged}, {0, found}), offset_between({0, acknowledged}, {0, before}),
                  WatchId{1}, now - took, now});
    CHECK(offset.commits_against_lockstep(now + 200ms) == 0);
    return offset.commits_against_lockstep(now);
  };
  CHECK(offset.commits_against_lockstep(now) == 0);
  SECTION("a client that is first in each commit learns a wrong difference, and changes its place for a while") {
    CHECK(write(1, 2, 3) == 2);
    CHECK(write(3, 4, 5) == 2);
    for (std::uint64_t sample = 3; sample < 12; ++sample) CHECK(write(2 * sample - 1, 2 * sample, 2 * sample + 1) == 1);
    CHECK(write(23, 24, 25) == 0);
  }
  SECTION("a client that is alone has no delay") {
    for (std::uint64_t index = 2; index < 20; ++index) CHECK(write(index - 1, index, index) == 0);
  }
  SECTION("with a server that commits at once, the delay ends as soon as the difference is known") {
    CHECK(write(1, 5, 5, 1ms) == 2);
    CHECK(write(2, 6, 6, 1ms) == 2);
    CHECK(write(3, 7, 7, 1ms) == 0);
  }
  SECTION("a larger difference shows a competitor before the difference is known") {
    CHECK(write(1, 2, 3) == 2);
    CHECK(write(3, 4, 6) == 3);
  }
  SECTION("after equal bytes of another client, commits are left free for some seconds") {
    CHECK(write(1, 2, 2) == 0);
    CHECK(write(2, 3, 4) == 3);
    now += 3s;
    CHECK(write(4, 5, 5) == 3);
    now += 1s;
    CHECK(write(5, 6, 6) == 0);
  }
}

}  // namespace norikv::core_shard_offset_test
