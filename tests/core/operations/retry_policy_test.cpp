#include "core/operations/retry_policy.hpp"

#include "support/catch.hpp"

namespace norikv::core_retry_policy_test {

using namespace norikv::core;
using namespace std::chrono_literals;

constexpr TimePoint start{1h};
using Kind = Decision::Kind;

/// The retries of a request with a timeout of five seconds, whose attempts fail at node 0.
struct Trial {
  explicit Trial(wire::Method method, bool keyed = false) {
    request.method = method;
    request.has_idempotency_key = keyed;
    request.deadline = start + 5s;
  }
  Decision fails(Failure failure, bool unknown = false, TimePoint now = start) {
    Verdict verdict;
    verdict.failure = failure;
    verdict.code = ErrorCode::server_error;
    verdict.applied_unknown = unknown;
    FailedAttempt attempt{verdict, request, options, rounds, request.effect()};
    attempt.now = now;
    return policy.after(attempt, route);
  }

  RetryOptions options;
  ClusterState state{{"a:1", "b:1"}, {.number = 16, .is_pinned = true}};
  std::vector<Breaker> breakers{2, Breaker{options.breaker}};
  Rounds rounds{state, breakers};
  Request request;
  Route route{Route::Goal::any_replica};
  RetryPolicy policy;
};

TEST_CASE("The first NOT_LEADER is followed at once, the next ones after growing pauses") {
  Trial write{wire::Method::put};
  CHECK(write.fails(Failure::not_leader).kind == Kind::reroute);
  for (const Duration pause : {40ms, 80ms, 160ms, 250ms, 250ms}) {
    const auto decision = write.fails(Failure::not_leader);
    CHECK(decision.kind == Kind::wait);
    CHECK(decision.until == start + pause);
  }
}

TEST_CASE("NOT_LEADER makes the leader necessary for a read that did without") {
  Trial read{wire::Method::get};
  CHECK_FALSE(read.route.wants_leader());
  static_cast<void>(read.fails(Failure::not_leader));
  CHECK(read.route.wants_leader());
}

TEST_CASE("A request that was certainly not executed is retried, even a write without idempotency key") {
  Trial write{wire::Method::put};
  const auto decision = write.fails(Failure::unavailable);
  CHECK(decision.kind == Kind::wait);
  CHECK(decision.until == start + 20ms);
}

TEST_CASE("An ambiguous failure of a write with key is retried at the same node, once") {
  Trial write{wire::Method::put, true};
  const auto decision = write.fails(Failure::ambiguous, true);
  CHECK(decision.kind == Kind::wait);
  CHECK(write.route.preferred() == 0u);
  static_cast<void>(write.fails(Failure::ambiguous, true));
  CHECK_FALSE(write.route.preferred());
}

TEST_CASE("An ambiguous failure of a read waits for its back-off alone") {
  Trial read{wire::Method::get};
  CHECK(read.fails(Failure::ambiguous).until == start + 25ms);
  CHECK(read.fails(Failure::throttled).until == start + 200ms);
}

TEST_CASE("A pause that ends at the deadline is not waited for") {
  Trial read{wire::Method::get};
  CHECK(read.fails(Failure::ambiguous, false, start + 5s - 25ms).kind == Kind::finish);
  Trial other{wire::Method::get};
  CHECK(other.fails(Failure::ambiguous, false, start + 5s - 25ms - 1ns).kind == Kind::wait);
}

TEST_CASE("Both names of a level are tried in a row, not more") {
  Trial read{wire::Method::get};
  CHECK(read.fails(Failure::unknown_level).kind == Kind::repeat);
  CHECK(read.fails(Failure::unknown_level).kind == Kind::finish);
}

TEST_CASE("Another answer in between means another node, with both names to try") {
  Trial read{wire::Method::get};
  CHECK(read.fails(Failure::unknown_level).kind == Kind::repeat);
  CHECK(read.fails(Failure::not_leader).kind == Kind::reroute);
  CHECK(read.fails(Failure::unknown_level).kind == Kind::repeat);
}

TEST_CASE("A pause clears the refusals of a route, but not its pushback times") {
  Route route{Route::Goal::leader};
  route.on_refusal(0);
  route.on_pushback(1, start + 2s);
  route.on_pushback(1, start + 1s);
  CHECK(route.refused_by(0));
  route.on_pause_end();
  CHECK(route.not_before(1) == start + 2s);
  std::vector<bool> marks(3);
  route.mark_nodes(marks);
  CHECK(marks == std::vector<bool>{false, true, false});
}

/// A snapshot whose shard node 0 lacks, while rounds skip node 1 because its circuit breaker is open.
struct SkippingSnapshot : Trial {
  SkippingSnapshot() : Trial(wire::Method::snapshot_shard) {
    route = Route{Route::Goal::each_node};
    for (std::uint32_t i = 0; i < options.breaker.failures; ++i) breakers[1].on_failure(start + 5s, 1);
  }
  Decision lacks_shard(std::size_t node, TimePoint now = start) {
    Verdict verdict;
    verdict.failure = Failure::not_leader;
    verdict.code = ErrorCode::not_found;
    FailedAttempt attempt{verdict, request, options, rounds, request.effect(), node};
    attempt.now = now;
    rounds.mark_asked(node, route.rotation(), now);
    return policy.after(attempt, route);
  }
};

// The next two tests fail if only the nodes of the round count: the snapshot then ends at once, with not_found.
TEST_CASE_METHOD(SkippingSnapshot, "A snapshot is not not_found until a node with an open breaker was asked") {
  CHECK(lacks_shard(0).kind == Kind::wait);
  route.on_pause_end();
  route.rotation().asked.clear();  // the next round begins
  breakers[1].allow_trial(start);
  CHECK(lacks_shard(1).kind == Kind::reroute);
  CHECK(lacks_shard(0).kind == Kind::finish);
  CHECK(policy.last_verdict().code == ErrorCode::not_found);
}

TEST_CASE_METHOD(SkippingSnapshot, "A snapshot that has no time left to ask a node is unavailable") {
  CHECK(lacks_shard(0, start + 5s - 1ms).kind == Kind::finish);
  CHECK(policy.last_verdict().code == ErrorCode::unavailable);
}

TEST_CASE_METHOD(SkippingSnapshot, "A snapshot does not wait for a node that is down") {
  static_cast<void>(state.on_health(1, NodeHealth::down, "test", start));
  CHECK(lacks_shard(0).kind == Kind::finish);
  CHECK(policy.last_verdict().code == ErrorCode::not_found);
}

TEST_CASE("A permanent failure is not retried") {
  CHECK(Trial{wire::Method::get}.fails(Failure::permanent).kind == Kind::finish);
}

}  // namespace norikv::core_retry_policy_test
