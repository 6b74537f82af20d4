#include "core/cluster/members.hpp"

#include <algorithm>
#include <random>

#include "core/server_assumptions.hpp"
#include "support/catch.hpp"

namespace norikv::core_members_test {

using namespace std::chrono_literals;
using Loss = core::Members::Loss;

namespace {

/// The reporters "a", "b" and "c", whose ids are their addresses, and what they say about `subject`.
struct Gossip {
  core::Members members;
  TimePoint now{1h};
  std::string subject = "x";

  explicit Gossip(const std::string& role = "follower") {
    for (const char* reporter : {"a", "b", "c"}) starts(reporter, role);
    now += 1min;
  }
  std::string changes() {
    std::string text;
    for (const MemberEvent& event : members.take_events()) {
      if (event.member.id == subject) text += to_string(event.change);
    }
    return text;
  }
  /// No role: it is not listed.
  std::string says(const std::string& reporter, const std::string& role, Duration after = 5s) {
    std::vector<wire::Node> entries{{reporter, reporter, "unknown"}};
    if (!role.empty()) entries.push_back({subject, "gossip", role});
    members.on_view(reporter, entries, entries.data(), now += after);
    return changes();
  }
  std::string starts(const std::string& reporter, const std::string& role) {
    members.on_new_stream(reporter, now);
    return says(reporter, role, 0s);
  }
  std::string loses(const std::string& reporter, Loss loss) {
    members.on_lost(reporter, loss, now);
    return changes();
  }
};

}  // namespace

TEST_CASE("Members: the first reporter of a change raises the event, the others none") {
  Gossip gossip{""};
  const Duration pause = GENERATE(Duration{1ms}, Duration{5s});
  const std::pair<const char*, const char*> steps[] = {{"follower", "joined"}, {"suspect", "suspected"},
                                                       {"failed", "failed"},   {"follower", "recovered"},
                                                       {"", "left"},           {"follower", "joined"}};
  std::vector<std::string> reporters{"a", "b", "c"};
  for (const auto& [role, change] : steps) {
    std::rotate(reporters.begin(), reporters.begin() + 1, reporters.end());
    for (const std::string& reporter : reporters)
      CHECK(gossip.says(reporter, role, pause) == (reporter == reporters[0] ? change : ""));
  }
  CHECK(gossip.members.list().back() == MemberView{"x", "gossip", MemberState::alive, {"a", "b", "c"}});
}

TEST_CASE("Members: an unchanged report revives nobody until a failure has had the time to spread") {
  Gossip gossip;
  const std::string role = GENERATE("suspect", "failed", "");
  REQUIRE_FALSE(gossip.says("a", role).empty());
  CHECK(gossip.says("b", "follower", 1ms).empty());
  CHECK(gossip.loses("a", GENERATE(Loss::down, Loss::refuses_stream, Loss::removed)).empty());
  CHECK(gossip.says("b", "follower", core::server::gossip_delay - 2ms).empty());
  CHECK(gossip.says("b", "follower", 1ms) == (role.empty() ? "joined" : "recovered"));
}

TEST_CASE("Members: the late view of a stopped node does not revive it") {
  Gossip gossip;
  gossip.starts("x", "");
  REQUIRE(gossip.says("a", "failed") == "failed");
  CHECK(gossip.loses("a", Loss::down).empty());
  CHECK(gossip.says("x", "", 1ms).empty());
  for (const char* reporter : {"b", "c", "x"}) CHECK(gossip.loses(reporter, Loss::down).empty());
}

TEST_CASE("Members: a new stream, or a node's own view after it was down, revives at once") {
  Gossip gossip;
  gossip.starts("x", "");
  REQUIRE(gossip.says("a", "failed") == "failed");
  CHECK(gossip.loses("a", Loss::down).empty());
  SECTION("a new stream of a peer") { CHECK(gossip.starts("b", "follower") == "recovered"); }
  SECTION("a new stream of the node") { CHECK(gossip.starts("x", "") == "recovered"); }
  SECTION("the former stream of the node") {
    CHECK(gossip.loses("x", Loss::down).empty());
    CHECK(gossip.says("x", "", 1ms) == "recovered");
  }
}

TEST_CASE("Members: a reporter that is several changes behind repeats none of them") {
  Gossip gossip;
  const auto roles = {"suspect", "follower", "suspect", "failed", ""};
  for (const char* role : roles) CHECK_FALSE(gossip.says("a", role, 10ms).empty());
  for (const char* role : roles) CHECK(gossip.says("b", role, 10ms).empty());
  for (const char* role : roles) CHECK(gossip.says("c", role).empty());
}

TEST_CASE("Members: a refuted suspicion that arrives late, and its expiry, change nothing") {
  Gossip gossip;
  CHECK(gossip.says("a", "suspect") == "suspected");
  CHECK(gossip.says("a", "follower") == "recovered");
  CHECK(gossip.says("b", "suspect", 1s).empty());
  CHECK(gossip.says("b", "failed").empty());
  CHECK(gossip.says("c", "suspect") == "suspected");
}

TEST_CASE("Members: one that has recovered stays alive although most reporters keep it failed") {
  Gossip gossip{"failed"};
  CHECK(gossip.says("a", "follower") == "recovered");
  CHECK(gossip.says("b", "failed").empty());
  CHECK(gossip.starts("c", "failed").empty());
  CHECK(gossip.loses("a", GENERATE(Loss::down, Loss::refuses_stream, Loss::removed)) == "failed");
}

TEST_CASE("Members: a restarted reporter revives nobody") {
  Gossip gossip;
  const char* const role = GENERATE("failed", "");
  for (const char* reporter : {"a", "b", "c"}) gossip.says(reporter, role);
  CHECK(gossip.starts("c", "").empty());
  CHECK(gossip.says("c", "follower", 10ms).empty());
  CHECK(gossip.says("c", "follower").empty());
}

TEST_CASE("Members: one that restarted reporters do not know has left only when nobody lists it") {
  Gossip gossip;
  for (const char* reporter : {"a", "b", "c"}) CHECK(gossip.starts(reporter, "").empty());
  CHECK(gossip.says("a", "").empty());
  CHECK(gossip.says("b", "").empty());
  CHECK(gossip.says("c", "") == "left");
}

TEST_CASE("Members: of first reports the worst counts, in either order") {
  CHECK(Gossip{"follower"}.starts("d", "failed") == "failed");
  CHECK(Gossip{"failed"}.starts("d", "follower").empty());
}

TEST_CASE("Members: one that sends views is alive") {
  Gossip gossip{"failed"};
  CHECK(gossip.starts("x", "") == "recovered");
  gossip.now += 1min;
  CHECK(gossip.starts("d", "failed").empty());
  gossip.says("a", "follower");
  CHECK(gossip.says("a", "suspect") == "suspected");
  CHECK(gossip.says("x", "", 1ms).empty());  // this view was on its way
  CHECK(gossip.says("x", "") == "recovered");
}

TEST_CASE("Members: a node that nobody else reports on fails when it is down, and leaves when it is removed") {
  Gossip gossip{""};
  CHECK(gossip.starts("x", "") == "joined");
  CHECK(gossip.loses("x", Loss::refuses_stream).empty());
  CHECK(gossip.loses("x", Loss::down) == "failed");
  CHECK(gossip.says("x", "", 1ms) == "recovered");
  CHECK(gossip.loses("x", Loss::removed) == "left");
}

TEST_CASE("Members: replacing all reporters makes nobody leave") {
  Gossip gossip;
  for (const char* reporter : {"a", "b", "c"}) CHECK(gossip.loses(reporter, Loss::removed).empty());
  CHECK(gossip.starts("d", "follower").empty());
  CHECK(gossip.members.list().size() == 2);
}

TEST_CASE("Members: one that leaves between two streams is not kept by reporters that are down") {
  Gossip gossip;
  for (const char* reporter : {"b", "c"}) gossip.loses(reporter, Loss::down);
  CHECK(gossip.starts("a", "").empty());
  CHECK(gossip.says("a", "") == "left");
}

/// Views in which ids and addresses are independent.
struct Hosts {
  /// Returns all events, each as "id change address;".
  std::string view(const std::string& reporter, const std::vector<wire::Node>& entries, Duration after = 5s) {
    members.on_view(reporter, entries, entries.data(), now += after);
    std::string text;
    for (const auto& [kind, change, member] : members.take_events())
      text.append(member.id).append(" ").append(to_string(change)).append(" ").append(member.address).append(";");
    return text;
  }
  std::string start(const std::string& reporter, const std::vector<wire::Node>& entries) {
    members.on_new_stream(reporter, now);
    return view(reporter, entries, 0s);
  }
  void kill(const std::string& reporter) {
    members.on_lost(reporter, Loss::down, now += 5s);
    static_cast<void>(members.take_events());
  }
  [[nodiscard]] std::string list() const {
    std::string text;
    for (const MemberView& member : members.list())
      text.append(member.id).append(" ").append(to_string(member.state)).append(" ").append(member.address).append(";");
    return text;
  }

  core::Members members;
  TimePoint now{1h};
};

TEST_CASE("Members: one whose address another id has taken leaves, and never recovers") {
  Hosts hosts;
  hosts.start("A", {{"x", "A", "unknown"}});
  if (GENERATE(false, true)) hosts.kill("A");
  CHECK(hosts.start("A", {{"y", "A", "unknown"}}) == "y joined A;x left A;");
  CHECK(hosts.view("A", {{"y", "A", "unknown"}}).empty());
  CHECK(hosts.list() == "y alive A;");
}

TEST_CASE("Members: a replaced one stays failed while a peer says so") {
  Hosts hosts;
  hosts.start("A", {{"x", "A", "unknown"}});
  hosts.start("B", {{"b", "B", "unknown"}, {"x", "a", "follower"}});
  hosts.kill("A");
  CHECK(hosts.view("B", {{"b", "B", "unknown"}, {"x", "a", "failed"}}) == "x failed A;");
  CHECK(hosts.start("A", {{"y", "A", "unknown"}}) == "y joined A;");
  CHECK(hosts.list() == "b alive B;x failed a;y alive A;");
}

TEST_CASE("Members: what a peer said before its own restart revives no replaced member") {
  Hosts hosts;
  hosts.start("A", {{"x", "A", "unknown"}, {"b", "b", "follower"}});
  hosts.start("B", {{"b", "B", "unknown"}, {"x", "a", "follower"}});
  for (const char* reporter : {"A", "B"}) hosts.kill(reporter);
  const auto start_a = [&] { return hosts.start("A", {{"y", "A", "unknown"}}); };
  const auto start_b = [&] { return hosts.start("B", {{"b", "B", "unknown"}}); };
  const bool a_first = GENERATE(false, true);
  std::string events = a_first ? start_a() : start_b();
  events += a_first ? start_b() : start_a();
  events += hosts.view("B", {{"b", "B", "unknown"}});
  CHECK(!events.contains("x recovered"));
  CHECK(!events.contains("x joined"));
  CHECK(hosts.list() == "b alive B;y alive A;");
}

TEST_CASE("Members: one that peers keep alive at the address of a newer one has failed, until it refutes a suspicion") {
  Hosts hosts;
  const std::string address = GENERATE("10.0.0.1:8447", "0.0.0.0:8447");
  const bool is_shared = address == "0.0.0.0:8447";
  const auto says = [&](const char* role) {
    return hosts.view("B", {{"b", "B", "unknown"}, {"x", address, role}, {"y", address, "follower"}});
  };
  hosts.start("B", {{"b", "B", "unknown"}, {"x", address, "follower"}});
  CHECK(says("follower") == "y joined " + address + ";");
  CHECK(says("follower") == (is_shared ? "" : "x failed " + address + ";"));
  CHECK(says("follower").empty());
  says("suspect");
  CHECK(says("follower") == "x recovered " + address + ";");
}

TEST_CASE("Members: one that a peer keeps alive at the address to which a known one has moved has failed") {
  Hosts hosts;
  const auto says = [&](const char* x, const char* y) {
    return hosts.view("B", {{"b", "B", "unknown"}, {"x", x, "follower"}, {"y", y, "follower"}});
  };
  says("P", "Q");
  says("P", "P");
  says("P", "P");
  CHECK(hosts.list() == "b alive B;x failed P;y alive P;");
  CHECK(says("Q", "P") == "x recovered Q;");
}

TEST_CASE("Members: two whose swap of addresses a peer reports stay alive, also when they swap back") {
  Hosts hosts;
  const auto says = [&](const char* x, const char* y) {
    return hosts.view("B", {{"b", "B", "unknown"}, {"x", x, "follower"}, {"y", y, "follower"}});
  };
  says("P", "Q");
  for (int views = 0; views < 2; ++views) CHECK(says("Q", "P").empty());
  CHECK(hosts.list() == "b alive B;x alive Q;y alive P;");
  for (int views = 0; views < 2; ++views) CHECK(says("P", "Q").empty());
  CHECK(hosts.list() == "b alive B;x alive P;y alive Q;");
}

TEST_CASE("Members: two that swap their addresses are both alive at the new ones") {
  Hosts hosts;
  hosts.start("A", {{"x", "A", "unknown"}});
  hosts.start("B", {{"y", "B", "unknown"}});
  if (GENERATE(false, true)) hosts.kill("A");
  if (GENERATE(false, true)) hosts.kill("B");
  hosts.start("A", {{"y", "A", "unknown"}});
  hosts.start("B", {{"x", "B", "unknown"}});
  CHECK(hosts.list() == "x alive B;y alive A;");
}

TEST_CASE("Members: one that moves has its new address, whatever a late peer reports") {
  Hosts hosts;
  const auto says = [&](const std::string& peer, const char* address, const char* role) {
    return hosts.view(peer, {{peer, peer, "unknown"}, {"x", address, role}});
  };
  for (const char* peer : {"B", "C"}) says(peer, "old", "follower");
  SECTION("without a change of its state") { CHECK(says("B", "new", "follower").empty()); }
  SECTION("after a failure") {
    CHECK(says("B", "old", "failed") == "x failed old;");
    CHECK(says("B", "new", "follower") == "x recovered new;");
  }
  SECTION("away from a node of the client, which is noticed last") {
    hosts.start("A", {{"x", "A", "unknown"}});
    says("B", "new", "follower");
    CHECK(hosts.members.list().back().address == "A");
    hosts.kill("A");
  }
  CHECK(says("C", "old", "follower").empty());
  CHECK(hosts.list() == "B alive B;C alive C;x alive new;");
}

TEST_CASE("Members: memory is bounded while members come and go") {
  Gossip gossip{""};
  for (int number = 0; number < 1000; ++number) {
    gossip.subject = std::to_string(number);
    REQUIRE(gossip.says("a", "follower") == "joined");
  }
  CHECK(gossip.members.list().size() == 4);
  CHECK(gossip.members.kept() == 4 + core::Members::max_departed);
}

TEST_CASE("Members: after any history no event is repeated, and the state is the one that all reporters agree on") {
  const char* const roles[] = {"follower", "failed", "", "suspect"};
  for (unsigned seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    Gossip gossip;
    std::string last = "joined";
    const auto note = [&](const std::string& change) {
      if (!change.empty() && std::exchange(last, change) == change) FAIL(change << " twice");
    };
    for (int step = 0; step < 30; ++step) {
      const std::string reporter(1, "abc"[random() % 3]);
      const char* const role = roles[random() % 4];
      const auto kind = random() % 8;
      note(kind == 0   ? gossip.loses(reporter, Loss::down)
           : kind == 1 ? gossip.starts(reporter, role)
                       : gossip.says(reporter, role, 1s));
    }
    for (const char* reporter : {"a", "b", "c"}) note(gossip.says(reporter, roles[seed % 3]));
    const char* const expected[] = {"joined", "failed", "left"};
    REQUIRE((last == "recovered" ? "joined" : last) == expected[seed % 3]);
  }
}

}  // namespace norikv::core_members_test
