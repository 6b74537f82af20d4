#include "core/writes/write_fsm.hpp"

#include "support/catch.hpp"
#include "support/core_parts.hpp"

namespace norikv::core_write_fsm_test {

using namespace norikv::core;
using namespace std::chrono_literals;
using Kind = Decision::Kind;

struct Part : test::CoreParts {
  WriteContext at(Duration time) { return {env, cluster, pipeline, confirmer, start + time}; }

  /// A put whose write request is in flight.
  WriteFsm& sent(core::Operation& put) {
    static_cast<void>(put.write.start(at(0s)));
    REQUIRE(put.stage() == Stage::first_read);
    static_cast<void>(put.write.on_first_read(at(0s), std::nullopt));
    REQUIRE(put.stage() == Stage::request);
    put.write.on_sent(at(0s));
    return put.write;
  }
  Decision fails(WriteFsm& write, int status, Duration time = 0s) {
    Reply reply;
    reply.status = status;
    const Effect effect = write.stage() == Stage::request ? Effect::write : Effect::read;
    return write.on_failure(at(time), classify(reply, effect), 1, {Kind::wait, start + time + 25ms});
  }
  static Entry entry(const char* value, std::uint64_t index) {
    Entry found;
    found.value = value;
    found.version = {0, index};
    return found;
  }

  Capacity capacity{env.options.limits};
  WritePipeline pipeline{env.options.writes, env.timers, capacity};
  MeasuredOffsets measured{cluster.shard_knowledge(), env.random};
  Confirmer confirmer{env, cluster.shard_knowledge(), measured, 3};
};

TEST_CASE_METHOD(Part, "An unknown outcome ends a write without an idempotency key") {
  WriteFsm& write = sent(add(wire::Method::put));
  CHECK(fails(write, grpc_status::internal).kind == Kind::finish);
  CHECK(write.summary().may_be_applied);
}

TEST_CASE_METHOD(Part, "After an unknown outcome a write with a key waits for its lane to settle, and reads") {
  WriteFsm& write = sent(add(wire::Method::put, true));
  const Decision decision = fails(write, grpc_status::internal);
  CHECK(decision.kind == Kind::wait);
  CHECK(decision.until == start + 500ms);
  CHECK(decision.reason == AttemptReason::confirm);
  CHECK(write.stage() == Stage::read_back);
  CHECK(fails(sent(add(wire::Method::put, true)), grpc_status::internal, 4500ms).kind == Kind::finish);
}

TEST_CASE_METHOD(Part, "After a read-back has timed out, an unanswered write may be applied at any time") {
  WriteFsm& write = sent(add(wire::Method::put, true));
  fails(write, grpc_status::internal);
  CHECK(write.may_still_apply(start));
  fails(write, grpc_status::unavailable);
  CHECK_FALSE(write.may_still_apply(start + 1s));
  fails(write, grpc_status::deadline_exceeded);
  CHECK(write.may_still_apply(start + 1h));
}

TEST_CASE_METHOD(Part, "An update starts no new round after an unknown outcome, even if its retry was lost") {
  Request request;
  request.method = wire::Method::put;
  request.has_idempotency_key = true;
  request.deadline = start + 5s;
  request.conditional = Conditional{Conditional::Kind::update, "key", {}, 8};
  WriteFsm write{request};
  static_cast<void>(write.start(at(0s)));
  static_cast<void>(
      write.on_decided(std::get<Decide>(write.on_first_read(at(0s), entry("0", 1))), Change::store("1"), "id"));
  fails(write, grpc_status::internal);
  static_cast<void>(write.on_answer(at(1s), {}, Version{0, 3}, {}));
  static_cast<void>(write.on_read_back(at(1s), {}, entry("0", 1)));
  REQUIRE(write.stage() == Stage::first_read);
  CHECK(std::holds_alternative<step::Fail>(write.on_first_read(at(2s), entry("1", 2))));
}

}  // namespace norikv::core_write_fsm_test
