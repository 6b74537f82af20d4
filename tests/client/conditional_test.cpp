#include "client/guest.hpp"

namespace norikv::conditional_test {

using namespace norikv::test;
using norikv::testing::Profile;

namespace {

using UpdateOutcome = Outcome<Updated>;

Change count_up(const std::optional<Entry>& entry) {
  return Change::store(std::to_string(entry ? std::stoi(entry->value) + 1 : 1));
}

}  // namespace

TEST_CASE("absent writes a missing key and leaves one that is there") {
  for (const Profile profile : {Profile::norikv, Profile::replicated}) {
    const Cluster cluster = start({.profile = profile});
    Guest guest{cluster};
    CHECK(ended(guest.put("key", "first", {.precondition = absent})) == "ok");
    const auto second = guest.put("key", "second", {.precondition = absent});
    REQUIRE(ended(second) == "precondition_failed");
    CHECK_FALSE(second.error().maybe_applied);
    CHECK(second.error().mismatch->actual.has_value());
    CHECK(cluster.stored("key") == "first");
  }
}

TEST_CASE("A remove on condition needs to be told that the server does not enforce it") {
  const Cluster cluster = start({});
  Guest guest{cluster};
  REQUIRE(guest.put("key", "value"));
  const Version version = (*guest.get("key").value()).version;
  CHECK(ended(guest.remove("key", {.precondition = at(version)})) == "not_supported");
  CHECK(ended(guest.remove("key", {.precondition = at({9, 9}), .unenforced = true})) == "precondition_failed");
  CHECK(cluster.stored("key") == "value");
  CHECK(ended(guest.remove("key", {.precondition = at(version), .unenforced = true})) == "ok");
  CHECK_FALSE(cluster.stored("key"));
  CHECK(ended(guest.remove("key", {.precondition = absent, .unenforced = true})) == "invalid_argument");
}

TEST_CASE("Two clients count with update and lose nothing on a server that compares in one step") {
  const Cluster cluster = start({.nodes = 3, .profile = Profile::replicated});
  Guest one{cluster};
  Guest two{cluster};
  std::vector<UpdateOutcome> outcomes(40);
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    (i % 2 == 0 ? one : two)->update("counter", {.timeout = 30s, .max_rounds = 1000}, count_up, outcomes[i].callback());
  }
  for (int turn = 0; turn < 10'000 && !all_came(outcomes); ++turn) {
    one.loop().run_for(1ms);
    two.loop().run_for(1ms);
  }
  for (const UpdateOutcome& outcome : outcomes) CHECK(ended(outcome) == "ok");
  CHECK(cluster.stored("counter") == "40");
}

TEST_CASE("On the profile replicated, only one of two clients creates a key, and no update of a missing key is lost") {
  // With the delay, both clients find the key missing before either write is committed.
  const Cluster cluster = start({.profile = Profile::replicated, .commit_delay = true});
  Guest one{cluster};
  Guest two{cluster};
  std::vector<Outcome<Written>> claims(2);
  std::vector<UpdateOutcome> updates(2);
  for (std::size_t i = 0; i < 2; ++i) {
    (i == 0 ? one : two)->put("job", std::to_string(i), {.precondition = absent}, claims[i].callback());
    (i == 0 ? one : two)->update("counter", count_up, updates[i].callback());
  }
  for (int turn = 0; turn < 10'000 && !(all_came(claims) && all_came(updates)); ++turn) {
    one.loop().run_for(1ms);
    two.loop().run_for(1ms);
  }
  const std::size_t winner = cluster.stored("job") == "0" ? 0 : 1;
  CHECK(ended(claims[winner]) == "ok");
  REQUIRE(ended(claims[1 - winner]) == "precondition_failed");
  CHECK_FALSE(claims[1 - winner].error().maybe_applied);
  CHECK(cluster.stored("counter") == "2");
}

TEST_CASE("What an update function wants to store is checked like any value") {
  const Cluster cluster = start({});
  Guest guest{cluster};
  UpdateOutcome large, ttl, empty, text;
  guest->update(
      "key", [](const auto&) { return Change::store(std::string(max_value_size + 1, 'v')); }, large.callback());
  guest->update(
      "key", [](const auto&) { return Change::store("v", Duration{-1}); }, ttl.callback());
  guest->update("key", UpdateFunction{}, empty.callback());
  guest->update("key", {.idempotency_key = "text"}, count_up, text.callback());
  for (const UpdateOutcome* outcome : {&large, &ttl, &empty, &text}) {
    REQUIRE(guest.loop().run_until([&] { return outcome->came(); }));
    CHECK(ended(*outcome) == "invalid_argument");
  }
  CHECK_FALSE(cluster.stored("key"));
}

TEST_CASE("An update function may cancel its own update, and close the client") {
  const Cluster cluster = start({});
  {
    Guest guest{cluster};
    UpdateOutcome outcome;
    Operation operation;
    operation = guest->update(
        "key", [&](const auto&) { return operation.cancel(), Change::store("v"); }, outcome.callback());
    REQUIRE(guest.wait(outcome));
    CHECK(ended(outcome) == "cancelled");
  }
  Guest guest{cluster};
  UpdateOutcome outcome;
  guest->update(
      "key", [&](const auto&) { return guest->close({.grace = 0s}), Change::store("v"); }, outcome.callback());
  REQUIRE(guest.wait(outcome));
  CHECK(ended(outcome) == "closed");
  CHECK_FALSE(cluster.stored("key"));
}

TEST_CASE("Nodes can be replaced while operations go on") {
  const Cluster first = start({});
  const Cluster second = start({});
  Guest guest{first};
  REQUIRE(guest.put("key", "in the first"));
  REQUIRE(guest->set_nodes(second.addresses()));
  REQUIRE(guest.put("key", "in the second"));
  CHECK(first.stored("key") == "in the first");
  CHECK(second.stored("key") == "in the second");
  CHECK_FALSE(guest->set_nodes({}));
  const auto wrong = guest->set_nodes({"no port"});
  REQUIRE_FALSE(wrong);
  CHECK(wrong.error().message.find("ClientOptions::nodes") != std::string::npos);
}

TEST_CASE("A client that gives every write an idempotency key repeats writes after a lost connection") {
  Cluster cluster = start({});
  ClientOptions options = cluster.client_options();
  options.writes.automatic_idempotency_keys = true;
  Guest guest{options};
  REQUIRE(guest.put("key", "0"));
  const auto fault = cluster.drop_connection(norikv::testing::Moment::after_applied, {.times = 1});
  CHECK(ended(guest.put("key", "1")) == "ok");
  CHECK(cluster.stored("key") == "1");
  CHECK(guest->stats().retries >= 1);
}

TEST_CASE("Every kind of write is repeated under its idempotency key, the client's or its own") {
  using norikv::testing::Method;
  using norikv::testing::Moment;
  // (An update that may be applied already is repeated only if the server knows its key for certain.)
  Cluster cluster = start({.profile = Profile::replicated, .vectors = norikv::testing::VectorService::working});
  const bool of_client = GENERATE(true, false);
  ClientOptions options = cluster.client_options();
  options.writes.automatic_idempotency_keys = of_client;
  Guest guest{options};
  const IdempotencyKey own = of_client ? IdempotencyKey{} : IdempotencyKey{automatic};
  const auto lose_answer = [&](Method method) {
    return cluster.drop_connection(Moment::after_applied, {.method = method, .times = 1});
  };
  REQUIRE(guest.put("other key", "value"));  // lets the client detect the server type
  {
    const auto fault = lose_answer(Method::put);
    const UpdateOutcome updated;
    guest->update("key", {.idempotency_key = own}, count_up, updated.callback());
    REQUIRE(guest.wait(updated));
    CHECK(ended(updated) == "ok");
    CHECK(cluster.stored("key") == "1");
  }
  {
    const auto fault = lose_answer(Method::remove);
    CHECK(ended(guest.remove("key", {.idempotency_key = own})) == "ok");
  }
  const Outcome<IndexCreated> created;
  guest->vectors().create_index("index", {.dimensions = 1}, {.idempotency_key = own}, created.callback());
  REQUIRE(guest.wait(created));
  const auto fault = lose_answer(Method::vector);
  const Outcome<VectorInserted> inserted;
  const float vector[] = {1};
  guest->vectors().insert("index", "id", vector, {.idempotency_key = own}, inserted.callback());
  REQUIRE(guest.wait(inserted));
  CHECK(ended(inserted) == "ok");
}

TEST_CASE("An unenforced remove sends its condition to a server that may keep it") {
  Cluster cluster = start({.profile = Profile::replicated});
  Guest guest{cluster};
  REQUIRE(guest.put("key", "old"));
  const Version version = (*guest.get("key").value()).version;
  const auto fault = cluster.delay(300ms, {.method = norikv::testing::Method::remove});
  const Outcome<Removed> removed;
  guest->remove("key", {.precondition = at(version), .unenforced = true}, removed.callback());
  guest.loop().run_for(100ms);  // by now it has read the key and sent the remove
  Guest other{cluster};
  REQUIRE(other.put("key", "new"));
  REQUIRE(guest.wait(removed));
  CHECK(ended(removed) == "precondition_failed");
  CHECK(cluster.stored("key") == "new");
}

TEST_CASE("Clients that increment one counter count no success twice, also where writes take effect at once") {
  const Cluster cluster = start({.election = 5ms, .overlap_window = 0ms});
  Guest guest{cluster};
  // The server has no condition for a missing key, so two clients could both create the counter.
  REQUIRE(guest.put("number", "0"));
  std::vector<Client> others;
  int ended = 0, succeeded = 0, unsure = 0;
  for (int i = 0; i < 3; ++i) {
    others.push_back(made(create(guest.loop().loop(), cluster.client_options())));
    // Until its first write completes, a client assumes that the server is slow.
    const PutOutcome first;
    others.back().put("key " + std::to_string(i), "value", {}, first.callback());
    REQUIRE(guest.wait(first));
  }
  std::function<void(Client&, int, int)> raise = [&](Client& client, int name, int left) {
    if (left == 0) return;
    const auto next = [name](const std::optional<Entry>& entry) {
      const int number = std::stoi(entry.value().value) + 1;
      return Change::store(std::to_string(number) + " by " + std::to_string(name));
    };
    client.update("number", {.max_rounds = 1000}, next, [&, name, left](const Result<Updated>& updated) {
      ++ended;
      ++(updated ? succeeded : unsure);
      if (!updated) CHECK(updated.error().maybe_applied);
      raise(client, name, left - 1);
    });
  };
  for (int i = 0; i < 3; ++i) raise(others[static_cast<std::size_t>(i)], i, 30);
  REQUIRE(guest.loop().run_until([&] { return ended == 90; }, 60s));
  const int counted = std::stoi(cluster.stored("number").value());
  INFO(succeeded << " succeeded, " << unsure << " unsure");
  CHECK(counted >= succeeded);
  CHECK(counted <= succeeded + unsure);
  CHECK(succeeded > 30);
}

}  // namespace norikv::conditional_test
