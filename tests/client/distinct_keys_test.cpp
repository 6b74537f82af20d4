#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include <norikv/cluster.hpp>

#include "client/number_source.hpp"

// The keys of `distinct_until_changed` that refer to their events.
namespace norikv::client_distinct_keys_test {

using namespace test;

namespace {

using Owned = std::vector<std::unique_ptr<int>>;

/// It claims to be copyable, as `Owned` does.
struct Owner {
  std::string name;
  std::optional<std::string> note;
  Owned owned;
  bool operator==(const Owner&) const = default;
};

/// It claims the same, and hides its parts.
class PrivateOwner {
 public:
  bool operator==(const PrivateOwner&) const = default;

 private:
  Owned owned_;
};

/// It can be copied, but its parts can't be inspected.
class Name {
 public:
  Name() = default;
  explicit Name(std::string text) : text_(std::move(text)) {}
  bool operator==(const Name&) const = default;

 private:
  std::string text_;
};

/// Its constructor takes any argument, as that of `boost::any` does.
struct Anything {
  Anything() = default;
  template <class Value>
  Anything(const Value&) {}  // NOLINT(google-explicit-constructor)
  bool operator==(const Anything& other) const { return text == other.text; }
  std::string text;
};

/// Each element of the array counts as a field.
template <class Last>
struct ManyFields {
  char first[32]{};  // NOLINT(modernize-avoid-c-arrays)
  Last last;
  bool operator==(const ManyFields& other) const { return last == other.last; }
};

struct Event {
  std::string name;
  std::string_view view;  // of `name`
  int number = 0;
  MemberView member;
  std::optional<MemberView> former;
  std::map<int, Owner> owners;
  std::variant<int, Owned> choice;
  ManyFields<Name> many;
  ManyFields<Anything> many_and_any;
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
    event.many.last = Name{event.name};
    event.many_and_any.last.text = event.name;
    return event;
  };
  int count = 0;
  // Some keys have references that are not copied. tests/build/headers.py checks which ones cause the warning.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  const Subscription subscription =
      source.all.map(describe).distinct_until_changed(key_of).subscribe([&](const Event&) { ++count; });
#pragma GCC diagnostic pop
  source.feed({1, 1, 2, 2, 1});
  return count;
}

struct Base {
  Base() = default;
  Base(const Base&) = default;
  virtual ~Base() = default;
  [[nodiscard]] virtual int kind() const { return 0; }
  bool operator==(const Base& other) const { return kind() == other.kind(); }
};
struct Derived final : Base {
  [[nodiscard]] int kind() const override { return 1; }
};

}  // namespace

TEST_CASE("distinct_until_changed keeps what the views and references of a key refer to") {
  CHECK(passed([](const Event& event) { return event.view; }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.number); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.name, event.number); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.view); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.member); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.former); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.many); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.many_and_any); }) == 3);
  CHECK(passed([](const Event& event) { return std::tuple{0, event.view}; }) == 3);
  CHECK(passed([](const Event& event) { return std::optional{event.view}; }) == 3);
  CHECK(passed([](const Event& event) { return std::pair<const std::string&, int>{event.name, 0}; }) == 3);
  CHECK(passed([](const Event& event) { return std::pair{0, std::tuple{std::tie(event.name), 0}}; }) == 3);
}

TEST_CASE("The key of distinct_until_changed can refer to something that can't be copied") {
  const Derived derived;
  const Base& base = derived;
  std::unique_ptr<int> unique;
  const PrivateOwner owner;
  const ManyFields<Owned> many{};
  CHECK(passed([&](const Event& event) { return std::tie(base, unique, owner, many, event.number); }) == 3);
  CHECK(passed([](const Event& event) { return std::tie(event.owners, event.choice, event.name); }) == 3);
}

}  // namespace norikv::client_distinct_keys_test
