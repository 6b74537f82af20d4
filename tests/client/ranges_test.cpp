#include <cstddef>
#include <iterator>
#include <optional>
#include <ranges>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>
#include <version>
#ifdef __cpp_lib_generator
#include <generator>
#endif

#include <norikv/blocking.hpp>

#include "client/guest.hpp"

// The ranges that bulk calls take.
namespace norikv::ranges_test {
namespace {

using namespace test;
using Texts = std::vector<std::string>;

Texts texts_of(const Keys& keys) { return {keys.begin(), keys.end()}; }

/// On the heap, so that a dangling view would be noticed.
std::string long_key(int number) { return std::string(40, 'k') + std::to_string(number); }

}  // namespace

TEST_CASE("The keys of a get_many can come from a stream, from temporaries, or from a view that is not constant") {
  const Texts expected{long_key(0), long_key(1), long_key(2)};
  std::istringstream words{long_key(0) + " " + long_key(1) + " " + long_key(2)};
  using Word = std::istream_iterator<std::string>;
  CHECK(texts_of(std::ranges::subrange{Word{words}, Word{}}) == expected);
  CHECK(texts_of(std::views::iota(0, 3) | std::views::transform(long_key)) == expected);
  const auto is_late = [](const std::string& key) { return !key.ends_with('0'); };
  CHECK(texts_of(expected | std::views::filter(is_late)) == Texts{long_key(1), long_key(2)});
}

TEST_CASE("The keys of a get_many can come from one buffer, which each of them overwrites") {
  const Texts expected{long_key(0), long_key(1), long_key(2)};
  std::string buffer;
  const auto as_reference = [&](int number) -> const std::string& { return buffer.assign(expected.at(number)); };
  const auto as_view = [&](int number) { return std::string_view{as_reference(number)}; };
  CHECK(texts_of(std::views::iota(0, 3) | std::views::transform(as_reference)) == expected);
  CHECK(texts_of(std::views::iota(0, 3) | std::views::transform(as_view)) == expected);
}

TEST_CASE("A braced list takes each form of a text") {
  const std::string text = "text";
  CHECK(texts_of({"literal", text, std::string_view{text}, text + "s", {text.data(), 2}, {}}) ==
        Texts{"literal", "text", "text", "texts", "te", ""});
  const Cluster cluster = start();
  Guest guest{cluster};
  std::optional<BulkResult> result;
  guest->put_many({{"a", text}, {"b", {text.begin() + 2, text.end()}}, {"c", {}}, KeyValue{"d", "4"}},
                  [&](BulkResult stored) { result = std::move(stored); });
  REQUIRE(guest.loop().run_until([&] { return result.has_value(); }));
  Texts stored;
  for (const char* key : {"a", "b", "c", "d"}) stored.push_back(cluster.stored(key).value_or("missing"));
  CHECK(stored == Texts{"text", "xt", "", "4"});
}

TEST_CASE("A bulk write copies a view during the call") {
  const Cluster cluster = start();
  Guest guest{cluster};
  int made = 0;
  const auto entry = [&](int number) { return KeyValue{long_key(number), std::to_string(++made)}; };
  const auto is_even = [](int number) { return number % 2 == 0; };
  std::optional<BulkResult> result;
  guest->put_many(std::views::iota(0, 6) | std::views::filter(is_even) | std::views::transform(entry),
                  [&](BulkResult stored) { result = std::move(stored); });
  CHECK(made == 3);
  REQUIRE(guest.loop().run_until([&] { return result.has_value(); }));
  CHECK(result->succeeded == 3);
  CHECK(value_of(guest.get(long_key(4))) == "3");
}

TEST_CASE("A bulk write copies a single-pass view of the caller's data") {
  int made = 0;
  const auto keys_of = [&](int) { return Texts{long_key(++made)}; };
  const KeySource source{std::views::iota(0, 3) | std::views::transform(keys_of) | std::views::join};
  CHECK(made == 3);
}

TEST_CASE("A bulk write copies a single-pass view of a temporary container") {
  int made = 0;
  const auto keys_of = std::views::transform([&](int) { return Texts{long_key(++made)}; });
  const KeySource joined{std::vector{1, 2, 3} | keys_of | std::views::join};
  CHECK(made == 3);
  const KeySource nested{std::vector{1, 2, 3} | keys_of | std::views::join | std::views::drop(1)};
  CHECK(made == 6);
#ifdef __cpp_lib_ranges_zip
  const auto first = [](const std::string& key, int) { return key; };
  const KeySource zipped{
      std::views::zip_transform(first, std::vector{1, 2, 3} | keys_of | std::views::join, std::views::iota(0))};
  CHECK(made == 9);
#endif
}

#ifdef __cpp_lib_generator
TEST_CASE("A bulk write reads a view of a generator later") {
  int made = 0;
  const auto generate = [&]() -> std::generator<Texts> {
    while (made < 3) co_yield Texts{long_key(++made)};
  };
  const KeySource joined{generate() | std::views::join | std::views::drop(1)};
  const auto first = [](const auto& pair) { return std::get<0>(pair).front(); };
  const KeySource zipped{std::views::zip(generate(), std::views::iota(0) | std::views::drop(1)) |
                         std::views::transform(first)};
  CHECK(made == 0);
}

TEST_CASE("A bulk write copies a view that combines a container with a generator") {
  int made = 0;
  const auto generate = [&]() -> std::generator<std::string> {
    for (;;) co_yield long_key(++made);
  };
  const Texts keys{"a", "b"};
  const EntrySource zipped{std::views::zip(keys, generate())};
  CHECK(made >= 2);
  made = 0;
  const EntrySource nested{std::views::zip(generate(), keys | std::views::drop(1))};
  CHECK(made >= 1);
}

TEST_CASE("A bulk write reads a generator that is moved in as it proceeds, and any other during the call") {
  const Cluster cluster = start();
  Guest guest{cluster};
  constexpr std::size_t count = 20'000;
  std::size_t made = 0;
  const auto generate = [&]() -> std::generator<KeyValue> {
    while (made < count) co_yield KeyValue{"key", std::to_string(++made)};
  };
  const bool is_moved = GENERATE(false, true);
  std::generator<KeyValue> entries = generate();
  std::optional<BulkResult> result;
  guest->put_many(is_moved ? EntrySource{std::move(entries)} : EntrySource{entries},
                  [&](BulkResult stored) { result = std::move(stored); });
  CHECK((made < count) == is_moved);
  REQUIRE(guest.loop().run_until([&] { return result.has_value(); }));
  CHECK(result->succeeded == count);
  CHECK(value_of(guest.get("key")) == std::to_string(count));
}
#endif

}  // namespace norikv::ranges_test
