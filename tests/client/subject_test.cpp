#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include <norikv/subject.hpp>

#include "client/number_source.hpp"
#include "client/recorder.hpp"

namespace norikv::client_subject_test {

using namespace std::chrono_literals;
using namespace test;
using Numbers = std::vector<int>;

TEST_CASE("A subject delivers on its loop what is published between a subscription and the end") {
  LoopFixture loop;
  Subject<int> subject{loop.loop()};
  subject.publish(1);
  Recorder<int> recorder{subject.observable()};
  subject.publish(2);
  subject.end();
  subject.publish(3);
  Recorder<int> too_late{subject.observable()};
  CHECK((recorder.events.empty() && recorder.ends == 0));
  REQUIRE(loop.run_until_idle());
  CHECK((recorder.events == Numbers{2} && recorder.ends == 1));
  CHECK((too_late.events.empty() && too_late.ends == 1));
}

TEST_CASE("A subject keeps what the views and references of an event refer to") {
  LoopFixture loop;
  Subject<std::string_view> views{loop.loop()};
  Subject<std::tuple<const std::string&>> references{loop.loop()};
  std::vector<std::string> seen;
  views.observable().subscribe([&](std::string_view view) { seen.emplace_back(view); }).detach();
  references.observable().subscribe([&](const auto& parts) { seen.push_back(std::get<0>(parts)); }).detach();
  std::string text(40, 'a');
  views.publish(text);
  references.publish(std::tie(text));
  text.assign(40, 'x');
  views.end();
  references.end();
  REQUIRE(loop.run_until_idle());
  CHECK(seen == std::vector(2, std::string(40, 'a')));
}

TEST_CASE("A subject takes events that can only be moved, also beside a view") {
  using Named = std::pair<std::string_view, std::optional<std::tuple<std::unique_ptr<int>>>>;
  LoopFixture loop;
  Subject<Named> subject{loop.loop()};
  std::string seen;
  const Subscription subscription = subject.observable().subscribe(
      [&](const Named& event) { seen = std::string{event.first} + std::to_string(*std::get<0>(*event.second)); });
  subject.publish({"literal", std::tuple{std::make_unique<int>(7)}});
  subject.end();
  REQUIRE(loop.run_until_idle());
  CHECK(seen == "literal7");
}

// The quiet time is real time.
TEST_CASE("A subject keeps its loop alive until a debounced event is delivered") {
  NumberSource source;
  Recorder<int> recorder{source.all.debounce(50ms)};
  source.subject.publish(1);
  REQUIRE(source.loop.run_until_idle());
  CHECK(recorder.events == Numbers{1});
}

TEST_CASE("A subscriber can publish to its subject, and destroy it") {
  LoopFixture loop;
  auto subject = std::make_unique<Subject<int>>(loop.loop());
  const Subscription feedback = subject->observable().subscribe([&](int number) {
    if (number < 3) return subject->publish(number + 1);
    subject.reset();
  });
  Recorder<int> recorder{subject->observable()};
  subject->publish(1);
  REQUIRE(loop.run_until_idle());
  CHECK((recorder.events == Numbers{1, 2, 3} && recorder.ends == 1));
}

TEST_CASE("Assigning to a subject ends it, and its observable outlives it") {
  LoopFixture loop;
  Subject<int> subject{loop.loop()};
  const Observable<int> former = subject.observable().debounce(1h);
  Recorder<int> recorder{former};
  subject = Subject<int>{nullptr};
  subject.publish(1);
  REQUIRE(loop.run_until_idle());
  CHECK((recorder.events.empty() && recorder.ends == 1));
  CHECK(Recorder<int>{former}.ends == 1);
  CHECK(Recorder<int>{former.take(0)}.ends == 1);
  CHECK(Recorder<int>{subject.observable().take(1)}.ends == 1);
}

TEST_CASE("A host that walks its loop can skip the handles of a subject, before or after its end") {
  NumberSource source;
  Recorder<int> recorder{source.all};
  source.feed({1});
  const bool ends_first = GENERATE(false, true);
  if (ends_first) source.subject.end();
  struct Walk {
    const Subject<int>& subject;
    int skipped = 0, others = 0;
  } walk{source.subject};
  const auto count = [](uv_handle_t* handle, void* argument) {
    auto& counts = *static_cast<Walk*>(argument);
    ++(counts.subject.owns(handle) ? counts.skipped : counts.others);
    CHECK_FALSE(Subject<int>{nullptr}.owns(handle));
  };
  uv_walk(source.loop.loop(), count, &walk);
  CHECK(walk.skipped == 2);
  CHECK(walk.others == 1);  // the fixture's timer
  source.end();
  CHECK(recorder.ends == 1);
}

TEST_CASE("Ending a subject releases everything after a host has closed its handles") {
  NumberSource source;
  Recorder<int> recorder{source.all.debounce(1h)};
  source.feed({1});
  source.loop.close_every_handle();
  source.end();
  CHECK((recorder.events == Numbers{1} && recorder.ends == 1));
}

TEST_CASE("A subscription to a subject with a scope that has ended gets no call") {
  NumberSource source;
  Scope scope;
  scope.end();
  int calls = 0;
  const auto count = [&](const auto&...) { ++calls; };
  for (const Observable<int>& events : {source.all, source.all.take(0)})
    CHECK_FALSE(events.subscribe({.scope = scope}, count, count).active());
  source.feed({1});
  CHECK(calls == 0);
  CHECK(scope.operations() == 0);
}

TEST_CASE("Other threads publish and subscribe, and the subscribers run on the loop's thread") {
  constexpr int threads = 3, events_of_each = 300;
  constexpr std::size_t all_events = std::size_t{threads} * events_of_each;
  NumberSource source;
  const std::thread::id loop_thread = std::this_thread::get_id();
  std::atomic<int> elsewhere = 0;
  const Observable<int> checked = source.all.filter([&](int) {
    elsewhere += std::this_thread::get_id() == loop_thread ? 0 : 1;
    return true;
  });
  Recorder<int> recorder{checked};
  std::vector<std::thread> feeders;
  feeders.reserve(threads);
  for (int thread = 0; thread < threads; ++thread) {
    feeders.emplace_back([&, thread] {
      for (int number = 0; number < events_of_each; ++number) {
        const Scope scope;
        checked.debounce(0s).subscribe({.scope = scope}, [](int) {});
        const Subscription brief = checked.debounce(0s).take(1).subscribe([](int) {});
        source.subject.publish(thread * events_of_each + number);
      }
    });
  }
  const bool has_all = source.loop.run_until([&] { return recorder.events.size() == all_events; });
  for (std::thread& feeder : feeders) feeder.join();
  REQUIRE(has_all);
  CHECK(elsewhere == 0);
  std::erase_if(recorder.events, [](int number) { return number >= events_of_each; });
  CHECK(std::ranges::is_sorted(recorder.events));
}

}  // namespace norikv::client_subject_test
