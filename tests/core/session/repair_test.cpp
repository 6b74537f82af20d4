#include "norikv.pb.h"
#include "support/session_script.hpp"

// What a conditional put does after it has found that it is stored over another client's entry.
namespace norikv::core_session_repair_test {

using namespace norikv::test;
using namespace std::chrono_literals;
using Kind = core::Conditional::Kind;

namespace {

ClientOptions confirming() {
  ClientOptions options = watched_nodes(1);
  options.writes.confirm = Confirm::always;
  return options;
}

/// The key begins as "old" with index 3, or missing. The other client's entry has index 4, and the write's own 5.
struct Race : Led<> {
  explicit Race(const ClientOptions& options = confirming()) : Led(options) {}

  void read(Answer entry) { answer(expect(a_get), std::move(entry)); }
  /// Lets the write request be committed, up to its read-back.
  void commit(const OnWire& write, Answer rechecked, std::uint64_t index) {
    wait(75ms);
    read(std::move(rechecked));
    wait(75ms);
    answer(write, written(index));
  }
  void store(const OnWire& write, Answer rechecked, std::uint64_t index) {
    commit(write, std::move(rechecked), index);
    read(found(std::string{wire::stored_by(*write.payload).value}, index));
  }
  Submitted overwrite_with_update(Write options = {}) {
    const Submitted submitted = update(
        0, [this](const auto& entry) { return append(*entry); }, std::move(options));
    read(found("old", 3));
    store(expect(a_put), found("other", 4), 5);
    return submitted;
  }
  /// The request of a repair, which must require the write's own version.
  OnWire expect_repair(const std::string& value) {
    OnWire repair = expect(a_put);
    v1::PutRequest request;
    REQUIRE(request.ParseFromString(*repair.payload + repair.suffix));
    CHECK((request.value() == value && request.if_match().index() == 5 && request.ttl_ms() == 0));
    CHECK_FALSE(wire::requires_absence(*repair.payload + repair.suffix));
    return repair;
  }
  Change append(const Entry& entry) {
    seen.push_back(entry.value);
    return entry.value == kept ? Change::keep() : Change::store(entry.value + "+");
  }
  [[nodiscard]] std::uint64_t repaired() const { return counters().writes.overwrites_repaired.value(); }

  std::vector<std::string> seen;
  std::optional<std::string> kept;
};

bool has_overwritten(const Submitted& write) {
  return write.failed_with(ErrorCode::precondition_failed) && write.error().maybe_applied &&
         write.error().cause == ErrorCause::concurrent_write;
}
bool says_restored(const Submitted& write) {
  return write.error().message.find("the other value is back") != std::string::npos;
}
bool is_unrepaired(const Submitted& write) { return has_overwritten(write) && !says_restored(write); }

}  // namespace

TEST_CASE("An update runs its function on the value that it has overwritten, and succeeds") {
  Race script;
  const auto update = script.overwrite_with_update();
  script.store(script.expect_repair("other+"), found("old+", 5), 6);
  REQUIRE(update.succeeded());
  CHECK((update.updated()->stored && update.updated()->rounds == 2 && update.updated()->version == Version{0, 6}));
  CHECK(script.seen == std::vector<std::string>{"old", "other"});
  CHECK((script.counters().writes.overwrites_detected.value() == 1 && script.repaired() == 1));
}

TEST_CASE("A put with a condition restores the value that it has overwritten, without its own TTL, and fails") {
  const bool is_absent = GENERATE(false, true);
  Race script;
  const auto put = is_absent ? script.put(0, {.look_first = Kind::absent, .ttl = 1h})
                             : script.put(0, {.expected = Version{0, 3}, .ttl = 1h});
  if (is_absent) script.read(missing());
  const OnWire write = script.expect(a_put);
  if (is_absent) script.read(missing());
  script.store(write, found("other", 4), 5);
  script.store(script.expect_repair("other"), found("value", 5), 6);
  CHECK((has_overwritten(put) && says_restored(put)));
  CHECK(put.error().mismatch->expected == (is_absent ? std::nullopt : std::optional{Version{0, 3}}));
  CHECK(put.error().mismatch->actual == Version{0, 6});
  CHECK(script.repaired() == 1);
}

TEST_CASE("An update whose function keeps the overwritten value restores it, and fails") {
  Race script;
  script.kept = "other";
  const auto update = script.overwrite_with_update();
  script.store(script.expect_repair("other"), found("old+", 5), 6);
  CHECK((has_overwritten(update) && says_restored(update)));
}

TEST_CASE("A repair that fails is not tried again, and the error is that of the overwrite") {
  Race script;
  const auto update = script.overwrite_with_update({.idempotent = true});
  const OnWire repair = script.expect_repair("other+");
  SECTION("refused") { script.answer(repair, GENERATE(status(9, "Version mismatch"), not_leader(), not_sent())); }
  SECTION("unknown outcome") { script.answer(repair, GENERATE(lost(), status(13))); }
  SECTION("replaced") {
    script.commit(repair, found("old+", 5), 6);
    script.read(found("old+third", 7));
  }
  SECTION("stored over a third write") { script.store(repair, found("old+third", 6), 7); }
  CHECK(is_unrepaired(update));
  CHECK((script.seen.size() == 2 && script.repaired() == 0));
  script.wait(1s);
  CHECK(script.quiet());
}

TEST_CASE("A repair that the server loses is sent again, but only within 0.3 s of the first read-back") {
  Race script;
  const auto update = script.overwrite_with_update();
  for (const std::uint64_t index : {6U, 7U}) {
    script.commit(script.expect_repair("other+"), found("old+", 5), index);
    script.read(found("old+", 5));
    while (script.quiet() && update.pending()) script.wait(1ms);
  }
  CHECK((is_unrepaired(update) && script.quiet() && script.seen.size() == 2));
}

TEST_CASE("A repair that has to wait for more than 0.3 s is not sent") {
  const Duration waits = GENERATE(300ms, 301ms);
  ClientOptions options = confirming();
  options.limits.in_flight_per_node = 2;
  Race script{options};
  const auto put = script.put(0, {.expected = Version{0, 3}});
  script.commit(script.expect(a_put), found("other", 4), 5);
  const OnWire read_back = script.expect(a_get);
  for (int i = 0; i < 2; ++i) script.get(0);
  script.answer(read_back, found("value", 5));
  const OnWire busy = script.expect(a_get);
  script.expect(a_get);
  script.wait(waits);
  script.answer(busy, missing());
  if (waits == 300ms)
    script.expect_repair("other");
  else
    CHECK((is_unrepaired(put) && script.quiet()));
}

TEST_CASE("A write that ends during its repair says that it has overwritten a value") {
  Race script;
  const auto update = script.overwrite_with_update({.timeout = 200ms});
  script.expect_repair("other+");
  const ErrorCode code = GENERATE(ErrorCode::cancelled, ErrorCode::closed, ErrorCode::precondition_failed);
  if (code == ErrorCode::cancelled) script.cancel(update);
  if (code == ErrorCode::closed) script.close();
  script.wait(50ms);
  REQUIRE(update.failed_with(code));
  CHECK((update.error().maybe_applied && update.error().cause == ErrorCause::concurrent_write));
  CHECK(script.session().held().operations == 0);
}

TEST_CASE("A repair goes on during the grace period of a close") {
  Race script;
  const auto put = script.put(0, {.expected = Version{0, 3}});
  script.close(1s);
  script.store(script.expect(a_put), found("other", 4), 5);
  script.store(script.expect_repair("other"), found("value", 5), 6);
  CHECK(says_restored(put));
}

TEST_CASE("A recheck of the first write that is answered while the repair waits does not fail it") {
  ClientOptions options = confirming();
  options.limits.in_flight_per_node = 3;
  Race script{options};
  const auto update = script.update(0, [&](const auto& entry) { return script.append(entry.value_or(Entry{})); });
  script.read(missing());
  const OnWire write = script.expect(a_put);
  const OnWire late = script.expect(a_get);
  script.commit(write, found("other", 4), 5);
  const OnWire read_back = script.expect(a_get);
  for (int i = 0; i < 2; ++i) script.get(0);
  script.answer(read_back, found("+", 5));
  const std::vector<OnWire> busy{script.expect(a_get), script.expect(a_get)};
  REQUIRE(script.quiet());
  script.answer(late, missing());
  for (const OnWire& read : busy) script.answer(read, missing());
  script.store(script.expect_repair("other+"), found("+", 5), 6);
  CHECK(update.succeeded());
}

TEST_CASE("Some overwrites are only reported") {
  Race script;
  Submitted write;
  SECTION("no round is left") { write = script.overwrite_with_update({.max_rounds = 1}); }
  SECTION("the user has chosen the idempotency key") {
    write = script.put(0, {.users_idempotency = true, .expected = Version{0, 3}});
    script.store(script.expect(a_put), found("other", 4), 5);
  }
  SECTION("the other entry has the same bytes, or is newer than the write") {
    write = script.put(0, {.expected = Version{0, 3}});
    script.store(script.expect(a_put), GENERATE(found("value", 4), found("other", 6)), 5);
  }
  SECTION("the other entry has been removed since") {
    write = script.put(0, {.look_first = Kind::absent});
    script.read(missing());
    const OnWire request = script.expect(a_put);
    script.read(found("other", 4));
    script.store(request, missing(), 5);
  }
  SECTION("the other entry may be built on an earlier attempt") {
    write = script.put(0, {.idempotent = true, .expected = Version{0, 3}});
    script.answer(script.expect(a_put), status(13));
    while (script.quiet()) script.wait(1ms);
    script.store(script.expect(a_put), found("other", 4), 5);
  }
  CHECK((is_unrepaired(write) && script.quiet()));
  CHECK(script.counters().writes.overwrites_detected.value() == 1);
}

}  // namespace norikv::core_session_repair_test
