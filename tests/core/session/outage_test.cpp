#include <algorithm>

#include "support/session_script.hpp"

namespace norikv::core_session_outage_test {

// The client's load on a cluster during an outage, and its recovery time.

using namespace norikv::test;
using namespace std::chrono_literals;

namespace {

constexpr std::uint32_t shards = 1024;
constexpr std::size_t reads_per_second = 300;

ClientOptions many_shards() {
  ClientOptions options = nodes(3);
  options.total_shards = shards;
  return options;
}

bool leads(const OnWire& request) { return request.node == request.shard % 3; }

/// For so long, users read one key after the other, and each request is answered after a millisecond. Returns how many
/// requests there were.
template <class Reply>
std::size_t read_during(Script& script, Duration length, Reply reply) {
  std::size_t requests = 0;
  std::uint32_t read = 0;
  const TimePoint start = script.now();
  for (; script.now() < start + length; script.wait(1ms)) {
    for (const OnWire& request : script.unanswered()) {
      ++requests;
      script.answer(request, reply(request));
    }
    for (; read * 1s < (script.now() - start) * reads_per_second; ++read) script.get(read * 7 % shards);
  }
  return requests;
}

}  // namespace

TEST_CASE("A cluster in trouble is not flooded with searches, and works again within two seconds") {
  const auto trouble = GENERATE(as<Answer (*)()>{}, not_sent, [] { return not_leader(); });
  Script script{many_shards()};
  const auto refuse = [&](const OnWire&) { return trouble(); };
  read_during(script, 25s, refuse);
  // A read goes around the three nodes four times in its 5 s.
  CHECK(read_during(script, 5s, refuse) <= 5 * reads_per_second * 3 * 4);

  const auto answer = [](const OnWire& request) { return leads(request) ? missing() : not_leader(); };
  read_during(script, 2s, answer);
  const std::size_t before = script.submitted().size();
  read_during(script, 1s, answer);
  CHECK(script.pending() <= 2);
  const auto& reads = script.submitted();
  CHECK(std::all_of(reads.begin() + static_cast<std::ptrdiff_t>(before), reads.end(),
                    [](const Submitted& read) { return read.pending() || read.succeeded(); }));
}

TEST_CASE("All leaders of a cold cluster are found as soon as one") {
  Script script{many_shards()};
  const TimePoint start = script.now();
  const auto elected = [&](std::uint32_t shard) { return start + 150ms + shard % 250 * 1ms; };
  for (std::uint32_t shard = 0; shard < shards; ++shard) script.put(shard);
  while (script.pending() > 0) {
    for (const OnWire& request : script.unanswered()) {
      const bool refuses = !leads(request) || script.now() < elected(request.shard);
      script.answer(request, refuses ? not_leader() : request.method == a_put ? written(1) : missing());
    }
    script.wait(1ms);
  }
  // The last election, the longest pause, and a few answers.
  CHECK(script.now() - start <= 400ms + 250ms + 10ms);
}

TEST_CASE(
    "Without shortening the long pause of a search, a read with a short timeout would fail on a recovered cluster") {
  Script script{nodes(1)};
  const auto patient = script.get(7, {.timeout = 60s});
  const TimePoint start = script.now();
  for (bool pauses = false; !pauses; script.wait(1ms)) {
    pauses = script.now() > start + 10s && !script.quiet();
    for (const OnWire& request : script.unanswered()) script.answer(request, not_leader());
  }
  const auto hasty = script.get(7, {.timeout = 400ms});
  script.wait(199ms);
  CHECK(script.unanswered().empty());
  script.wait(1ms);
  REQUIRE(script.unanswered().size() == 1);
  script.answer(script.unanswered()[0], missing());
  script.answer(script.expect(a_get, 0), missing());
  CHECK(patient.succeeded());
  CHECK(hasty.succeeded());
}

TEST_CASE("In a long outage an operation's error names the cause, not the timeout") {
  Script script{nodes(1)};
  for (int i = 0; i < 10; ++i) {
    const auto read = script.get(7, {.timeout = 2s});
    while (read.pending()) {
      for (const OnWire& request : script.unanswered()) script.answer(request, not_leader());
      script.wait(1ms);
    }
    INFO(read.error().describe());
    CHECK(read.failed_with(ErrorCode::not_leader));
  }
}

}  // namespace norikv::core_session_outage_test
