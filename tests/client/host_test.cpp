#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <memory>
#include <stdexcept>
#include <thread>

#include "client/guest.hpp"
#include "support/system_calls.hpp"
#include "transport/raw_peer.hpp"

namespace norikv::host_test {

// The client on a borrowed loop: what keeps the loop alive, and applications (hosts) that close every handle or fork.
using namespace norikv::test;

namespace {

/// How the child of a fork ended; -1 = it hung, and was killed.
int exit_code_of(pid_t pid) {
  REQUIRE(pid > 0);  // For waitpid and kill, -1 means every process.
  for (int tries = 0; tries < 1000; ++tries) {
    int status = 0;
    if (waitpid(pid, &status, WNOHANG) == pid) return WIFEXITED(status) ? WEXITSTATUS(status) : 1000 + WTERMSIG(status);
    std::this_thread::sleep_for(10ms);
  }
  kill(pid, SIGKILL);
  waitpid(pid, nullptr, 0);
  return -1;
}

/// Runs `child` in a forked process. It returns the number of its first failed check, or 0.
template <class Child>
int exit_code_of_fork(Child child) {
  const pid_t pid = checked("fork", fork());
  if (pid == 0) _exit(child());
  return exit_code_of(pid);
}

/// Uses a client that belongs to the parent process, in every way.
int use_in_child(std::unique_ptr<Client> client) {
  int closed = 0;
  const auto expect = [&](const auto& result) {
    closed += !result && result.error().code == ErrorCode::closed ? 1 : 0;
  };
  client->put("key", "value", expect).cancel();
  client->put(std::string(2000, 'k'), "value", expect);
  client->get("key", expect);
  client->remove("key", expect);
  client->wait_ready({}, expect);
  client->when_room(1, expect);
  const Scope scope;
  client->get("key", {.scope = scope}, expect);
  client->get_many({"key", "other"}, [&](const auto& results) {
    for (const auto& result : results) expect(result);
  });
  if (closed != 9) return 1;
  int done = 0;
  client->drain([&] { ++done; });
  client->close([&] { ++done; });
  client->topology().subscribe([](const TopologyEvent&) {}, [&] { ++done; }).detach();
  client->post([&] { ++done; });
  client->ref();
  if (done != 3) return 2;
  if (client->cluster() == nullptr || client->on_loop_thread()) return 3;
  client.reset();
  return 0;
}

}  // namespace

TEST_CASE("An idle client does not keep a borrowed loop alive") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.ready()) == "ok");  // its streams are open
  CHECK(guest.loop().idle());
  CHECK(guest.loop().run_until_idle());
}

TEST_CASE("An idle client whose nodes can't be reached lets the loop end, again and again") {
  RawPeer refusing(Form::ipv4);
  RawPeer mute(Form::ipv4, [](RawConnection& connection) { connection.read_to_end(); });
  const std::string port = refusing.address().substr(refusing.address().rfind(':'));
  ClientOptions options{.nodes = {refusing.address(), mute.address(), "localhost" + port, "unix:/nowhere/norikv"}};
  options.connection.reconnect = {1ms, 1ms};
  Guest guest{options};
  for (int i = 0; i < 20; ++i) REQUIRE(guest.loop().run_until_idle(1s));
}

TEST_CASE("A client that was just created keeps the loop alive until its first turn") {
  const Cluster cluster = start();
  Guest guest{cluster};
  CHECK_FALSE(guest.loop().idle());
  CHECK(guest.loop().run_until_idle());
  CHECK(guest->on_loop_thread());
}

TEST_CASE("A pending operation keeps the loop alive until its callback") {
  const Cluster cluster = start({.election = 100ms});
  Guest guest{cluster};
  const PutOutcome written;
  guest->put(key_of(1), "value", written.callback());
  REQUIRE(guest.loop().run_until_idle());
  CHECK(ended(written) == "ok");
}

TEST_CASE("Whatever has a callback keeps the loop alive until it came") {
  const Cluster cluster = start();
  Guest guest{cluster};
  CHECK(guest.loop().run_until_idle());
  const ReadyOutcome ready, room;
  bool drained = false;
  bool posted = false;
  guest->wait_ready({}, ready.callback());
  guest->when_room(1, room.callback());
  guest->drain([&] { drained = true; });
  guest->post([&] { posted = true; });
  guest->put(std::string(2000, 'k'), "value", [](Result<Written>) {});
  REQUIRE(guest.loop().run_until_idle());
  CHECK(ended(ready) == "ok");
  CHECK(ended(room) == "ok");
  CHECK(drained);
  CHECK(posted);
}

TEST_CASE("ref keeps a program that only watches, until unref") {
  // Real time: nothing but the server's next view wakes this loop.
  const Cluster cluster = start({.election = 5ms, .view_interval = 50ms});
  Guest guest{cluster};
  guest->ref();
  guest->ref();  // a flag, not a counter
  const auto give_up = std::chrono::steady_clock::now() + 10s;
  while (guest->stats().views == 0) {
    REQUIRE(std::chrono::steady_clock::now() < give_up);
    REQUIRE_FALSE(guest.loop().run_until_idle(200ms));
  }
  const auto seen = guest->connections().subscribe([&](const ConnectionEvent&) { guest->unref(); });
  CHECK(guest.loop().run_until_idle());
}

TEST_CASE("After ref the loop sees what another thread starts, and ends when that destroys the client") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(guest.get("key"));
  guest->ref();
  const PutOutcome written;
  std::jthread([&] { Client{std::move(guest.client())}.put("key", "value", written.callback()); }).join();
  uv_run(guest.loop().loop(), UV_RUN_DEFAULT);
  CHECK(written.came());
}

// The fixture fails if a handle is left.
TEST_CASE("A host may close only some of the client's handles") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(guest.get("key"));
  uv_walk(
      guest.loop().loop(),
      [](uv_handle_t* handle, void*) {
        if (handle->type == UV_IDLE) uv_close(handle, nullptr);
      },
      nullptr);
  CHECK(guest.get("key"));
}

TEST_CASE("A host that walks its loop tells the client's handles from its own") {
  const Cluster cluster = start({.election = 50ms});
  Guest guest{cluster};
  uv_idle_t of_the_host;
  uv_idle_init(guest.loop().loop(), &of_the_host);
  const PutOutcome written;
  guest->put(key_of(1), "value", written.callback());
  guest.loop().run_for(5ms);

  struct Walk {
    const Client& client;
    int others = 0;
  } walk{guest.client()};
  uv_walk(
      guest.loop().loop(),
      [](uv_handle_t* handle, void* argument) {
        auto& walking = *static_cast<Walk*>(argument);
        if (walking.client.owns(handle)) return;
        ++walking.others;
        if (handle->type == UV_IDLE) uv_close(handle, nullptr);
      },
      &walk);
  CHECK(walk.others == 2);  // `of_the_host` and the fixture's timer
  REQUIRE(guest.wait(written));
  CHECK(ended(written) == "ok");
}

TEST_CASE("A host that closes every handle, the client's too, can still close the client") {
  const Cluster cluster = start({.election = 10s});
  LoopFixture loop;
  auto client = std::make_unique<Client>(made(create(loop.loop(), cluster.client_options())));
  const GetOutcome read;
  client->get(key_of(1), read.callback());
  loop.run_for(20ms);
  loop.close_every_handle();
  bool closed = false;
  client->close({.grace = 0s}, [&] { closed = true; });
  REQUIRE(loop.run_until_idle());
  CHECK(closed);
  CHECK(ended(read) == "closed");
}

TEST_CASE("A host that closes every handle and then destroys the client gets every callback") {
  const Cluster cluster = start({.election = 10s});
  LoopFixture loop;
  auto client = std::make_unique<Client>(made(create(loop.loop(), cluster.client_options())));
  const GetOutcome read;
  client->get(key_of(1), read.callback());
  loop.run_for(20ms);
  loop.close_every_handle();
  loop.run_for(5ms);
  client.reset();
  REQUIRE(loop.run_until_idle());
  CHECK(ended(read) == "closed");
}

TEST_CASE("A close goes on if the host closes every handle and then destroys the client") {
  const Cluster cluster = start({.election = 10s});
  LoopFixture loop;
  auto client = std::make_unique<Client>(made(create(loop.loop(), cluster.client_options())));
  const GetOutcome read;
  client->get(key_of(1), read.callback());
  loop.run_for(20ms);
  bool closed = false;
  client->close({.grace = 50ms}, [&] { closed = true; });
  loop.close_every_handle();
  loop.run_for(5ms);
  client.reset();
  REQUIRE(loop.run_until_idle());
  CHECK(closed);
  CHECK(ended(read) == "closed");
}

TEST_CASE("A client whose handles the host closed goes on when it is used again") {
  const Cluster cluster = start();
  Guest guest{cluster};
  REQUIRE(ended(guest.get("key")) == "ok");
  guest.loop().close_every_handle();
  guest.loop().run_for(5ms);
  CHECK(ended(guest.get("key")) == "ok");
}

TEST_CASE("In a forked child a client on a borrowed loop is closed and harmless") {
  const Cluster cluster = start({.election = 10s});
  LoopFixture loop;
  auto client = std::make_unique<Client>(made(create(loop.loop(), cluster.client_options())));
  const GetOutcome pending;
  client->get(key_of(1), pending.callback());
  loop.run_for(20ms);
  CHECK(exit_code_of_fork([&] { return use_in_child(std::move(client)); }) == 0);
  // The parent's client is unaffected.
  const GetOutcome read;
  client->get(key_of(0), read.callback());
  REQUIRE(loop.run_until([&] { return read.came(); }));
  CHECK(ended(read) == "ok");
  CHECK_FALSE(pending.came());
  client.reset();
  CHECK(loop.run_until_idle());
}

TEST_CASE("A forked child may run its copy of the loop, and the parent's client does not notice") {
  Cluster cluster = start();
  LoopFixture loop;
  Client client = made(create(loop.loop(), cluster.client_options()));
  std::vector<GetOutcome> before, after;
  const auto get_some = [&](std::vector<GetOutcome>& gets) {
    for (int i = 0; i < 100; ++i) client.get(key_of(0), {.timeout = 2s}, gets.emplace_back().callback());
  };
  get_some(before);
  REQUIRE(loop.run_until([&] { return before.back().came(); }));
  const testing::Fault late = cluster.delay(50ms, {.method = testing::Method::get});
  get_some(after);
  loop.run_for(20ms);  // they are sent, and their answers arrive while the child runs
  const auto came = [&] { return std::ranges::count_if(after, [](const GetOutcome& get) { return get.came(); }); };
  const auto at_fork = came();
  const pid_t child = checked("fork", fork());
  if (child == 0) {
    if (uv_loop_fork(loop.loop()) != 0) _exit(1);
    const auto end = std::chrono::steady_clock::now() + 300ms;
    while (std::chrono::steady_clock::now() < end) uv_run(loop.loop(), UV_RUN_NOWAIT);
    if (came() != at_fork) _exit(2);
    uv_run(loop.loop(), UV_RUN_DEFAULT);  // the parent's client does not keep it alive
    _exit(0);
  }
  std::this_thread::sleep_for(100ms);  // only the child can read replies meanwhile
  REQUIRE(loop.run_until([&] { return all_came(after); }));
  for (const GetOutcome& get : after) CHECK(ended(get) == "ok");
  CHECK(client.stats().retries == 0);  // an answer that the child took would be asked for again
  CHECK(exit_code_of(child) == 0);
  { const Client gone = std::move(client); }
  CHECK(loop.run_until_idle());
}

TEST_CASE("A callback may fork, with requests that are still to be written") {
  const Cluster cluster = start();
  LoopFixture loop;
  Client client = made(create(loop.loop(), cluster.client_options()));
  const pid_t parent = getpid();
  pid_t child = 0;
  std::vector<GetOutcome> gets;
  client.get(key_of(0), [&](const auto&) {
    for (int i = 0; i < 20; ++i) client.get(key_of(0), gets.emplace_back().callback());
    child = fork();
    if (child < 0) FAIL_CHECK("fork: " << std::strerror(errno));  // A callback must not throw.
    if (child == 0 && uv_loop_fork(loop.loop()) != 0) _exit(1);
  });
  int turns = 0;
  REQUIRE(loop.run_until([&] {
    if (getpid() != parent && ++turns == 100) _exit(0);
    return getpid() == parent && gets.size() == 20 && all_came(gets);
  }));
  for (const GetOutcome& get : gets) CHECK(ended(get) == "ok");
  CHECK(client.stats().retries == 0);
  CHECK(exit_code_of(child) == 0);
  { const Client gone = std::move(client); }
  CHECK(loop.run_until_idle());
}

TEST_CASE("In a forked child a client with its own loop is closed and harmless") {
  const Cluster cluster = start();
  auto client = std::make_unique<Client>(made(create(cluster.client_options())));
  const GetOutcome before, after;
  client->get("key", before.callback());
  REQUIRE(before.wait());
  CHECK(exit_code_of_fork([&] { return use_in_child(std::move(client)); }) == 0);
  client->get("key", after.callback());
  REQUIRE(after.wait());
  CHECK(ended(after) == "ok");
}

TEST_CASE("A forked child of a process that has used gRPC is refused a client over gRPC, and has one over h2") {
  if (!built_with_h2) return skip("this build has no h2 transport");
  const Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.connection.transport = TransportKind::h2;
  static_cast<void>(made(Client::create(options)));
  options.connection.transport = GENERATE(TransportKind::grpc, TransportKind::automatic);
  static_cast<void>(made(Client::create(options)));
  CHECK(exit_code_of_fork([&] {
          const Result<Client> refused = Client::create(options);
          if (refused || refused.error().code != ErrorCode::invalid_argument) return 1;
          options.connection.transport = TransportKind::h2;
          uv_loop_t loop;  // no thread: ThreadSanitizer allows none after a fork
          uv_loop_init(&loop);
          const GetOutcome read;
          Client client = made(Client::create(&loop, options));
          client.get("key", read.callback());
          uv_run(&loop, UV_RUN_DEFAULT);
          return ended(read) == "ok" ? 0 : 2;
        }) == 0);
}

TEST_CASE("A hook that throws ends the process, also where its host would catch that") {
  if (!built_with_h2) return skip("this build has no h2 transport");
  const Cluster cluster = start();
  ClientOptions options = cluster.client_options();
  options.connection.transport = TransportKind::h2;
  static_cast<void>(made(Client::create(options)));
  for (const int hook : {0, 1, 2}) {
    if (hook == 0) options.log = [](LogLevel, std::string_view) { throw std::runtime_error("a bad sink"); };
    if (hook == 1)
      options.around_callbacks = [](const std::function<void()>&) { throw std::runtime_error("a bad hook"); };
    if (hook == 2) {
      options.around_callbacks = nullptr;
      options.address_translator = [](std::string_view, std::string_view) -> std::optional<std::string> {
        throw std::runtime_error("a bad translator");
      };
    }
    options.log_level = LogLevel::debug;
    CHECK(exit_code_of_fork([&] {
            std::signal(SIGABRT, SIG_DFL);                              // Catch reports it otherwise
            static_cast<void>(std::freopen("/dev/null", "w", stderr));  // hide the terminate message
            uv_loop_t loop;
            uv_loop_init(&loop);
            Client client = made(Client::create(&loop, options));
            client.ref();
            try {
              uv_run(&loop, UV_RUN_DEFAULT);
            } catch (const std::exception&) {
            }
            return 0;
          }) == 1000 + SIGABRT);
    options.log = nullptr;
  }
}

}  // namespace norikv::host_test
