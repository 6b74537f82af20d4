#include <set>
#include <utility>

#include "norikv.pb.h"
#include "support/session_script.hpp"

// What a conditional put does when a recheck shows that it is about to overwrite another client's entry.
namespace norikv::core_session_correction_test {

using namespace norikv::test;
using namespace std::chrono_literals;
using Kind = core::Conditional::Kind;

namespace {

ClientOptions confirming() {
  ClientOptions options = watched_nodes(1);
  options.writes.confirm = Confirm::always;
  return options;
}

/// The key begins as "old" with index 3, or missing. The other client's entry has index 4, the first write 5, and the
/// correction 6.
struct Race : Led<> {
  explicit Race(const ClientOptions& options = confirming()) : Led(options) {}

  void read(Answer entry) { answer(expect(a_get), std::move(entry)); }
  void read_when_sent(Answer entry) {
    while (quiet()) wait(1ms);
    read(std::move(entry));
  }
  /// Takes the first write, and lets its recheck find this entry. The server's first poll passes without an answer.
  void recheck(Answer entry = found("other", 4), Duration round_trip = 0ms) {
    first = expect(a_put);
    wait(45ms + round_trip);
    read(std::move(entry));
    wait(17ms);
  }
  Submitted start_update(Write options = {}) {
    const Submitted submitted = update(
        0, [this](const auto& entry) { return append(*entry); }, std::move(options));
    read(found("old", 3));
    return submitted;
  }
  /// Refuses the first copy, and returns the second.
  OnWire expect_correction(const std::string& value) {
    const std::pair<OnWire, OnWire> copies = expect_copies(value);
    answer(copies.first, status(9, "Version mismatch"));
    return copies.second;
  }
  std::pair<OnWire, OnWire> expect_copies(const std::string& value) {
    OnWire first_copy = expect_copy(value);
    wait(12ms);
    return {std::move(first_copy), expect_copy(value)};
  }
  /// It must require the other entry's version.
  OnWire expect_copy(const std::string& value) {
    while (quiet() && now() < first.started + 150ms) wait(1ms);
    OnWire correction = expect(a_put);
    v1::PutRequest request;
    REQUIRE(request.ParseFromString(*correction.payload + correction.suffix));
    CHECK((request.value() == value && request.if_match().index() == 4 && request.ttl_ms() == 0));
    CHECK_FALSE(wire::requires_absence(*correction.payload + correction.suffix));
    return correction;
  }
  /// Answers the correction's recheck, and waits for the commit.
  void await_commit(Answer rechecked = found("other", 4)) {
    wait(45ms);
    read(std::move(rechecked));
    wait(first.started + 150ms - now());
  }
  /// Acknowledges both writes, and answers the read-back.
  void commit(const OnWire& correction, Answer read_back) {
    await_commit();
    answer(first, written(5));
    answer(correction, written(6));
    read(std::move(read_back));
  }
  Change append(const Entry& entry) {
    seen.push_back(entry.value);
    return entry.value == kept ? Change::keep() : Change::store(entry.value + "+");
  }
  [[nodiscard]] std::uint64_t detected() const { return counters().writes.overwrites_detected.value(); }
  [[nodiscard]] std::uint64_t repaired() const { return counters().writes.overwrites_repaired.value(); }

  OnWire first;
  std::vector<std::string> seen;
  std::optional<std::string> kept;
};

bool has_overwritten(const Submitted& write) {
  return write.failed_with(ErrorCode::precondition_failed) && write.error().maybe_applied &&
         write.error().cause == ErrorCause::concurrent_write;
}
bool says_restored(const Submitted& write) { return write.error().message.contains("the other value is back"); }
bool is_uncorrected(const Submitted& write) { return has_overwritten(write) && !says_restored(write); }

}  // namespace

TEST_CASE("An update runs its function on the value that it is about to overwrite, and succeeds") {
  Race script;
  const auto update = script.start_update();
  script.recheck();
  script.commit(script.expect_correction("other+"), found("other+", 6));
  REQUIRE(update.succeeded());
  CHECK((update.updated()->stored && update.updated()->rounds == 2 && update.updated()->version == Version{0, 6}));
  CHECK(script.seen == std::vector<std::string>{"old", "other"});
  CHECK((script.detected() == 1 && script.repaired() == 1));
}

TEST_CASE("An update succeeds whichever copy of its correction the server has lost") {
  Race script;
  const auto update = script.start_update();
  script.recheck();
  const auto [first_copy, second_copy] = script.expect_copies("other+");
  script.await_commit();
  script.answer(script.first, written(5));
  script.answer(second_copy, written(7));
  REQUIRE(script.quiet());
  script.answer(first_copy, written(6));
  const std::uint64_t stored = GENERATE(6U, 7U);
  script.read(found("other+", stored));
  REQUIRE(update.succeeded());
  CHECK((update.updated()->version == Version{0, stored} && update.updated()->rounds == 2));
}

TEST_CASE("No round follows a refused second copy, because the first one may be stored") {
  Race script;
  const auto update = script.start_update();
  script.recheck();
  const auto [first_copy, second_copy] = script.expect_copies("other+");
  script.answer(script.first, status(9, "Version mismatch"));
  if (GENERATE(false, true)) script.answer(first_copy, written(5));
  script.answer(second_copy, status(9, "Version mismatch"));
  CHECK((is_uncorrected(update) && script.seen.size() == 2));
}

TEST_CASE("The key's next write waits for all three writes of a cancelled operation") {
  Race script;
  const auto update = script.start_update();
  script.recheck();
  const auto [first_copy, second_copy] = script.expect_copies("other+");
  script.put(0, {.expected = Version{0, 7}});
  script.cancel(update);
  CHECK((update.failed_with(ErrorCode::cancelled) && update.error().maybe_applied));
  script.answer(script.first, status(1));
  script.answer(first_copy, status(1));
  script.answer(second_copy, written(7));
  script.wait(WriteOptions{}.lane_settle - 1ms);
  CHECK(script.quiet());
  script.wait(1ms);
  CHECK_FALSE(script.quiet());
}

TEST_CASE("No round follows a first copy that others may have built on") {
  Race script;
  const auto update = script.start_update();
  script.recheck();
  const auto [first_copy, second_copy] = script.expect_copies("other+");
  script.await_commit();
  script.answer(script.first, status(9, "Version mismatch"));
  script.answer(first_copy, written(5));
  script.wait(100ms);
  script.answer(second_copy, written(6));
  script.read(found("other+third", 7));
  CHECK((is_uncorrected(update) && script.seen.size() == 2));
}

TEST_CASE("A put with a condition restores the other value, without its own TTL, and fails") {
  const bool is_absent = GENERATE(false, true);
  Race script;
  const auto put = is_absent ? script.put(0, {.look_first = Kind::absent, .ttl = 1h})
                             : script.put(0, {.expected = Version{0, 3}, .ttl = 1h});
  if (is_absent) {
    script.read_when_sent(missing());
    script.first = script.expect(a_put);
    script.read(found("other", 4));
  } else {
    script.recheck();
  }
  script.commit(script.expect_correction("other"), found("other", 6));
  CHECK((has_overwritten(put) && says_restored(put)));
  CHECK(put.error().mismatch->expected == (is_absent ? std::nullopt : std::optional{Version{0, 3}}));
  CHECK(put.error().mismatch->actual == Version{0, 6});
  CHECK(script.repaired() == 1);
}

TEST_CASE("An update whose function keeps the other value restores it, and fails") {
  Race script;
  script.kept = "other";
  const auto update = script.start_update();
  script.recheck();
  script.commit(script.expect_correction("other"), found("other", 6));
  CHECK((has_overwritten(update) && says_restored(update)));
}

// The restored entry would lose its version and its TTL for nothing.
TEST_CASE("A write that the other one has replaced in its own commit sends no correction") {
  Race script;
  const auto put = script.put(0, {.expected = Version{0, 3}});
  const OnWire write = script.expect(a_put);
  script.wait(45ms);
  script.read(found("other", 5));
  script.wait(10ms);
  script.answer(write, written(4));
  script.read(found("other", 5));
  script.wait(1s);
  CHECK((put.failed_with(ErrorCode::precondition_failed) && !put.error().maybe_applied));
  CHECK((script.quiet() && script.detected() == 0));
}

TEST_CASE("The key is read back only after both writes have been answered") {
  Race script;
  const auto update = script.start_update();
  script.recheck();
  const OnWire correction = script.expect_correction("other+");
  script.await_commit();
  script.answer(correction, written(6));
  script.wait(30ms);
  REQUIRE(script.quiet());
  const bool is_known = GENERATE(false, true);
  script.answer(script.first, is_known ? written(5) : lost());
  script.read(found("other+", 6));
  CHECK((is_known ? update.succeeded() : is_uncorrected(update)));
}

TEST_CASE("The key's next write waits while a first write with an unknown outcome may still be applied") {
  Race script;
  const auto update = script.start_update();
  script.recheck();
  const OnWire correction = script.expect_correction("other+");
  script.put(0, {.expected = Version{0, 6}});
  script.await_commit();
  script.answer(script.first, lost());
  script.answer(correction, written(6));
  script.read(found("other+", 6));
  CHECK(is_uncorrected(update));
  script.wait(WriteOptions{}.lane_settle - 1ms);
  CHECK(script.quiet());
  script.wait(1ms);
  CHECK_FALSE(script.quiet());
}

TEST_CASE("The key's next write waits for both writes of an operation that has ended during its correction") {
  Race script;
  const auto update = script.start_update();
  script.recheck();
  const OnWire correction = script.expect_correction("other+");
  script.put(0, {.expected = Version{0, 6}});
  script.cancel(update);
  script.answer(script.first, status(1));
  script.answer(correction, written(6));
  script.wait(WriteOptions{}.lane_settle - 1ms);
  CHECK(script.quiet());
  script.wait(1ms);
  CHECK_FALSE(script.quiet());
}

TEST_CASE("A put whose first write and correction are both refused has had no effect") {
  Race script;
  const auto put = script.put(0, {.expected = Version{0, 3}});
  script.recheck();
  const OnWire correction = script.expect_correction("other");
  script.answer(script.first, status(9, "Version mismatch"));
  script.answer(correction, status(9, "Version mismatch"));
  REQUIRE(put.failed_with(ErrorCode::precondition_failed));
  CHECK_FALSE(put.error().maybe_applied);
  CHECK(put.error().mismatch->expected == Version{0, 3});
}

TEST_CASE("A correction that is still unsent when the first write is refused is withdrawn") {
  ClientOptions options = confirming();
  options.limits.in_flight_per_node = 2;
  Race script{options};
  const auto put = script.put(0, {.expected = Version{0, 3}});
  script.first = script.expect(a_put);
  script.wait(45ms);
  script.read(found("other", 4));
  script.get(0);
  script.expect(a_get);  // It takes the last slot.
  script.wait(17ms);
  REQUIRE((script.quiet() && script.detected() == 1));
  script.answer(script.first, status(9, "Version mismatch"));
  CHECK(script.quiet());
  REQUIRE(put.failed_with(ErrorCode::precondition_failed));
  CHECK_FALSE(put.error().maybe_applied);
}

TEST_CASE("If the first write may have been visible, a correction that fails is followed by no further round") {
  Race script;
  const auto update = script.start_update({.idempotent = true});
  script.recheck();
  const OnWire correction = script.expect_correction("other+");
  SECTION("refused") { script.answer(correction, GENERATE(status(9, "Version mismatch"), not_leader(), not_sent())); }
  SECTION("unknown outcome") { script.answer(correction, GENERATE(lost(), status(13))); }
  SECTION("lost") { script.commit(correction, found("old+", 5)); }
  SECTION("delayed into the next commit, and replaced there") {
    script.await_commit();
    script.answer(script.first, written(5));
    script.wait(150ms);
    script.answer(correction, written(6));
    script.read(found("old+third", 7));
  }
  SECTION("stored over a third write") {
    script.await_commit(found("third", 5));
    script.answer(script.first, written(6));
    script.answer(correction, written(7));
    script.read(found("other+", 7));
  }
  CHECK(is_uncorrected(update));
  CHECK((script.seen.size() == 2 && script.detected() == 1 && script.repaired() == 0));
  script.wait(1s);
  CHECK(script.quiet());
}

TEST_CASE("If neither write has been visible, an update goes on as after a conflict, and a put fails without effect") {
  Race script;
  const Answer entry = GENERATE(found("other", 4), found("other-third", 7));
  const bool updates = GENERATE(false, true);
  const auto write = updates ? script.start_update() : script.put(0, {.expected = Version{0, 3}});
  script.recheck();
  script.commit(script.expect_correction(updates ? "other+" : "other"), entry);
  if (updates) {
    script.read_when_sent(entry);
    CHECK((write.pending() && script.seen.size() == 3));
  } else {
    REQUIRE((write.failed_with(ErrorCode::precondition_failed) && !write.error().maybe_applied));
    CHECK(write.error().mismatch->expected == Version{0, 3});
  }
}

TEST_CASE("A first write that may have expired before the read-back may have been visible") {
  Race script;
  const auto put = script.put(0, {.expected = Version{0, 3}, .ttl = 30ms});
  script.recheck();
  script.commit(script.expect_correction("other"), GENERATE(missing(), found("other", 4)));
  CHECK(is_uncorrected(put));
}

TEST_CASE("A correction is sent only at a round trip of up to about 60 ms") {
  Race script;
  const Duration round_trip = GENERATE(60ms, 65ms);
  if (GENERATE(false, true)) {
    script.put(0, {.look_first = Kind::absent});
    script.read_when_sent(missing());
    script.first = script.expect(a_put);
    const OnWire recheck = script.expect(a_get);
    script.wait(round_trip);
    script.expect(a_get);
    script.answer(recheck, found("other", 4));
    script.wait(1ms);
  } else {
    script.start_update();
    script.recheck(found("other", 4), round_trip);
  }
  CHECK(script.quiet() == (round_trip == 65ms));
}

TEST_CASE("A correction that has to wait for a slot until shortly before the commit is not sent") {
  const Duration waits = GENERATE(63ms, 64ms);
  ClientOptions options = confirming();
  options.limits.in_flight_per_node = 2;
  Race script{options};
  const auto put = script.put(0, {.expected = Version{0, 3}});
  script.first = script.expect(a_put);
  script.wait(45ms);
  script.read(found("other", 4));
  script.get(0);
  const OnWire busy = script.expect(a_get);
  script.wait(17ms + waits);
  script.answer(busy, missing());
  if (waits == 63ms)
    script.expect_copy("other");
  else
    CHECK((is_uncorrected(put) && script.quiet()));
}

TEST_CASE("A write that ends after its recheck has found another value names the concurrent write") {
  Race script;
  const bool corrects = GENERATE(false, true);
  const auto update = script.start_update({.timeout = 100ms, .max_rounds = corrects ? 8U : 1U});
  script.recheck();
  const ErrorCode code = GENERATE(ErrorCode::cancelled, ErrorCode::closed, ErrorCode::deadline_exceeded);
  if (code == ErrorCode::cancelled) script.cancel(update);
  if (code == ErrorCode::closed) script.close();
  script.wait(50ms);
  REQUIRE(update.failed_with(corrects && code == ErrorCode::deadline_exceeded ? ErrorCode::precondition_failed : code));
  CHECK((update.error().maybe_applied && update.error().cause == ErrorCause::concurrent_write));
  CHECK(script.session().held().operations == 0);
}

TEST_CASE("A correction goes on during the grace period of a close") {
  Race script;
  const auto put = script.put(0, {.expected = Version{0, 3}});
  script.close(1s);
  script.recheck();
  script.commit(script.expect_correction("other"), found("other", 6));
  CHECK(says_restored(put));
}

TEST_CASE("Some overwrites are only reported") {
  Race script;
  Submitted write;
  Answer other = found("other", 4);
  SECTION("no round is left") { write = script.start_update({.max_rounds = 1}); }
  SECTION("the user has chosen the idempotency key") {
    write = script.put(0, {.users_idempotency = true, .expected = Version{0, 3}});
  }
  SECTION("the other entry has the same bytes, or has been removed") {
    write = script.put(0, {.expected = Version{0, 3}});
    other = GENERATE(found("value", 4), missing());
  }
  SECTION("the other entry may be built on an earlier attempt") {
    write = script.put(0, {.idempotent = true, .expected = Version{0, 3}});
    script.answer(script.expect(a_put), status(13));
    while (script.quiet()) script.wait(1ms);
  }
  script.recheck(other);
  script.wait(88ms);
  REQUIRE(script.quiet());
  script.answer(script.first, written(5));
  script.read(found(std::string{wire::stored_by(*script.first.payload).value}, 5));
  CHECK((is_uncorrected(write) && script.quiet()));
  CHECK(script.detected() == 1);
}

TEST_CASE("A put with absent begins after a random time of up to 60 ms, unless its writes are not read back") {
  const bool confirms = GENERATE(false, true);
  Race script{confirms ? confirming() : watched_nodes(1)};
  std::set<Duration> delays;
  for (int each = 0; each < 20; ++each) {
    const TimePoint began = script.now();
    script.put(0, {.look_first = Kind::absent});
    script.read_when_sent(found("taken", 1));
    delays.insert(script.now() - began);
  }
  CHECK(*delays.rbegin() <= (confirms ? 60ms : 0ms));
  CHECK((delays.size() > 10) == confirms);
}

}  // namespace norikv::core_session_correction_test
