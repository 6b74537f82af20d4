#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <norikv/coro.hpp>
#include <norikv/subject.hpp>

#include "client/number_source.hpp"
#include "client/recorder.hpp"

// The operators of observables, fed by a subject. reactions_test.cpp has them with a client.
namespace norikv::client_operators_test {

using namespace std::chrono_literals;
using namespace test;
using Numbers = std::vector<int>;

TEST_CASE("filter and map pass on what their functions select and return") {
  NumberSource source;
  const auto is_odd = [](int number) { return number % 2 == 1; };
  Recorder<std::string> texts{source.all.filter(is_odd).map([](int number) { return std::to_string(number); })};
  source.feed({1, 2, 3, 4});
  CHECK(texts.events == std::vector<std::string>{"1", "3"});
  CHECK(texts.ends == 0);
  source.end();
  CHECK(texts.ends == 1);
}

TEST_CASE("map can return a reference into the event, or a value that can't be copied") {
  NumberSource source;
  struct Named {
    std::string name;
  };
  Recorder<std::string> names{
      source.all.map([](int size) { return Named{std::string(static_cast<std::size_t>(size), 'x')}; })
          .map(&Named::name)};
  Recorder<int> unwrapped{
      source.all.map([](int number) { return std::make_unique<int>(number); }).take(1).map([](const auto& pointer) {
        return *pointer;
      })};
  source.feed({40});
  CHECK(names.events == std::vector{std::string(40, 'x')});
  CHECK(unwrapped.events == Numbers{40});
}

TEST_CASE("take ends the subscription once, and calls nothing in front of it afterwards") {
  NumberSource source;
  int calls = 0;
  const int count = GENERATE(0, 1, 3);
  Recorder<int> first{source.all.filter([&](int) { return ++calls > 0; }).take(static_cast<std::size_t>(count))};
  CHECK(first.ends == 0);
  source.feed({1, 2, 3, 4, 5});
  CHECK(calls == count);
  CHECK(first.events.size() == static_cast<std::size_t>(count));
  CHECK(first.ends == 1);
  CHECK_FALSE(first.subscription.active());
  source.end();
  CHECK(first.ends == 1);
}

TEST_CASE("take ends with its source, and two of them end once") {
  NumberSource source;
  Recorder<int> many{source.all.take(5)}, twice{source.all.take(2).take(2)};
  source.feed({1, 2, 3});
  source.end();
  CHECK((many.events == Numbers{1, 2, 3} && many.ends == 1));
  CHECK((twice.events == Numbers{1, 2} && twice.ends == 1));
}

TEST_CASE("distinct_until_changed drops only repetitions in a row") {
  NumberSource source;
  Recorder<int> values{source.all.distinct_until_changed()};
  Recorder<int> tens{source.all.distinct_until_changed([](int number) { return number / 10; })};
  source.feed({0, 0, 1, 10, 11, 11, 1});
  CHECK(values.events == Numbers{0, 1, 10, 11, 1});
  CHECK(tens.events == Numbers{0, 10, 1});
}

TEST_CASE("Each subscription has its own state, and its own copy of a function") {
  NumberSource source;
  const Observable<int> stored =
      source.all.distinct_until_changed().map([sum = 0](int number) mutable { return sum += number; }).take(3);
  Recorder<int> early{stored};
  source.feed({1, 2});
  Recorder<int> late{stored};
  source.feed({2, 3, 4});
  CHECK(early.events == Numbers{1, 3, 6});
  CHECK(late.events == Numbers{2, 5, 9});
}

TEST_CASE("A subscriber that unsubscribes gets neither a further event nor the end") {
  NumberSource source;
  const int chain = GENERATE(0, 1, 2, 3);
  const std::vector chains{source.all.take(1), source.all.take(2), source.all.take(1).debounce(1h),
                           source.all.debounce(1h)};
  int events = 0, ends = 0;
  Subscription subscription;
  subscription = chains[static_cast<std::size_t>(chain)].subscribe(
      [&](int) {
        subscription.unsubscribe();
        ++events;
      },
      [&] { ++ends; });
  source.feed({1, 2});
  source.end();
  CHECK(events == 1);
  CHECK(ends == 0);
}

TEST_CASE("The function of an operator can unsubscribe") {
  NumberSource source;
  std::unique_ptr<Recorder<int>> recorder;
  recorder = std::make_unique<Recorder<int>>(source.all.map([&](int number) {
    recorder->subscription.unsubscribe();
    return number;
  }));
  source.feed({1});
  CHECK(recorder->events.empty());
}

// --- debounce ---

TEST_CASE("A burst ends after the quiet time, or after the longest wait") {
  const TimePoint start = TimePoint{} + 1h;
  detail::operators::Burst burst{2s, 5s};
  burst.begin(start);
  CHECK(burst.end() == start + 2s);
  burst.prolong(start + 1s);
  CHECK(burst.end() == start + 3s);
  burst.prolong(start + 4s);
  CHECK(burst.end() == start + 5s);
  burst.begin(start + 6s);
  CHECK(burst.end() == start + 8s);
}

TEST_CASE("The times of a burst may be negative or unlimited") {
  const auto length = [](Duration quiet, Duration longest) {
    detail::operators::Burst burst{quiet, longest};
    burst.begin(TimePoint{} + 1h);
    return burst.end() - (TimePoint{} + 1h);
  };
  CHECK(length(Duration::min(), 1s) == 0s);
  CHECK(length(1s, -1s) == 0s);
  CHECK(length(Duration::max(), Duration::max()) == max_duration);
}

TEST_CASE("debounce delivers the last event of each burst, and not before the quiet time") {
  NumberSource source;
  Recorder<int> settled{source.all.debounce(100ms)};
  source.feed({1});
  source.loop.run_for(30ms);
  const auto last = std::chrono::steady_clock::now();
  source.feed({2, 3});
  REQUIRE(source.loop.run_until([&] { return !settled.events.empty() && settled.events.back() == 3; }));
  CHECK(std::chrono::steady_clock::now() - last >= 100ms);
  CHECK(!std::ranges::contains(settled.events, 2));

  source.feed({4});
  REQUIRE(source.loop.run_until([&] { return settled.events.back() == 4; }));
  const Numbers delivered = settled.events;
  source.end();
  CHECK(settled.events == delivered);
}

TEST_CASE("debounce takes the longest time of a unit for no limit") {
  NumberSource source;
  Recorder<int> quiet{source.all.debounce(std::chrono::seconds::max())};
  Recorder<int> unlimited{source.all.debounce(1h, std::chrono::hours::max())};
  Recorder<int> prompt{source.all.debounce(1ms)};
  source.feed({1});
  REQUIRE(source.loop.run_until([&] { return !prompt.events.empty(); }));
  CHECK(quiet.events.empty());
  CHECK(unlimited.events.empty());
}

TEST_CASE("Events that never stop can't postpone debounce beyond its longest wait") {
  NumberSource source;
  Recorder<int> limited{source.all.debounce(1h, 20ms)}, unlimited{source.all.debounce(1h)};
  int number = 0;
  REQUIRE(source.loop.run_until([&] {
    source.subject.publish(++number);
    return limited.events.size() >= 3;
  }));
  CHECK(unlimited.events.empty());
}

TEST_CASE("A waiting event is delivered before the end") {
  NumberSource source;
  std::vector<std::string> calls;
  const Subscription subscription = source.all.debounce(1h).debounce(1h).subscribe(
      [&](int number) { calls.push_back(std::to_string(number)); }, [&] { calls.emplace_back("end"); });
  source.feed({1, 2});
  CHECK(calls.empty());
  source.end();
  CHECK(calls == std::vector<std::string>{"2", "end"});
}

TEST_CASE("debounce keeps what the views and references of an event refer to") {
  NumberSource source;
  std::string text;
  const auto texts = source.all.map(
      [&text](int number) -> const std::string& { return text.assign(40, static_cast<char>('0' + number)); });
  std::vector<std::string> seen;
  const Subscription viewed = texts.map([](const std::string& it) { return std::string_view{it}; })
                                  .debounce(1h)
                                  .subscribe([&](std::string_view view) { seen.emplace_back(view); });
  const Subscription tied =
      texts.map([](const std::string& it) { return std::tie(it); }).debounce(1h).subscribe([&](const auto& parts) {
        seen.push_back(std::get<0>(parts));
      });
  source.feed({1, 2});
  text.assign(40, 'x');
  source.end();
  CHECK(seen == std::vector(2, std::string(40, '2')));
}

TEST_CASE("debounce and take work in either order") {
  NumberSource source;
  Recorder<int> last_of_two{source.all.take(2).debounce(1h)}, first_burst{source.all.debounce(1ms).take(1)};
  source.feed({1, 2, 3});
  CHECK((last_of_two.events == Numbers{2} && last_of_two.ends == 1));
  REQUIRE(source.loop.run_until([&] { return first_burst.ends > 0; }));
  source.feed({4});
  source.end();
  CHECK((first_burst.events == Numbers{3} && first_burst.ends == 1));
}

TEST_CASE("Unsubscribing, and the end of a scope, destroy a waiting event and its timer") {
  NumberSource source;
  auto mark = std::make_shared<int>();
  Scope scope;
  int calls = 0;
  ScopedSubscription subscription = source.all.map([&](int) { return mark; })
                                        .debounce(1h)
                                        .subscribe(
                                            {.scope = scope}, [&](const auto&) { ++calls; }, [&] { ++calls; });
  source.feed({1});
  REQUIRE(mark.use_count() == 2);
  REQUIRE(source.active_timers() == 1);
  if (GENERATE(true, false)) {
    subscription.unsubscribe();
  } else {
    scope.end();
  }
  source.feed({});
  CHECK(mark.use_count() == 1);
  CHECK(source.active_timers() == 0);
  CHECK(source.loop.idle());
  CHECK(scope.operations() == 0);
  source.end();
  CHECK(calls == 0);
}

// --- coroutines ---

static coro::Task<> collect(Observable<int> source, const Scope& scope, Numbers& numbers) {
  const ScopeOptions options{.scope = scope};
  coro::Events events{source, options};
  while (const auto number = co_await events.next()) numbers.push_back(*number);
  numbers.push_back(-1);
}

TEST_CASE("Without a capacity a coroutine gets every event of a burst") {
  NumberSource source;
  coro::Events plain{source.all};
  const Scope scope;
  coro::Events scoped{source.all, {.scope = scope}};
  Numbers published;
  for (int number = 0; number < 1000; ++number) source.subject.publish(published.emplace_back(number));
  source.end();
  for (coro::Events<int>* events : {&plain, &scoped}) {
    Numbers taken;
    coro::spawn([&]() -> coro::Task<> {
      while (const auto number = co_await events->next()) taken.push_back(*number);
    });
    CHECK(taken == published);
    CHECK(events->dropped() == 0);
  }
}

TEST_CASE("A coroutine awaits the result of operators until take or its scope ends it") {
  NumberSource source;
  Scope scope;
  Numbers taken, distinct;
  coro::spawn(collect(source.all.take(2), scope, taken));
  coro::spawn(collect(source.all.distinct_until_changed(), scope, distinct));
  source.feed({1, 1, 2});
  CHECK(taken == Numbers{1, 1, -1});
  scope.end();
  source.feed({3});
  CHECK(distinct == Numbers{1, 2, -1});
}

}  // namespace norikv::client_operators_test
