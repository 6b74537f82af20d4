// A fault on a node or shard that does not exist must fail the user's test.
#include <functional>
#include <string>
#include <tuple>
#include <vector>

#include "support/catch.hpp"
#include "support/last_words.hpp"
#include "testing/cluster_stub.hpp"

namespace norikv::missing_target_test {

using namespace cluster_tests;
using test::last_words;

namespace {

struct Call {
  std::string method;
  std::function<void()> make;
};

}  // namespace

TEST_CASE("A fault on a node that does not exist ends the process, and names the method and the node") {
  Cluster cluster = Cluster::start({.nodes = 2, .profile = Profile::replicated}).value();
  const Requests there{.node = 2};
  const std::vector<Call> calls{
      {"stop", [&] { cluster.stop(2); }},
      {"freeze", [&] { cluster.freeze(2); }},
      {"thaw", [&] { cluster.thaw(2); }},
      {"go_away", [&] { cluster.go_away(2); }},
      {"end_streams", [&] { cluster.end_streams(2); }},
      {"move_leader", [&] { cluster.move_leader(0, 2); }},
      {"set_member", [&] { cluster.set_member("other", MemberState::failed, 2); }},
      {"isolate", [&] { std::ignore = cluster.isolate(2); }},
      {"set_epoch_back", [&] { std::ignore = cluster.set_epoch_back(2, 1); }},
      {"claim_id", [&] { std::ignore = cluster.claim_id(2, 0); }},
      {"delay", [&] { std::ignore = cluster.delay(1s, there); }},
      {"read_slowly", [&] { std::ignore = cluster.read_slowly(1s, there); }},
      {"drop_connection", [&] { std::ignore = cluster.drop_connection(Moment::before_applied, there); }},
      {"reply_with", [&] { std::ignore = cluster.reply_with(replies::unavailable(), there); }},
      {"compress_replies", [&] { std::ignore = cluster.compress_replies(there); }},
  };
  for (const Call& call : calls) {
    CHECK(last_words(call.make) ==
          "norikv::testing::Cluster::" + call.method + ": there is no node 2; the nodes are numbered 0 to 1\n");
  }
}

TEST_CASE("A fault on a shard that does not exist ends the process, and names the method and the shard") {
  Cluster cluster = Cluster::start({.total_shards = 4, .profile = Profile::replicated}).value();
  const std::vector<Call> calls{
      {"drop_writes", [&] { std::ignore = cluster.drop_writes(4); }},
      {"move_leader", [&] { cluster.move_leader(4, 0); }},
  };
  for (const Call& call : calls) {
    CHECK(last_words(call.make) ==
          "norikv::testing::Cluster::" + call.method + ": there is no shard 4; the shards are numbered 0 to 3\n");
  }
}

}  // namespace norikv::missing_target_test
