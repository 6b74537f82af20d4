#include "core/operations/error_report.hpp"

#include <string>
#include <utility>
#include <vector>

#include "core/server_assumptions.hpp"
#include "support/catch.hpp"

namespace norikv::core_error_report_test {

using namespace norikv::core;
using namespace std::chrono_literals;

namespace {

Attempt refused(std::string node) {
  return {std::move(node), ErrorCode::unavailable, "refused", 1ms, ErrorCause::connection_refused};
}
Attempt follower(std::string node) { return {std::move(node), ErrorCode::not_leader, "NOT_LEADER", 1ms}; }
Attempt unanswered(std::string node, Duration time) {
  return {std::move(node), ErrorCode::deadline_exceeded, "no answer yet", time};
}

ErrorFacts ended(Ending ending, ErrorCode code, std::vector<Attempt> attempts = {}) {
  ErrorFacts facts{ending, verdict_of(code)};
  facts.attempts_made = static_cast<std::uint32_t>(attempts.size());
  facts.attempts = std::move(attempts);
  return facts;
}

ErrorFacts timeout(std::vector<Attempt> attempts = {}) {
  return ended(Ending::out_of_time, ErrorCode::deadline_exceeded, std::move(attempts));
}

ErrorFacts timeout_behind_search(std::vector<Attempt> attempts) {
  ErrorFacts facts = timeout(std::move(attempts));
  facts.awaits_search = true;
  return facts;
}

bool says(const Error& error, const std::string& words) { return error.message.contains(words); }

}  // namespace

TEST_CASE("A timeout about which nothing is known has no cause") {
  const Error error = report_error(timeout());
  CHECK(error.cause == ErrorCause::none);
  CHECK(error.message == "out of time");
}

TEST_CASE("If every node refuses the connection, the description begins with their addresses") {
  const Error error = report_error(timeout_behind_search({refused("b:1"), refused("a:1"), refused("b:1")}));
  CHECK(error.code == ErrorCode::unavailable);
  CHECK(error.cause == ErrorCause::connection_refused);
  CHECK(error.describe().starts_with(
      "nothing listens at a:1, b:1: start the server, or correct the address (unavailable); shard 0; 3 attempts"));
}

TEST_CASE("An attempt that the deadline has ended at once does not hide a refused connection") {
  CHECK(report_error(timeout({refused("a:1"), unanswered("a:1", 1ms)})).cause == ErrorCause::connection_refused);
  CHECK(report_error(timeout({refused("a:1"), unanswered("a:1", 2s)})).cause == ErrorCause::none);
}

TEST_CASE("An attempt whose connection broke does not hide the outage that has followed") {
  ErrorFacts facts = timeout({{"a:1", ErrorCode::unavailable, "Connection reset by peer", 1ms}});
  facts.outage = Obstacle{ErrorCause::connection_refused, "nothing listens at a:1"};
  facts.write.may_be_applied = GENERATE(false, true);
  CHECK((report_error(facts).cause == ErrorCause::connection_refused) == !facts.write.may_be_applied);
  facts.attempts.push_back(refused("b:1"));
  CHECK((report_error(facts).cause == ErrorCause::connection_refused) == !facts.write.may_be_applied);
}

TEST_CASE("A refused connection is not the cause once a node has answered") {
  CHECK(report_error(timeout({refused("a:1"), follower("b:1")})).cause == ErrorCause::none);
  ErrorFacts facts = timeout({refused("a:1")});
  facts.has_recovered = true;
  CHECK(report_error(facts).cause == ErrorCause::none);
}

TEST_CASE("A failed connection or a proxy's answer is quoted before the timeout") {
  const ErrorCause cause = GENERATE(ErrorCause::no_connection, ErrorCause::proxy_answer);
  const Error error = report_error(timeout({{"a:1", ErrorCode::unavailable, "its words", 1ms, cause}, refused("b:1")}));
  CHECK(error.cause == cause);
  CHECK(error.message == "its words; out of time");
}

TEST_CASE("A proxy's answer that is not retried is the cause") {
  ErrorFacts facts = ended(Ending::attempt_failed, ErrorCode::unauthenticated);
  facts.verdict.cause = ErrorCause::proxy_answer;
  CHECK(report_error(facts).cause == ErrorCause::proxy_answer);
}

TEST_CASE("A shard without a leader names a full disk") {
  const Error error = report_error(GENERATE(timeout_behind_search({follower("a:1"), refused("b:1")}),
                                            ended(Ending::attempt_failed, ErrorCode::not_leader)));
  CHECK(error.cause == ErrorCause::no_leader);
  CHECK(error.message.starts_with("no node that answers leads the shard"));
  CHECK(says(error, "disk is full"));
}

TEST_CASE("A write that a deposed leader has refused does not blame the configuration") {
  ErrorFacts facts = ended(Ending::attempt_failed, ErrorCode::not_leader);
  facts.write.may_be_applied = true;
  CHECK(report_error(facts).cause == ErrorCause::leader_lost);
  CHECK_FALSE(says(report_error(facts), "disk"));
}

TEST_CASE("An opening explains a timeout better than attempts from before the restart do") {
  ErrorFacts facts = timeout_behind_search({refused("a:1")});
  facts.opening_node = "a:1";
  const Error error = report_error(facts);
  CHECK(error.code == ErrorCode::deadline_exceeded);
  CHECK(error.cause == ErrorCause::shard_opening);
  CHECK(error.message.starts_with("the shard is probably being opened on a:1"));
}

TEST_CASE("A cancellation is not blamed on the cluster") {
  ErrorFacts facts = ended(Ending::interrupted, ErrorCode::cancelled, {refused("a:1")});
  facts.opening_node = "a:1";
  facts.wrong_shards = 16;
  CHECK(report_error(facts).cause == ErrorCause::none);
}

TEST_CASE("Of several causes the message names all, and the most likely one first") {
  ErrorFacts facts = timeout_behind_search({follower("a:1")});
  facts.wrong_shards = 16;
  const Error error = report_error(facts);
  CHECK(error.cause == ErrorCause::wrong_shard_count);
  CHECK(error.message.starts_with("the server does not have 16 shards"));
  CHECK(says(error, "no node that answers leads"));
}

TEST_CASE("A refused write says why a busy key is not combined, and otherwise names bulk writes") {
  ErrorFacts facts =
      ended(GENERATE(Ending::queue_full, Ending::would_time_out, Ending::waited_too_long), ErrorCode::overloaded);
  CHECK(report_error(facts).cause == ErrorCause::busy_shard);
  CHECK(says(report_error(facts), "bulk write"));
  facts.write.key_is_busy = true;
  CHECK(report_error(facts).cause == ErrorCause::busy_key);
  CHECK(report_error(facts).message.starts_with("the key is busy, and this client is set not to combine"));
  facts.write.combines = true;
  CHECK(says(report_error(facts), "can't be combined"));
}

TEST_CASE("An acknowledged write is unconfirmed, unless its shard drops writes") {
  ErrorFacts facts = timeout();
  facts.write.acknowledged = true;
  CHECK(report_error(facts).cause == ErrorCause::write_unconfirmed);
  facts.write.losses = server::losses_of_a_dropping_shard;
  CHECK(report_error(facts).cause == ErrorCause::writes_dropped);
  CHECK(report_error(facts).message.starts_with("writes to this shard were acknowledged"));
}

TEST_CASE("A deadline that was noticed late names the blocked loop") {
  ErrorFacts facts = timeout();
  facts.noticed_late = noticeable_delay - 1ms;
  CHECK(report_error(facts).cause == ErrorCause::none);
  facts.noticed_late = 2s;
  CHECK(report_error(facts).cause == ErrorCause::loop_blocked);
  CHECK(says(report_error(facts), "2 s late"));
}

TEST_CASE("An error has no shard that may not exist") {
  ErrorFacts facts = timeout({follower("a:1")});
  facts.shard = 934;
  CHECK(report_error(facts).shard == 934U);
  facts.shard_may_not_exist = true;
  CHECK_FALSE(report_error(facts).shard);
}

TEST_CASE("Only a user who has given no number of shards is told to configure it") {
  ErrorFacts facts = timeout();
  facts.opening_node = "a:1";
  facts.awaits_shard_count = true;
  facts.has_given_shards = GENERATE(false, true);
  CHECK(report_error(facts).cause == ErrorCause::shard_count_unknown);
  CHECK(says(report_error(facts), "configure") == !facts.has_given_shards);
}

TEST_CASE("A read that has only waited for a token is failing with unauthenticated, unless all nodes are down") {
  ErrorFacts facts = timeout();
  facts.lacks_token = true;
  CHECK(report_present_failure(facts).code == ErrorCode::unauthenticated);
  facts.has_only_down_nodes = true;
  CHECK(report_present_failure(facts).code == ErrorCode::unavailable);
}

}  // namespace norikv::core_error_report_test
