#include "support/session_script.hpp"
#include "support/write_modes.hpp"

// The reads beside a conditional write, which show an entry that was committed after its condition was checked.
namespace norikv::core_session_recheck_test {

using namespace norikv::test;
using namespace std::chrono_literals;
using Kind = core::Conditional::Kind;

namespace {

ClientOptions confirming(Confirm confirm) {
  ClientOptions options = watched_nodes(1);
  options.writes = test::ordered_writes;
  options.writes.confirm = confirm;
  return options;
}

struct Checked : Led<> {
  explicit Checked(const ClientOptions& options = confirming(Confirm::always)) : Led(options) {}

  void read(Answer found) { answer(expect(a_get), std::move(found)); }
  /// Answers the recheck that follows a write request after 45 ms, too late for a correction, and then acknowledges the
  /// write.
  void commit(const OnWire& write, Answer rechecked) {
    wait(44ms);
    REQUIRE(quiet());
    wait(1ms);
    const OnWire recheck = expect(a_get);
    wait(85ms);
    answer(recheck, std::move(rechecked));
    wait(20ms);
    answer(write, write.method == a_put ? written(5) : removed(5));
  }
  /// A put with `absent` begins after a random delay.
  Submitted claim() {
    Submitted claimed = put(0, {.look_first = Kind::absent});
    while (quiet()) wait(1ms);
    return claimed;
  }
};

bool has_overwritten(const Submitted& write) {
  return write.failed_with(ErrorCode::precondition_failed) && write.error().maybe_applied &&
         write.error().cause == ErrorCause::concurrent_write;
}

Change store(const std::optional<Entry>&) { return Change::store("value"); }

}  // namespace

TEST_CASE("A put with absent fails with maybe_applied if either recheck finds another client's entry") {
  const int sees_other = GENERATE(0, 1, 2);
  Checked script;
  const auto put = script.put(0, {.users_idempotency = true, .look_first = Kind::absent});  // It gets no correction.
  while (script.quiet()) script.wait(1ms);
  script.read(missing());
  const OnWire write = script.expect(a_put);
  script.read(sees_other == 1 ? found("other", 4) : missing());
  script.commit(write, sees_other == 2 ? found("other", 4) : found("value", 5));
  script.read(found("value", 5));
  CHECK((sees_other == 0 ? put.succeeded() : has_overwritten(put)));
  CHECK(script.counters().requests.probes.value() == 0);
}

TEST_CASE("A conditional remove that has removed another client's entry fails with maybe_applied") {
  const bool sees_other = GENERATE(false, true);
  Checked script;
  const auto remove = script.remove(0, {.look_first = Kind::unchanged, .expected = Version{0, 3}});
  script.read(found("old", 3));
  const OnWire write = script.expect(a_remove);
  script.read(sees_other ? found("other", 4) : found("old", 3));
  script.commit(write, missing());
  script.read(missing());
  CHECK((sees_other ? has_overwritten(remove) : remove.succeeded()));
}

TEST_CASE("An update that has overwritten an unseen write in its last round fails with maybe_applied") {
  Checked script;
  const auto update = script.update(0, store, {.max_rounds = 1});
  script.read(found("old", 3));
  script.commit(script.expect(a_put), GENERATE(found("other", 4), found("old", 4), missing()));
  script.read(found("value", 5));
  CHECK(has_overwritten(update));
  CHECK(script.quiet());
}

// The entry may be this client's own, which a new leader shows only after the first read.
TEST_CASE("In a cluster a write that is stored over an unseen entry blames no other client") {
  ClientOptions options = confirming(Confirm::always);
  options.nodes.push_back(address_of(1));
  Checked script{options};
  wire::View view = view_of(0, 100, {0, 1});
  view.nodes.push_back({"node1", address_of(1), "unknown"});
  script.show(0, view);
  const auto update = script.update(0, store, {.max_rounds = 1});
  script.read(found("old", 3));
  script.commit(script.expect(a_put), found("earlier", 4));
  script.read(found("value", 5));
  CHECK(update.failed_with(ErrorCode::precondition_failed));
  CHECK(update.error().maybe_applied);
  CHECK(update.error().cause == ErrorCause::write_unconfirmed);
}

TEST_CASE("A recheck does not fail the write of a key's only writer") {
  Checked script;
  const auto update = script.update(0, store);
  script.read(found("old", 3));
  const Answer uncovered_by_expiry = found("older", 2);
  script.commit(script.expect(a_put),
                GENERATE_COPY(found("old", 3), found("value", 5), uncovered_by_expiry, lost(), status(13), status(7)));
  while (!script.quiet()) script.read(found("value", 5));  // a lost answer causes a search for the leader too
  CHECK(update.succeeded());
  script.wait(1s);
  CHECK(script.quiet());
}

TEST_CASE("A missing key is another client's remove unless this client has given that key a time to live") {
  const bool is_same_key = GENERATE(false, true);
  Checked script;
  script.put(0, {.ordered_as = is_same_key ? "key" : "another key", .ttl = 1s});
  script.read(missing());
  script.answer(script.expect(a_put), written(3));
  script.read(found("value", 3));
  const auto update = script.update(0, store, {}, "key");
  script.read(found("old", 3));
  script.commit(script.expect(a_put), missing());
  script.read(found("value", 5));
  CHECK((is_same_key ? update.succeeded() : has_overwritten(update)));
}

TEST_CASE("A recheck goes ahead of the requests that wait for a slot") {
  ClientOptions options = confirming(Confirm::always);
  options.limits.in_flight_per_node = 2;
  Checked script{options};
  const auto update = script.update(0, store, {.max_rounds = 1});
  script.read(found("old", 3));
  const OnWire write = script.expect(a_put);
  for (int i = 0; i < 3; ++i) script.get(0);
  const OnWire first = script.expect(a_get);
  script.wait(75ms);
  script.answer(first, missing());
  script.read(found("other", 4));
  script.answer(write, written(5));
  while (!script.quiet()) script.read(found("value", 5));
  CHECK(has_overwritten(update));
}

TEST_CASE("What a recheck has found does not count against the next round of an update") {
  Checked script;
  const auto update = script.update(0, store);
  script.read(found("old", 3));
  const OnWire write = script.expect(a_put);
  script.wait(130ms);  // too late for a correction
  const OnWire recheck = script.expect(a_get);
  const bool is_late = GENERATE(false, true);
  if (!is_late) script.answer(recheck, found("other", 6));
  script.wait(20ms);
  script.answer(write, written(5));
  script.read(found("other", 6));
  while (script.quiet()) script.wait(1ms);
  script.read(found("other", 6));
  if (is_late) CHECK(script.cancelled(recheck));
  script.answer(script.expect(a_put), written(7));
  script.read(found("value", 7));
  CHECK(update.succeeded());
}

TEST_CASE("A write does not wait for its recheck, and cancels it when it ends") {
  Checked script;
  const auto put = script.claim();
  script.read(missing());
  const OnWire write = script.expect(a_put);
  const OnWire recheck = script.expect(a_get);
  SECTION("confirmed") {
    script.answer(write, written(5));
    script.read(found("value", 5));
    CHECK(put.succeeded());
  }
  SECTION("cancelled") { script.cancel(put); }
  SECTION("closed") { script.close(); }
  CHECK(script.cancelled(recheck));
  CHECK(script.session().held().operations == 0);
}

TEST_CASE("Only a conditional write that is read back and still in flight is rechecked") {
  Checked script;
  SECTION("no condition") {
    script.put(0);
    script.read(missing());
    script.expect(a_put);
  }
  SECTION("answered") {
    script.update(0, store);
    script.read(found("old", 3));
    script.answer(script.expect(a_put), written(4));
    script.expect(a_get);
  }
  script.wait(100ms);
  CHECK(script.quiet());

  Checked unconfirmed{confirming(Confirm::never)};
  unconfirmed.put(0, {.look_first = Kind::absent});
  unconfirmed.read(missing());
  unconfirmed.expect(a_put);
  unconfirmed.wait(100ms);
  CHECK(unconfirmed.quiet());
}

}  // namespace norikv::core_session_recheck_test
