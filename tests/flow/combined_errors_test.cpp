#include "flow/world.hpp"
#include "support/write_modes.hpp"

// The errors of combined writes that run out of time behind other writes of their key.
namespace norikv::flow_combined_errors_test {

using namespace norikv::flow_test;

namespace {

ClientOptions combining() {
  ClientOptions options = one_node();
  options.writes = test::pipelined_writes;
  options.writes.combine = true;
  return options;
}

core::Reply refused_connection() {
  core::Reply reply = test::not_sent();
  reply.incident = core::Incident::connection_refused;
  return reply;
}

Service with_conflict(const Seen& seen) {
  if (seen.method == wire::Method::get) return {2ms, test::found("other")};
  return {100ms, test::status(9, "Version mismatch: expected term=0 index=1, got term=0 index=2"), false};
}

core::Conditional append(const std::string& letter, std::uint32_t max_rounds = UpdateOptions{}.max_rounds) {
  const auto change = [letter](const std::optional<Entry>& entry) { return Change::store(entry->value + letter); };
  return {core::Conditional::Kind::update, "0", change, max_rounds};
}

}  // namespace

// The puts that wait behind the first one share its cause.
TEST_CASE("Every combined write reports the cause that a get reports") {
  World world{combining()};
  const core::Reply failure = GENERATE(refused_connection(), test::not_leader());
  world.serve = [&](const Seen&) { return Service{1ms, failure}; };
  std::vector<Error> errors;
  const auto record = [&](const Error* error) { errors.push_back(*error); };
  world.submit(core::Effect::read, {"0", ""}, 100ms, record);
  for (const Duration timeout : {2000ms, 500ms, 2000ms, 2001ms, 3000ms, 4000ms})
    world.submit(core::Effect::write, {"0", "value"}, timeout, record);
  world.run_until([&] { return errors.size() == 7; });
  REQUIRE(errors.front().cause != ErrorCause::none);
  for (const Error& error : errors) {
    INFO(error.message);
    CHECK(error.cause == errors.front().cause);
    CHECK_FALSE(error.maybe_applied);
  }
}

TEST_CASE("Every combined write reports that the server refuses it for lack of a token") {
  World world{combining()};
  world.serve = [&](const Seen&) { return Service{1ms, test::status(16, "no token")}; };
  int refused = 0, ended = 0;
  for (int i = 0; i < 5; ++i) {
    world.submit(core::Effect::write, {"0", "value"}, 1s, [&](const Error* error) {
      ++ended;
      refused += error->code == ErrorCode::unauthenticated ? 1 : 0;
    });
  }
  world.run_until([&] { return ended == 5; });
  CHECK(refused == 5);
}

TEST_CASE("A combined write that times out behind a write in flight has no cause, and was not applied") {
  World world{combining()};
  world.serve = [](const Seen& seen) { return seen.method == wire::Method::get ? Service{} : Service{std::nullopt}; };
  std::optional<Error> behind;
  world.submit(core::Effect::write, {"0", "first"}, 5s, [](const Error*) {});
  world.submit(core::Effect::write, {"0", "second"}, 500ms, [&](const Error* error) { behind = *error; });
  world.run_until([&] { return behind.has_value(); });
  CHECK(behind->message == "out of time");
  CHECK(behind->cause == ErrorCause::none);
  CHECK_FALSE(behind->maybe_applied);
}

TEST_CASE("A combined write that times out behind its key's group names a slow loop") {
  World world{combining()};
  world.serve = [](const Seen&) { return Service{std::nullopt}; };
  for (int key = 0; key < 200; key += 4)
    world.submit(core::Effect::write, {std::to_string(key), "value"}, 5s, [](const Error*) {});
  std::optional<Error> error;
  world.submit(core::Effect::write, {"0", "value"}, 500ms, [&](const Error* found) { error = *found; });
  while (!error) {
    world.now += 50ms;
    world.run_for(0s);
  }
  CHECK(error->code == ErrorCode::deadline_exceeded);
  CHECK(error->message.contains("loop is slow"));
}

TEST_CASE("A combined write does not report an outage that had ended before it") {
  World world{combining()};
  world.serve = [](const Seen&) { return Service{1ms, refused_connection()}; };
  std::vector<Error> errors;
  const auto record = [&](const Error* error) { errors.push_back(*error); };
  world.submit(core::Effect::write, {"0", "keeps the key busy"}, 60s, [](const Error*) {});
  world.submit(core::Effect::write, {"0", "during"}, 100ms, record);
  world.run_for(200ms);
  world.serve = [](const Seen& seen) { return seen.method == wire::Method::get ? Service{} : Service{std::nullopt}; };
  world.run_for(3s);
  world.submit(core::Effect::write, {"0", "after"}, 100ms, record);
  world.run_until([&] { return errors.size() == 2; });
  CHECK(errors[0].cause == ErrorCause::connection_refused);
  CHECK(errors[1].cause == ErrorCause::none);
}

TEST_CASE("A combined update that keeps meeting conflicts fails its condition, however its time runs out") {
  ClientOptions options = one_node();
  options.writes = {};
  options.timeout = GENERATE(range(200, 700, 10)) * 1ms;
  World world{options};
  const Store store{world};
  world.submit(core::Effect::write, {"0", "shows how long a write takes"}, 5s, [](const Error*) {});
  world.run_for(1s);
  world.serve = with_conflict;
  std::vector<Error> errors;
  const auto [updates, gap] = GENERATE(table<std::size_t, Duration>({{1, 0ms}, {2, 1ms}, {2, 15ms}, {2, 45ms}}));
  for (std::size_t update = 0; update < updates; ++update) {
    world.submit(append("a"), [&](const Error& error) { errors.push_back(error); });
    world.run_for(gap);
  }
  world.run_until([&] { return errors.size() == updates; });
  for (const Error& error : errors) {
    CAPTURE(options.timeout, updates, gap, error.describe());
    CHECK(error.code == ErrorCode::precondition_failed);
    CHECK_FALSE(error.maybe_applied);
  }
}

TEST_CASE("An update that has joined a group goes on after its conflict, if it has more rounds or more time") {
  const auto [first_rounds, joins_after, conflicts_for] =
      GENERATE(table<std::uint32_t, Duration, Duration>({{1, 0s, 50ms}, {UpdateOptions{}.max_rounds, 2s, 5s}}));
  ClientOptions options = combining();
  options.timeout = 5s;
  options.writes.confirm = Confirm::never;
  World world{options};
  world.serve = [&](const Seen& seen) {
    return seen.method == wire::Method::put && world.elapsed() > conflicts_for ? Service{} : with_conflict(seen);
  };
  std::string failed;
  world.submit(append("a", first_rounds), [&](const Error&) { failed += "a"; });
  if (joins_after > 0s) world.run_for(joins_after);
  world.submit(append("b"), [&](const Error&) { failed += "b"; });
  world.run_for(10s);
  CHECK(failed == "a");
  CHECK(world.stored["0"] == "otherb");
}

TEST_CASE("A combined update of a missing key is not repeated if its put is refused for another reason") {
  World world{combining()};
  int puts = 0;
  world.serve = [&](const Seen& seen) {
    if (seen.method == wire::Method::get) return Service{2ms, test::missing()};
    ++puts;
    return Service{2ms, test::status(9, "the store is read-only"), false};
  };
  std::optional<Error> error;
  const auto create = [](const std::optional<Entry>&) { return Change::store("new"); };
  world.submit({core::Conditional::Kind::update, "0", create, UpdateOptions{}.max_rounds},
               [&](const Error& found) { error = found; });
  world.run_until([&] { return error.has_value(); });
  CHECK(error->message.contains("read-only"));
  CHECK(puts == 1);
}

}  // namespace norikv::flow_combined_errors_test
