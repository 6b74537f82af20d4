#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include <norikv/cluster.hpp>

#include "client/number_source.hpp"

// The keys of `distinct_until_changed` that refer to their events.
namespace norikv::client_distinct_keys_test {

using namespace test;

namespace {

/// A class with private parts, whose copy can throw.
class Name {
 public:
  Name() = default;
  explicit Name(std::string text) : text_(std::move(text)) {}
  bool operator==(const Name&) const = default;

 private:
  std::string text_;
};

struct Event {
  std::string name;
  std::string_view view;  // of `name`
  int number = 0;
  MemberView member;
  std::optional<MemberView> former;
  Name hidden;
};

/// How many of the events 1, 1, 2, 2, 1 pass. They all use one object, so a key that still refers to it never changes.
template <class KeyFunction>
int passed(KeyFunction key_of) {
  NumberSource source;
  Event event;
  const auto describe = [&event](int number) -> const Event& {
    event.name.assign(40, static_cast<char>('a' + number));
    event.view = event.name;
    event.number = number;
    event.member.id = event.name;
    event.former = event.member;
    event.hidden = Name{event.name};
    return event;
  };
  int count = 0;
  const Subscription subscription =
      source.all.map(describe).distinct_until_changed(key_of).subscribe([&](const Event&) { ++count; });
  source.feed({1, 1, 2, 2, 1});
  return count;
}

}  // namespace

TEST_CASE("distinct_until_changed keeps what the views and references of a key refer to") {
  CHECK(passed([](const Event& event) { return event.view; }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.number); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.name, event.number); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.view); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.member); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.former); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.hidden); }) == 3);
  CHECK(passed([](const Event& event) { return std::tuple{0, event.view}; }) == 3);
  CHECK(passed([](const Event& event) { return std::optional{event.view}; }) == 3);
  CHECK(passed([](const Event& event) { return std::pair<const std::string&, int>{event.name, 0}; }) == 3);
  CHECK(passed([](const Event& event) { return std::pair{0, std::tuple{std::tie(event.name), 0}}; }) == 3);
}

}  // namespace norikv::client_distinct_keys_test
