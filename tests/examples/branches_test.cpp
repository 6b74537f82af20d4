// Takes every branch of the manual's C++ snippets. documents.py checks that this file has each of them.
#include <charconv>
#include <chrono>
#include <functional>
#include <iostream>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <norikv/blocking.hpp>
#include <norikv/coro.hpp>
#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>
#include <norikv/testing/loop_runner.hpp>

#include "support/catch.hpp"

namespace branches_test {
namespace {

using namespace std::chrono_literals;
using norikv::testing::Cluster;
using norikv::testing::Fault;
using norikv::testing::LoopRunner;
using norikv::testing::Method;
using norikv::testing::Profile;
using norikv::testing::ScriptedReply;

ScriptedReply denied() { return {7, "denied by the test"}; }
ScriptedReply no_such_key() { return {.body = ""}; }

/// Collects what is written to `std::cout` and `std::cerr`.
class Output {
 public:
  Output() : cout_(std::cout.rdbuf(text_.rdbuf())), cerr_(std::cerr.rdbuf(text_.rdbuf())) {}
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;
  ~Output() {
    std::cout.rdbuf(cout_);
    std::cerr.rdbuf(cerr_);
  }

  [[nodiscard]] std::string text() const { return text_.str(); }

 private:
  std::ostringstream text_;
  std::streambuf* cout_;
  std::streambuf* cerr_;
};

struct World {
  Cluster cluster = Cluster::start({.profile = Profile::replicated}).value();
  LoopRunner runner;
  norikv::Client client = norikv::Client::from_url(runner.loop(), cluster.url()).value();

  /// What a snippet has printed when its operations have ended.
  std::string output_of(void (*snippet)(norikv::Client&)) {
    const Output output;
    snippet(client);
    return runner.run_until_idle(30s) ? output.text() : "the snippet does not end";
  }
};

std::size_t occurrences(const std::string& text, const std::string& part) {
  std::size_t count = 0;
  for (std::size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

// --- README.md ---

/// Runs `wait` in place of the README's `uv_run`.
void put_and_watch(norikv::Client* client, const std::function<void()>& wait) {
  client->put("mode", "fast", [](norikv::Result<norikv::Written> written) {
    if (!written) std::cerr << written.error() << '\n';
  });
  const auto settings = client->watch_many({"mode", "limit"}).subscribe([](const norikv::KeySetEvent& event) {
    if (event.error)
      std::cerr << *event.error << '\n';
    else if (const norikv::Entry* mode = event.entries.get("mode"))
      std::cout << mode->value << std::endl;
  });
  wait();
}

TEST_CASE_METHOD(World, "the README's put and watch print a value, nothing for a missing key, and their errors") {
  const auto printed = [this] {
    const Output output;
    put_and_watch(&client, [this] {
      bool has_ended = false;
      client.drain([&] { has_ended = true; });
      static_cast<void>(runner.run_until([&] { return has_ended; }));
      // The README's subscriber gets its first event no later than this one.
      norikv::coro::Events events{client.watch_many({"mode", "limit"})};
      static_cast<void>(runner.run(events.next()));
    });
    return output.text();
  };
  Fault fault = cluster.reply_with(denied(), {.method = Method::put});
  CHECK(occurrences(printed(), "\n") == 1);
  fault = cluster.reply_with(denied());
  CHECK(occurrences(printed(), "permission_denied: ") == 2);
  fault.heal();
  cluster.seed("mode", "fast");
  CHECK(printed() == "fast\n");
}

// --- docs/api.md ---

void store_read_remove(norikv::Client& client) {
  client.put("user:alice", "hello", [](norikv::Result<norikv::Written> written) {
    if (!written) std::cerr << written.error().describe() << '\n';
  });
  client.get("user:bob", [](norikv::Result<std::optional<norikv::Entry>> found) {
    if (!found)
      std::cerr << found.error().describe() << '\n';
    else if (!*found)
      std::cout << "there is no such key\n";
    else
      std::cout << (*found)->value << '\n';
  });
  client.remove("user:carol", [](norikv::Result<norikv::Removed> removed) {
    if (!removed) std::cerr << removed.error().describe() << '\n';
  });
}

TEST_CASE_METHOD(World, "the first calls store, read and remove a key, or print three errors") {
  cluster.seed("user:carol", "bye");
  CHECK(output_of(store_read_remove) == "there is no such key\n");
  CHECK(cluster.stored("user:alice") == "hello");
  CHECK_FALSE(cluster.stored("user:carol"));
  cluster.seed("user:bob", "hi");
  CHECK(output_of(store_read_remove) == "hi\n");
  const Fault fault = cluster.reply_with(denied());
  CHECK(occurrences(output_of(store_read_remove), "permission_denied: ") == 3);
}

void tag(norikv::Client& client) {
  const auto add_tag = [](const std::optional<norikv::Entry>& entry) {
    if (!entry || entry->value.find("[news]") != std::string::npos) return norikv::Change::keep();
    return norikv::Change::store(entry->value + "[news]");
  };
  client.update("tags:post-7", add_tag, [](norikv::Result<norikv::Updated> updated) {
    if (!updated)
      std::cerr << updated.error().describe() << '\n';
    else
      std::cout << "the tags are " << updated->value.value_or("missing") << '\n';
  });
}

TEST_CASE_METHOD(World, "a tag is added once, and only to a key that exists") {
  CHECK(output_of(tag) == "the tags are missing\n");
  cluster.seed("tags:post-7", "[old]");
  CHECK(output_of(tag) == "the tags are [old][news]\n");
  CHECK(output_of(tag) == "the tags are [old][news]\n");
  const Fault fault = cluster.reply_with(denied());
  CHECK(output_of(tag).starts_with("permission_denied: "));
}

void many_keys(norikv::Client& client) {
  std::vector<norikv::KeyValue> users{{"user:alice", "hello"}, {"user:bob", "hi"}};
  client.put_many(std::move(users), [](norikv::BulkResult result) {
    if (!result) std::cerr << result.succeeded << " stored: " << result.error().describe() << '\n';
  });
  client.get_many({"user:alice", "user:bob"}, [](std::vector<norikv::Result<std::optional<norikv::Entry>>> found) {
    for (const auto& each : found) std::cout << each << '\n';  // in the order of the keys
  });
}

TEST_CASE_METHOD(World, "a failed bulk write says how many entries it has stored, and a bulk read prints each key") {
  CHECK(occurrences(output_of(many_keys), "\n") == 2);
  CHECK(cluster.stored("user:bob") == "hi");
  const Fault fault = cluster.reply_with({3, "refused by the test"}, {.method = Method::put, .key = "user:bob"});
  CHECK(occurrences(output_of(many_keys), "1 stored: invalid_argument: ") == 1);
}

norikv::coro::Task<norikv::Result<void>> greet(norikv::Client& client) {
  const auto written = co_await norikv::coro::put(client, "user:alice", "hello");
  if (!written) co_return tl::make_unexpected(written.error());
  const auto found = co_await norikv::coro::get(client, "user:alice");
  if (!found) co_return tl::make_unexpected(found.error());
  std::cout << "user:alice = " << (*found ? (*found)->value : "nothing") << '\n';
  co_return {};
}

void print_greeting(norikv::Client& client) {
  norikv::coro::spawn([&client]() -> norikv::coro::Task<> {
    if (const auto greeted = co_await greet(client); !greeted) std::cout << greeted.error().code << '\n';
  });
}

TEST_CASE_METHOD(World, "the greeting prints what it reads, and returns the error of either step") {
  CHECK(output_of(print_greeting) == "user:alice = hello\n");
  Fault fault = cluster.reply_with(no_such_key(), {.method = Method::get});
  CHECK(output_of(print_greeting) == "user:alice = nothing\n");
  fault = cluster.reply_with(denied(), {.method = Method::get});
  CHECK(output_of(print_greeting) == "permission_denied\n");
  fault = cluster.reply_with({3, "refused by the test"}, {.method = Method::put});
  CHECK(output_of(print_greeting) == "invalid_argument\n");
}

// --- docs/errors.md ---

void pay(norikv::Client& client) {
  client.put("order:17", "paid", [&](norikv::Result<norikv::Written> written) {
    if (written) return;
    const norikv::Error& error = written.error();
    std::cerr << error.describe() << '\n';
    if (error.maybe_applied) {
      std::cerr << "the outcome is unknown, so read the key before you retry\n";
    } else if (error.advice() == norikv::Advice::retry_later) {
      std::cerr << "nothing was written, so retry with backoff\n";
    }
  });
}

TEST_CASE_METHOD(World, "a failed put is told apart by its outcome and its advice") {
  CHECK(output_of(pay).empty());
  Fault fault = cluster.reply_with(norikv::testing::replies::commit_timeout(), {.method = Method::put});
  CHECK(output_of(pay).ends_with("before you retry\n"));
  fault = cluster.reply_with({3, "refused by the test"}, {.method = Method::put});
  CHECK(occurrences(output_of(pay), "\n") == 1);
  cluster.stop(0);
  client = norikv::Client::from_url(runner.loop(), cluster.url() + "&fail_fast=true").value();
  CHECK(output_of(pay).ends_with("with backoff\n"));
}

// --- docs/events.md ---

TEST_CASE_METHOD(World, "the subscriber of the members prints only a failure") {
  const auto printed = [this] {
    const Output output;
    const norikv::Subscription subscription = client.members().subscribe([](const norikv::MemberEvent& event) {
      if (event.change == norikv::MemberChange::failed) std::cout << event.member.id << " has failed" << std::endl;
    });
    cluster.set_member("node7", norikv::MemberState::failed);
    return runner.run_until([&] { return !output.text().empty(); }) ? output.text() : "nothing";
  };
  CHECK(printed() == "node7 has failed\n");
}

// --- docs/testing.md ---

void fake_members(norikv::Client& /*unused*/) {
  norikv::testing::LoopRunner runner;
  norikv::Subject<norikv::MemberEvent> subject{runner.loop()};
  const norikv::Observable<norikv::MemberEvent> members = subject.observable();  // what the fake returns

  int calls = 0;
  const auto subscription = members.debounce(10ms).subscribe([&](const norikv::MemberEvent&) { ++calls; });
  subject.publish({.change = norikv::MemberChange::suspected, .member = {.id = "node1", .address = ""}});
  subject.publish({.change = norikv::MemberChange::failed, .member = {.id = "node1", .address = ""}});
  if (!runner.run_until([&] { return calls > 0; })) std::cerr << "no event\n";
  runner.run_for(50ms);
  if (calls > 1) std::cerr << "more than one event\n";
}

TEST_CASE_METHOD(World, "the test with a fake reports no mistake") { CHECK(output_of(fake_members).empty()); }

// --- docs/write-safety.md ---

norikv::Result<bool> claim(norikv::blocking::Client& client, const std::string& job, const std::string& worker) {
  const auto written = client.put(job, worker, {.precondition = norikv::absent});
  if (written) return true;
  const norikv::Error& error = written.error();
  // Another worker was first, even if the job holds this worker's name now.
  if (error.cause == norikv::ErrorCause::concurrent_write) return false;
  if (error.code != norikv::ErrorCode::precondition_failed) return tl::make_unexpected(error);

  // The job is taken, perhaps by an earlier try of this worker.
  const auto found = client.get(job);
  if (!found) return tl::make_unexpected(found.error());
  if (!*found) return tl::make_unexpected(error);
  return (*found)->value == worker;
}

TEST_CASE("a claim gives a job to its first worker, also at a second try, and fails if it can't tell") {
  Cluster cluster = Cluster::start({.profile = Profile::replicated}).value();
  auto client = norikv::blocking::Client::from_url(cluster.url()).value();
  CHECK(claim(client, "job", "a").value());
  CHECK_FALSE(claim(client, "job", "b").value());
  CHECK(claim(client, "job", "a").value());

  // The first read checks the precondition, and the second one asks for the owner.
  Fault fault = cluster.reply_with(denied(), {.method = Method::get, .key = "job", .skip = 1});
  CHECK(claim(client, "job", "a").error().code == norikv::ErrorCode::permission_denied);
  fault = cluster.reply_with(no_such_key(), {.method = Method::get, .key = "job", .skip = 1});
  CHECK(claim(client, "job", "a").error().code == norikv::ErrorCode::precondition_failed);
  fault = cluster.reply_with({3, "refused by the test"}, {.method = Method::put});
  CHECK(claim(client, "another job", "a").error().code == norikv::ErrorCode::invalid_argument);
}

TEST_CASE("a claim that has overwritten another one is lost") {
  Cluster cluster = Cluster::start({.commit_delay = true}).value();
  auto client = norikv::blocking::Client::from_url(cluster.url()).value();
  REQUIRE(client.put("job", "first"));
  // The check of the precondition misses the first claim, as it does in a close race.
  const Fault fault = cluster.reply_with(no_such_key(), {.method = Method::get, .key = "job", .times = 1});
  // The correction misses the commit, so the job keeps the name of the second worker.
  const Fault late = cluster.delay(1s, {.method = Method::put, .key = "job", .skip = 1});
  CHECK_FALSE(claim(client, "job", "second").value());
  CHECK(cluster.stored("job") == "second");
}

void count_visit(norikv::Client& client) {
  const auto count_of = [](const std::optional<norikv::Entry>& entry) {
    long count = 0;
    if (entry) std::from_chars(entry->value.data(), entry->value.data() + entry->value.size(), count);
    return count;
  };
  client.update(
      "visits/host-7", [=](const auto& entry) { return norikv::Change::store(std::to_string(count_of(entry) + 1)); },
      [](norikv::Result<norikv::Updated> updated) {
        if (!updated) std::cerr << updated.error() << '\n';
      });

  client.get_many({"visits/host-7", "visits/host-8"}, [=](const auto& parts) {
    long visits = 0;
    for (const auto& part : parts) {
      if (!part) return;  // A part that can't be read would make the sum too small.
      visits += count_of(*part);
    }
    std::cout << visits << '\n';
  });
}

TEST_CASE_METHOD(World, "a counter of several keys adds them up, and prints no sum without one of them") {
  cluster.seed("visits/host-8", "40");
  // The read does not wait for the increment.
  const std::string first = output_of(count_visit);
  CHECK((first == "40\n" || first == "41\n"));
  Fault fault = cluster.reply_with(denied(), {.key = "visits/host-8"});
  CHECK(output_of(count_visit).empty());
  CHECK(cluster.stored("visits/host-7") == "2");
  fault = cluster.reply_with(denied(), {.method = Method::put});
  const std::string refused = output_of(count_visit);
  CHECK(occurrences(refused, "permission_denied: ") == 1);
  CHECK(occurrences("\n" + refused, "\n42\n") == 1);
}

void count_shared_visit(norikv::Client& client) {
  const std::string writer = "host-7/4242";  // must be different for each Client object
  const auto increment = [writer](const std::optional<norikv::Entry>& entry) {
    if (!entry) return norikv::Change::keep();
    const std::string& value = entry->value;  // such as "41 by host-8/977"
    long count = 0;
    const auto parsed = std::from_chars(value.data(), value.data() + value.size(), count);
    if (parsed.ec != std::errc{}) return norikv::Change::keep();
    return norikv::Change::store(std::to_string(count + 1) + " by " + writer);
  };
  client.update("visits", increment, [](norikv::Result<norikv::Updated> updated) {
    if (!updated)
      std::cerr << updated.error().describe() << '\n';
    else if (!updated->stored)
      std::cerr << "visits is missing or is not a number\n";
  });
}

TEST_CASE_METHOD(World, "a shared counter names its writer, and leaves a missing key and other text alone") {
  CHECK(output_of(count_shared_visit) == "visits is missing or is not a number\n");
  CHECK_FALSE(cluster.stored("visits"));
  cluster.seed("visits", "many");
  CHECK(output_of(count_shared_visit) == "visits is missing or is not a number\n");
  CHECK(cluster.stored("visits") == "many");
  cluster.seed("visits", "41 by host-8/977");
  CHECK(output_of(count_shared_visit).empty());
  CHECK(cluster.stored("visits") == "42 by host-7/4242");
  const Fault fault = cluster.reply_with(denied());
  CHECK(output_of(count_shared_visit).starts_with("permission_denied: "));
}

}  // namespace
}  // namespace branches_test
