#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <norikv/subject.hpp>

#include "client/number_source.hpp"
#include "client/recorder.hpp"

namespace norikv::combine_latest_test {
namespace {

using namespace test;
using Pair = std::tuple<int, std::string>;
using Pairs = std::vector<Pair>;

/// Two subjects on one loop.
struct Sources {
  void name(std::string text) {
    names.publish(std::move(text));
    numbers.feed({});
  }

  NumberSource numbers;
  Subject<std::string> names{numbers.loop.loop()};
};

}  // namespace

TEST_CASE("combine_latest waits for an event of each source, and then follows every change") {
  Sources sources;
  const Recorder<Pair> both{combine_latest(sources.numbers.all, sources.names.observable())};
  sources.numbers.feed({1, 2});
  CHECK(both.events.empty());
  sources.name("a");
  sources.numbers.feed({3});
  sources.name("b");
  CHECK(both.events == Pairs{{2, "a"}, {3, "a"}, {3, "b"}});
}

TEST_CASE("combine_latest keeps the last event of a source that has ended, and ends after all of them") {
  Sources sources;
  const Recorder<Pair> both{combine_latest(sources.numbers.all.take(1), sources.names.observable())};
  sources.numbers.feed({1, 2});
  sources.name("a");
  CHECK(both.events == Pairs{{1, "a"}});
  CHECK(both.ends == 0);
  sources.names.end();
  sources.numbers.feed({});
  CHECK(both.ends == 1);
}

TEST_CASE("combine_latest ends with the subject of its first source, but not with that of another") {
  Sources sources;
  const Recorder<Pair> both{combine_latest(sources.numbers.all, sources.names.observable())};
  const Recorder<std::tuple<std::string, int>> swapped{combine_latest(sources.names.observable(), sources.numbers.all)};
  sources.name("a");
  sources.names.end();
  sources.numbers.feed({});
  sources.numbers.feed({1});
  CHECK(both.events == Pairs{{1, "a"}});
  CHECK(both.ends == 0);
  CHECK(swapped.events.empty());
  CHECK(swapped.ends == 1);
}

TEST_CASE("combine_latest copies the text behind a view, and can be nested") {
  Sources sources;
  const auto views = sources.names.observable().map([](const std::string& name) { return std::string_view{name}; });
  const auto repeat = [](const std::tuple<int, std::string_view>& both) {
    return std::to_string(std::get<0>(both)) + std::string{std::get<1>(both)};
  };
  const auto inner = combine_latest(sources.numbers.all, views).map(repeat);
  const Recorder<Pair> all{combine_latest(sources.numbers.all.take(1), inner)};
  const std::string name(100, 'n');
  sources.name(name);
  sources.numbers.feed({1, 2});
  CHECK(all.events == Pairs{{1, "1" + name}, {1, "2" + name}});
}

TEST_CASE("A debounce after combine_latest gets its timer from an event of any subject") {
  Sources sources;
  const Recorder<Pair> both{
      combine_latest(sources.numbers.all, sources.names.observable()).debounce(std::chrono::milliseconds{1})};
  sources.numbers.feed({1});
  sources.names.publish("a");
  REQUIRE(sources.numbers.loop.run_until_idle());
  CHECK(both.events == Pairs{{1, "a"}});
}

TEST_CASE("After its subscription or scope has ended, combine_latest calls no operator of any source") {
  const bool uses_scope = GENERATE(false, true);
  Sources sources;
  const auto calls = std::make_shared<int>(0);
  auto scope = std::make_unique<Scope>();
  Subscription subscription = combine_latest(sources.numbers.all, sources.names.observable().map([calls](const auto&) {
                                return ++*calls;
                              })).subscribe({.scope = *scope}, {});
  sources.name("a");
  sources.names.publish("b");
  if (uses_scope)
    scope.reset();
  else
    subscription.unsubscribe();
  sources.numbers.feed({});
  CHECK(*calls == 1);
  CHECK(calls.use_count() == 1);
}

}  // namespace norikv::combine_latest_test
