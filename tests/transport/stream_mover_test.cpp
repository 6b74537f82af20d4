#include "client/connections/stream_mover.hpp"

#include <chrono>
#include <set>
#include <vector>

#include "support/catch.hpp"

namespace norikv::test::stream_mover_test {
namespace {

using namespace std::chrono_literals;
using core::WatchId;
namespace status = core::grpc_status;

constexpr WatchId known{70}, first{1}, second{2}, third{3};

/// A mover with one stream, on a transport that only records.
struct Moving : core::Transport {
  [[nodiscard]] core::LinkTraffic traffic(const std::string&) const override { return {}; }
  Moving() { mover.watch(known, "a:1", {{"authorization", "old"}}); }

  /// Whether the view is passed on.
  bool view(WatchId id, std::uint64_t epoch, Duration later = 0s) {
    return mover.on_view(id, epoch, now += later) == known;
  }
  std::optional<core::StreamEnd> end(WatchId id, int code) {
    open.erase(id);
    return mover.on_end({id, code, "why"});
  }

  void watch(WatchId id, const std::string&, const core::Metadata& metadata) final {
    open.insert(id);
    tokens.push_back(metadata.at(0).second);
  }
  void cancel(WatchId id) override { open.erase(id); }
  bool is_draining(WatchId) const override { return draining; }
  void start(core::Call&&) override {}
  void cancel(core::CallId) override {}
  void retain(const std::vector<std::string>&) override {}
  void secure(const core::TlsMaterial&) override {}
  void secure_new(const core::TlsMaterial&) override {}
  void close(UniqueFunction<void()>) override {}
  std::optional<TimePoint> next_deadline() const override { return {}; }
  void advance_to(TimePoint) override {}

  bool draining = true;
  std::set<WatchId> open;
  std::vector<std::string> tokens;  // of each stream that was opened
  TimePoint now{};
  client::StreamMover mover{*this};
};

TEST_CASE_METHOD(Moving, "mover: a stream stays on a connection that is not being replaced") {
  draining = false;
  CHECK(view(first, 5));
  CHECK(open == std::set{first});
}

TEST_CASE_METHOD(Moving, "mover: the successor takes over without an end, and no view is lost or repeated") {
  CHECK(view(first, 5));
  CHECK_FALSE(view(second, 5));
  CHECK(open == std::set{first, second});
  const bool successor_is_faster = GENERATE(false, true);
  if (successor_is_faster) CHECK_FALSE(view(second, 6));
  CHECK(view(first, 6, 1s));
  if (!successor_is_faster) CHECK_FALSE(view(second, 6));
  CHECK(open == std::set{second});
  CHECK_FALSE(end(first, status::cancelled));
  CHECK(view(second, 7));
  CHECK(end(second, status::unavailable).value().id == known);
}

TEST_CASE_METHOD(Moving, "mover: a restart during the move is not hidden") {
  view(first, 5);
  SECTION("the new process has the same epoch") { view(second, 5); }
  SECTION("a view of the old process arrives late") {
    view(second, 0);
    view(first, 6);
  }
  CHECK(end(first, status::unavailable).value().id == known);
  CHECK(open.empty());
}

TEST_CASE_METHOD(Moving, "mover: a stream ends if the new connection leads to another process") {
  for (std::uint64_t epoch = 0; epoch < 5; ++epoch) {
    CHECK(view(first, 100 + epoch, 1s));
    CHECK_FALSE(view(second, epoch));
  }
  CHECK(open.empty());
  CHECK(end(first, status::cancelled).value().status == status::unavailable);
}

TEST_CASE_METHOD(Moving, "mover: a successor that fails is opened again, at most once a second") {
  view(first, 5);
  CHECK_FALSE(end(second, status::unavailable));
  view(first, 6, 999ms);
  CHECK(open == std::set{first});
  view(first, 7, 1ms);
  CHECK(open == std::set{first, third});
}

TEST_CASE_METHOD(Moving, "mover: a successor has the newest token, and its refusal reaches the session") {
  mover.on_call({{"traceparent", "x"}, {"authorization", "new"}});
  view(first, 5);
  CHECK(tokens == std::vector<std::string>{"old", "new"});
  CHECK_FALSE(end(second, status::unauthenticated));
  CHECK(open.empty());
  CHECK(end(first, status::cancelled).value().status == status::unauthenticated);
}

TEST_CASE_METHOD(Moving, "mover: cancelling a stream cancels its successor") {
  view(first, 5);
  mover.cancel(known);
  CHECK(open.empty());
}

}  // namespace
}  // namespace norikv::test::stream_mover_test
