// The recipes of the manual, which quotes them from here and from examples/.
#include <spawn.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/coro.hpp>
#include <norikv/norikv.hpp>
#include <norikv/subject.hpp>
#include <norikv/testing/cluster.hpp>
#include <norikv/testing/loop_runner.hpp>

#include "../../examples/settled_members.hpp"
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

struct Bursts {
  LoopRunner runner;
  norikv::Subject<norikv::MemberEvent> subject{runner.loop()};
  std::vector<Members> seen;
  norikv::Subscription subscription =
      settled_members(subject.observable()).subscribe([this](const Members& members) { seen.push_back(members); });
};

// These two cases wait for the recipe's quiet time, which is real time.
TEST_CASE_METHOD(Bursts, "a burst gives the latest state of each member once") {
  subject.publish(event_of("a", MemberChange::joined, MemberState::alive));
  subject.publish(event_of("b", MemberChange::joined, MemberState::alive));
  subject.publish(event_of("a", MemberChange::failed, MemberState::failed));
  REQUIRE(runner.run_until([&] { return !seen.empty(); }));
  subject.end();
  REQUIRE(runner.run_until_idle());
  CHECK(seen == std::vector<Members>{{{"a", MemberState::failed}, {"b", MemberState::alive}}});
}

TEST_CASE_METHOD(Bursts, "a later burst keeps the members of an earlier one, except those that have left") {
  subject.publish(event_of("a", MemberChange::joined, MemberState::alive));
  subject.publish(event_of("b", MemberChange::joined, MemberState::alive));
  REQUIRE(runner.run_until([&] { return seen.size() == 1; }));
  subject.publish(event_of("a", MemberChange::left, MemberState::left));
  REQUIRE(runner.run_until([&] { return seen.size() == 2; }));
  CHECK(seen[1] == Members{{"b", MemberState::alive}});
}

TEST_CASE("the members of a queued replay arrive before the end, although the client has been destroyed") {
  const Cluster cluster = Cluster::start({.nodes = 2, .profile = Profile::replicated}).value();
  LoopRunner runner;
  auto client = std::make_unique<norikv::Client>(norikv::Client::from_url(runner.loop(), cluster.url()).value());
  REQUIRE(runner.run_until([&] { return client->cluster()->members.size() == 2; }));

  std::vector<Members> seen;
  std::optional<std::vector<Members>> seen_at_end;
  const auto subscription =
      settled_members(client->members())
          .subscribe([&](const Members& members) { seen.push_back(members); }, [&] { seen_at_end = seen; });
  client.reset();
  REQUIRE(seen.empty());
  REQUIRE(runner.run_until([&] { return seen_at_end.has_value(); }));
  CHECK(*seen_at_end == std::vector<Members>{{{"node0", MemberState::alive}, {"node1", MemberState::alive}}});
}

TEST_CASE("two watched keys are acted on when both have been read, and after each change") {
  Cluster cluster = Cluster::start({.profile = Profile::replicated}).value();
  cluster.seed("host", "db1");
  LoopRunner runner;
  auto client = norikv::Client::from_url(runner.loop(), cluster.url()).value();
  std::vector<std::string> seen;
  const auto reconfigure = [&](const std::optional<norikv::Entry>& first, const std::optional<norikv::Entry>& second) {
    seen.push_back((first ? first->value : "none") + ":" + (second ? second->value : "none"));
  };

  const auto state_of = [&](std::string_view key) {
    return client.watch(key).filter(&norikv::KeyEvent::has_new_state).map(&norikv::KeyEvent::after);
  };
  const auto settings = norikv::combine_latest(state_of("host"), state_of("port")).subscribe([&](const auto& latest) {
    const auto& [host, port] = latest;
    reconfigure(host, port);
  });

  REQUIRE(runner.run_until([&] { return !seen.empty(); }));
  client.put("port", "5432", [](const auto&) {});
  REQUIRE(runner.run_until([&] { return seen.back() == "db1:5432"; }));
  CHECK(seen == std::vector<std::string>{"db1:none", "db1:5432"});
}

norikv::Observable<bool> readiness(const norikv::Client& client, const norikv::Observable<bool>& availability) {
  const auto config = client.watch("config").filter(&norikv::KeyEvent::has_new_state).map(&norikv::KeyEvent::after);
  const auto is_ready = [](const auto& latest) { return std::get<0>(latest).has_value() && std::get<1>(latest); };
  return norikv::combine_latest(config.distinct_until_changed(), availability).map(is_ready).distinct_until_changed();
}

TEST_CASE("a service is ready while it has a configuration and the cluster is available") {
  Cluster cluster = Cluster::start({.profile = Profile::replicated}).value();
  cluster.seed("config", "value");
  LoopRunner runner;
  auto client = norikv::Client::from_url(runner.loop(), cluster.url()).value();
  norikv::Subject<bool> availability{runner.loop()};
  std::vector<bool> states;
  const auto subscription =
      readiness(client, availability.observable()).subscribe([&](bool is_ready) { states.push_back(is_ready); });
  availability.publish(true);
  REQUIRE(runner.run_until([&] { return states.size() == 1; }));
  availability.publish(false);
  REQUIRE(runner.run_until([&] { return states.size() == 2; }));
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
