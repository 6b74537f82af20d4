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

}  // namespace norikv::flow_combined_errors_test
