// Tests the handlers without HTTP, on a cluster inside this process.
#include "service.hpp"

#include <cstdlib>
#include <iostream>
#include <utility>

#include <norikv/testing/cluster.hpp>
#include <norikv/testing/loop_runner.hpp>

namespace {

using namespace std::chrono_literals;
using namespace norikv::testing;

void check(bool holds, const char* what) {
  if (holds) return;
  std::cerr << "failed: " << what << '\n';
  std::abort();
}

struct World {
  Cluster cluster = Cluster::start({.profile = Profile::replicated}).value();
  LoopRunner runner;
  norikv::Client client = norikv::Client::from_url(runner.loop(), cluster.url()).value();
  service::State state{client};

  http::Response answer(http::Request request, norikv::Duration time = 5s) {
    request.deadline = http::Clock::now() + time;
    auto task = service::handle(state, request);
    task.start();
    check(runner.run_until([&] { return task.ended(); }), "the handler ends");
    return task.take_result();
  }
};

void test_lost_answer() {
  World world;
  const Fault fault = world.cluster.drop_connection(Moment::after_applied, {.method = Method::put});
  const http::Response response = world.answer({"PUT", "/keys/greeting", "hello"});
  check(response.status == 504, "a lost answer gives 504");
  check(response.headers.contains("Maybe-Applied"), "the caller learns that it may be stored");
  check(world.cluster.stored("greeting") == "hello", "it is stored");
}

void test_deadline() {
  World world;
  const Fault fault = world.cluster.delay(2s);
  check(world.answer({"GET", "/keys/greeting"}, 100ms).status == 504, "a late answer gives 504");
}

void test_busy_server() {
  World world;
  check(world.answer({"GET", "/keys/greeting"}).status == 404, "a missing key gives 404");
  const Fault fault = world.cluster.reply_with(replies::throttled(1min), {.method = Method::get});
  const http::Response response = world.answer({"GET", "/keys/greeting"}, 1s);
  check(response.status == 503, "a busy server gives 503");
  check(response.headers.contains("Retry-After"), "the caller learns when to try again");
}

void test_refusals() {
  World world;
  const auto status_after = [&world](ScriptedReply reply) {
    const Fault fault = world.cluster.reply_with(std::move(reply));
    return world.answer({"GET", "/keys/greeting"}).status;
  };
  check(status_after({3, "invalid"}) == 400, "an invalid argument gives 400");
  check(status_after({9, "another version"}) == 409, "a failed precondition gives 409");
  check(status_after({7, "denied"}) == 500, "an error that a retry can't help gives 500");
}

void test_readiness() {
  World world;
  check(world.answer({"GET", "/ready"}).status == 503, "the service is not ready before it has connected");
  world.state.availability = norikv::Availability::unknown;
  check(world.answer({"GET", "/ready"}).status == 200, "refused topology streams do not take the service out");
}

void test_ended_scope() {
  World world;
  norikv::Scope scope;
  http::Request request{"GET", "/keys/greeting"};
  request.scope = scope;
  scope.end();
  check(world.answer(request).status == 503, "a cancelled request gives 503");
}

}  // namespace

int main() {
  test_lost_answer();
  test_deadline();
  test_busy_server();
  test_refusals();
  test_readiness();
  test_ended_scope();
}
