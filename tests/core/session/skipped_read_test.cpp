#include "support/session_script.hpp"

// A repeatable write does without its first read where the acknowledged index tells an older entry from a newer one.
namespace norikv::core_session_skipped_read_test {

using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

ClientOptions confirming(std::size_t count = 1) {
  ClientOptions options = watched_nodes(count);
  options.writes.confirm = Confirm::automatic;
  return options;
}

/// A server that was restarted, so that its entries have larger indices than its acknowledgements.
struct Restarted : Led<> {
  explicit Restarted(ClientOptions options = confirming()) : Led(std::move(options)) {}

  static constexpr std::uint64_t offset = 100;
  std::uint64_t index = 10;

  void read(Answer found) { answer(expect(a_get), std::move(found)); }
  void acknowledge(wire::Method method = a_put) {
    const OnWire write = expect(method);
    wait(150ms);
    index += 5;
    answer(write, method == a_put ? written(index) : removed(index));
  }
  /// An entry that is `later` writes after the acknowledged one.
  [[nodiscard]] Answer entry(std::string value, int later = 0) const {
    return found(std::move(value), index + offset + static_cast<std::uint64_t>(later));
  }
  /// Puts that read their key first.
  void confirm_puts(int count, int later = 0) {
    for (int i = 0; i < count; ++i) {
      const auto write = put(0);
      read(missing());
      acknowledge();
      read(entry("value", later));
      REQUIRE(write.succeeded());
    }
  }
  Submitted repeatable() { return put(0, {.repeatable = true}); }
  [[nodiscard]] bool reads_next() const { return unanswered().at(0).method == a_get; }
};

struct Known : Restarted {
  explicit Known(ClientOptions options = confirming()) : Restarted(std::move(options)) { confirm_puts(4); }
};

}  // namespace

TEST_CASE("After four puts that agree on the offset, each repeatable write takes two requests") {
  Known script;
  const std::uint64_t before = script.counters().requests.attempts.value();
  for (int i = 0; i < 10; ++i) {
    const auto put = script.repeatable();
    script.acknowledge();
    script.read(script.entry("value"));
    CHECK(put.version() == Version{0, script.index + Restarted::offset});
  }
  const auto remove = script.remove(0, {.repeatable = true});
  script.acknowledge(a_remove);
  script.read(missing());
  CHECK(remove.succeeded());
  CHECK(script.counters().requests.attempts.value() - before == 22);
}

TEST_CASE("A write keeps its first read until the offset is certain") {
  Restarted script;
  script.confirm_puts(3);
  SECTION("three puts") {}
  SECTION("one that disagrees") {
    script.confirm_puts(1);
    script.confirm_puts(1, 1);
    script.confirm_puts(3);
  }
  script.repeatable();
  CHECK(script.reads_next());
}

TEST_CASE("A write keeps its first read where the index can't tell") {
  Known script;
  SECTION("it is not repeatable") { script.put(0); }
  SECTION("it has a time to live") { script.put(0, {.repeatable = true, .ttl = 60s}); }
  SECTION("it is for another shard") { script.put(1, {.repeatable = true}); }
  SECTION("there was time for a restart") {
    script.wait(501ms);
    script.repeatable();
  }
  CHECK(script.reads_next());
}

TEST_CASE("Without topology streams a write keeps its first read, because a restart would not be noticed") {
  ClientOptions options = confirming();
  options.connection.watch_topology = false;
  Script script{options};
  lead(script, 0, 0);
  for (std::uint64_t index = 1; index < 7; ++index) {
    const auto put = script.put(0, {.repeatable = true});
    script.answer(script.expect(a_get), missing());
    script.answer(script.expect(a_put), written(index));
    script.answer(script.expect(a_get), found("value", index));
    CHECK(put.succeeded());
  }
}

TEST_CASE("The offset does not outlast the leader") {
  Known script{confirming(2)};
  script.claims(0, {}, {0});
  script.claims(1, {0});
  script.repeatable();
  CHECK(script.reads_next());
}

TEST_CASE("A write that had to wait until the offset is uncertain reads its key after all") {
  Known script;
  script.repeatable();
  const OnWire write = script.expect(a_put);
  script.wait(501ms);
  script.answer(write, status(8, "too many requests"));
  while (script.quiet()) script.wait(1ms);
  CHECK(script.reads_next());
}

TEST_CASE("Without a first read an older entry shows that the write was lost, however late and whatever its bytes") {
  Known script;
  const auto put = script.repeatable();
  script.acknowledge();
  const auto delay = GENERATE(0ms, 900ms);
  script.wait(delay);
  const std::string bytes = GENERATE("old", "value");
  script.read(script.entry(bytes, -1));
  CHECK(put.pending());
  CHECK(script.counters().writes.lost_writes_repeated.value() == 1);
  script.wait(60ms);
  // Its own bytes suggest a wrong offset, so the repetition does not rely on it. After 900 ms it is outdated anyway.
  REQUIRE(script.reads_next() == (bytes == "value" || delay > 0ms));
  if (script.reads_next()) script.read(script.entry(bytes, -1));
  script.acknowledge();
  script.read(script.entry("value"));
  CHECK(put.succeeded());
}

TEST_CASE("Without a first read a put whose bytes were found may have been applied, although the entry looks older") {
  Known script;
  const auto put = script.repeatable();
  script.acknowledge();
  const std::string bytes = GENERATE("old", "value");
  script.read(script.entry(bytes, -1));
  script.cancel(put);
  CHECK(put.error().maybe_applied == (bytes == "value"));
}

TEST_CASE("Without a first read a lost remove and a lost put of a new key are repeated") {
  Known script;
  const bool removes = GENERATE(false, true);
  const auto write = removes ? script.remove(0, {.repeatable = true}) : script.repeatable();
  script.acknowledge(removes ? a_remove : a_put);
  script.read(removes ? script.entry("old", -50) : missing());
  CHECK(write.pending());
  CHECK(script.counters().writes.lost_writes_repeated.value() == 1);
}

TEST_CASE("Without a first read a newer entry is overwritten only if it is from the same commit") {
  Known script;
  const auto put = script.put(0, {.repeatable = true, .is_bulk = true});
  script.acknowledge();
  const int later = GENERATE(0, 1);
  SECTION("in time") {
    script.read(script.entry("other", later));
    script.wait(120ms);
    CHECK(script.expect(a_put).is_about(put));
    CHECK(script.counters().writes.replaced_writes_repeated.value() == 1);
  }
  SECTION("late") {
    script.wait(900ms);
    script.read(script.entry("other", later));
    REQUIRE(put.failed_with(ErrorCode::aborted));
    CHECK(put.error().cause == ErrorCause::concurrent_write);
  }
}

TEST_CASE("A newer entry with the same bytes confirms a write, and puts the offset in doubt") {
  Known script;
  const auto put = script.repeatable();
  script.acknowledge();
  script.read(script.entry("value", 2));
  CHECK(put.succeeded());
  script.repeatable();
  CHECK(script.reads_next());
}

TEST_CASE("After a possible restart an entry that seems newer does not confirm a write without a first read") {
  Known script;
  const auto put = script.repeatable();
  script.acknowledge();
  script.end_stream(0);
  script.wait(600ms);
  script.read(script.entry(GENERATE("old", "value"), 30));
  CHECK(put.pending());
}

TEST_CASE("A denied read-back is no success for a write that has skipped its first read") {
  Known script;
  const auto put = script.repeatable();
  script.acknowledge();
  script.read(status(7, "a proxy's error page"));
  CHECK(put.error().maybe_applied);
}

}  // namespace norikv::core_session_skipped_read_test
