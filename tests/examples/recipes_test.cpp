// The recipes of the manual, which quotes them from here and from examples/.
#include <spawn.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include <norikv/coro.hpp>
#include <norikv/norikv.hpp>
#include <norikv/subject.hpp>
#include <norikv/testing/cluster.hpp>
#include <norikv/testing/loop_runner.hpp>

#include "support/catch.hpp"

extern char** environ;  // NOLINT(readability-redundant-declaration): not every system declares it

namespace recipes_test {
namespace {

using namespace std::chrono_literals;
using norikv::MemberChange;
using norikv::MemberState;
using norikv::testing::Cluster;
using norikv::testing::LoopRunner;
using norikv::testing::Profile;

norikv::MemberEvent event_of(const std::string& id, MemberChange change, MemberState state) {
  return {.change = change, .member = {.id = id, .address = "", .state = state}};
}

TEST_CASE("two watched keys are acted on when both have been read and after each change, and tell the readiness") {
  Cluster cluster = Cluster::start({.profile = Profile::replicated}).value();
  cluster.seed("host", "db1");
  LoopRunner runner;
  auto client = norikv::Client::from_url(runner.loop(), cluster.url()).value();
  std::vector<std::string> seen;
  const auto reconfigure = [&](const norikv::Entry* host, const norikv::Entry* port) {
    seen.push_back((host != nullptr ? host->value : "none") + ":" + (port != nullptr ? port->value : "none"));
  };

  const auto settings = client.watch_many({"host", "port"});
  const auto subscription = settings.subscribe([&](const norikv::KeySetEvent& event) {
    if (!event.error) reconfigure(event.entries.get("host"), event.entries.get("port"));  // null if it is missing
  });
  const auto is_ready = settings.map([](const norikv::KeySetEvent& event) { return !event.error; });

  std::vector<bool> states;
  const auto readiness = is_ready.distinct_until_changed().subscribe([&](bool ready) { states.push_back(ready); });
  REQUIRE(runner.run_until([&] { return !seen.empty(); }));
  client.put("port", "5432", [](const auto&) {});
  REQUIRE(runner.run_until([&] { return seen.back() == "db1:5432"; }));
  const auto fault = cluster.reply_with({13, "the node is up, but fails every read"});
  REQUIRE(runner.run_until([&] { return states.size() == 2; }));
  CHECK(seen == std::vector<std::string>{"db1:none", "db1:5432"});
  CHECK(states == std::vector{true, false});
}

norikv::coro::Task<std::optional<norikv::MemberEvent>> next_event_of(norikv::Observable<norikv::MemberEvent> members,
                                                                     std::string id) {
  const auto of_member = members.filter([id](const norikv::MemberEvent& event) { return event.member.id == id; });
  norikv::coro::Events events{of_member};
  co_return co_await events.next();
}

TEST_CASE("a coroutine awaits a filter with a captured string, if the observable is a variable") {
  const std::string id(100, 'n');  // on the heap, so that a second destruction would be noticed
  LoopRunner runner;
  norikv::Subject<norikv::MemberEvent> subject{runner.loop()};
  auto task = next_event_of(subject.observable(), id);
  task.start();
  subject.publish(event_of("another", MemberChange::joined, MemberState::alive));
  subject.publish(event_of(id, MemberChange::failed, MemberState::failed));
  REQUIRE(runner.run_until([&] { return task.ended(); }));
  CHECK(task.take_result().value().member.id == id);
}

int spawn_with_empty_mask(pid_t& child, char* const* arguments) {
  sigset_t no_signals;
  sigemptyset(&no_signals);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &no_signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  const int error = posix_spawnp(&child, arguments[0], nullptr, &attributes, arguments, environ);
  posix_spawnattr_destroy(&attributes);
  return error;
}

TEST_CASE("SIGTERM ends a child that the client's thread has started with an empty mask") {
  const Cluster cluster = Cluster::start().value();
  std::string program = "sleep";
  std::string seconds = "10";
  const std::array<char*, 3> arguments{program.data(), seconds.data(), nullptr};
  pid_t child = 0;
  std::promise<int> error;
  auto client = norikv::Client::from_url(cluster.url()).value();
  client.post([&] { error.set_value(spawn_with_empty_mask(child, arguments.data())); });
  REQUIRE(error.get_future().get() == 0);

  kill(child, SIGTERM);
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  CHECK((WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM));
}

}  // namespace
}  // namespace recipes_test
