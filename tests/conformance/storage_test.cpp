#include "conformance/endpoint.hpp"

namespace norikv::storage_test {

// Keys and values: conformance points 8 to 13.
using namespace norikv::test;

namespace {

std::string every_byte() {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte) bytes.push_back(static_cast<char>(byte));
  return bytes;
}

/// A value without a repeating pattern.
std::string numbers(std::size_t kibibytes) {
  std::string value;
  for (std::size_t i = 0; value.size() < kibibytes * 1024; ++i) value += std::to_string(i) + '\0';
  return value;
}

/// Puts, and reads back.
void check_round_trip(Guest& guest, const std::string& key, const std::string& value) {
  INFO("a key of " << key.size() << " bytes, a value of " << value.size());
  REQUIRE(ended(guest.put(key, value)) == "ok");
  const auto found = guest.get(key);
  REQUIRE(ended(found) == "ok");
  REQUIRE(found->has_value());
  const bool same = (*found)->value == value;  // keeps large values out of the failure message
  CHECK(same);
}

void check_refused(const Result<Written>& written, const char* what) {
  REQUIRE_FALSE(written.has_value());
  CHECK(written.error().code == ErrorCode::invalid_argument);
  CHECK_FALSE(written.error().maybe_applied);
  CHECK(written.error().message.find(what) != std::string::npos);
}

}  // namespace

TEST_CASE("(8) A get returns the value that was put, until it is removed") {
  Guest guest{endpoint().options()};
  const std::string key = fresh_key();
  check_round_trip(guest, key, "value");
  REQUIRE(ended(guest.remove(key)) == "ok");
  CHECK(guest.get(key).value() == std::nullopt);
}

TEST_CASE("(8) Keys and values hold any bytes") {
  Guest guest{endpoint().options()};
  check_round_trip(guest, fresh_key(every_byte()), every_byte());
  check_round_trip(guest, fresh_key(std::string("\0\0", 2)), std::string("\0", 1));
}

TEST_CASE("(8) An empty value differs from a missing key") {
  Guest guest{endpoint().options()};
  const std::string key = fresh_key();
  CHECK(guest.get(key).value() == std::nullopt);
  check_round_trip(guest, key, "");
}

TEST_CASE("(8) The empty key is a key") {
  Guest guest{endpoint().options()};
  check_round_trip(guest, "", unique_text());
  REQUIRE(ended(guest.remove("")) == "ok");
  CHECK(guest.get("").value() == std::nullopt);
}

TEST_CASE("(9) A put over a value replaces it, and after a remove it brings the key back") {
  Guest guest{endpoint().options()};
  const std::string key = fresh_key();
  for (const char* value : {"one", "two"}) check_round_trip(guest, key, value);
  REQUIRE(ended(guest.remove(key)) == "ok");
  check_round_trip(guest, key, "three");
}

TEST_CASE("(9) Removing a missing key succeeds, also repeatedly") {
  Guest guest{endpoint().options()};
  const std::string key = fresh_key();
  for (int time = 0; time < 2; ++time) CHECK(ended(guest.remove(key)) == "ok");
  CHECK(guest.get(key).value() == std::nullopt);
}

TEST_CASE("(10) A get of a missing key is a success without an entry") {
  Guest guest{endpoint().options()};
  for (const std::uint32_t shard : endpoint().shards()) {
    const auto found = guest.get(endpoint().key("missing", shard));
    REQUIRE(ended(found) == "ok");
    CHECK_FALSE(found->has_value());
  }
}

TEST_CASE("(11) A key of 1024 bytes is accepted, and one of 1025 refused before it is sent") {
  Guest guest{endpoint().options()};
  std::string key;
  do key = fresh_key(), key.resize(1024, 'k');
  while (endpoint().lasting_shard(key) >= endpoint().shards().size());
  check_round_trip(guest, key, "value");
  const auto attempts = guest->stats().attempts;
  check_refused(guest.put(key + "k", "value"), "1025");
  CHECK_FALSE(guest.get(key + "k").has_value());
  CHECK_FALSE(guest.remove(key + "k").has_value());
  CHECK(guest->stats().attempts == attempts);
}

TEST_CASE("(11) A value of 1 MiB is accepted") {
  if (!endpoint().disposable()) return skip(not_disposable);
  Guest guest{endpoint().options()};
  check_round_trip(guest, endpoint().key_of_large_value(), std::string(max_value_size, 'v'));
}

TEST_CASE("(11) A value of more than 1 MiB is refused before it is sent") {
  Guest guest{endpoint().options()};
  const std::string key = fresh_key();
  check_round_trip(guest, key, "value");
  const auto attempts = guest->stats().attempts;
  check_refused(guest.put(key, std::string(max_value_size + 1, 'v')), "1048577");
  CHECK(guest->stats().attempts == attempts);
  CHECK(value_of(guest.get(key)) == "value");
}

TEST_CASE("(11) An entry over the limit is refused before it is sent") {
  ClientOptions options = endpoint().options();
  options.limits = {};
  Guest guest{options};
  check_refused(guest.put(fresh_key(), std::string(LimitOptions{}.entry_bytes, 'v')), "limits.entry_bytes");
  CHECK(guest->stats().attempts == 0);
}

TEST_CASE("(12) Values from 10 to 100 KiB come back whole") {
  Guest guest{endpoint().options()};
  for (const std::size_t kibibytes : {10u, 64u, 100u}) check_round_trip(guest, fresh_key(), numbers(kibibytes));
}

TEST_CASE("(12) A value of 512 KiB comes back whole") {
  if (!endpoint().disposable()) return skip(not_disposable);
  Guest guest{endpoint().options()};
  check_round_trip(guest, endpoint().key_of_large_value(), numbers(512));
}

TEST_CASE("(12) Special characters and non-Latin scripts are stored unchanged") {
  Guest guest{endpoint().options()};
  for (const std::string& text :
       {std::string("a b\t\r\n%2F/\\\"'`$(x)"), std::string("{\"json\": [1, 2]}"),
        std::string("\xd0\x9f\xd1\x80\xd0\xb8\xd0\xb2\xd0\xb5\xd1\x82 \xe4\xb8\x96\xe7\x95\x8c"),
        std::string("\xf0\x9f\x8c\x8d\xf0\x9f\x9a\x80"), std::string("\xc0\xaf\xff not UTF-8")}) {
    check_round_trip(guest, fresh_key(text), text);
  }
}

TEST_CASE("(13) Each put gives its key a new, greater version") {
  Guest guest{endpoint().options()};
  const std::string key = fresh_key();
  std::vector<Version> written;
  std::vector<Version> read;
  for (const char* value : {"one", "two", "three"}) {
    const auto put = guest.put(key, value);
    REQUIRE(ended(put) == "ok");
    written.push_back(put->version);
    const auto found = guest.get(key);
    REQUIRE(ended(found) == "ok");
    REQUIRE(found->has_value());
    read.push_back((*found)->version);
  }
  for (const auto& versions : {written, read}) {
    for (std::size_t i = 1; i < versions.size(); ++i) {
      const auto number = [](Version version) { return std::pair{version.term, version.index}; };
      CHECK(number(versions[i]) > number(versions[i - 1]));
    }
  }
}

TEST_CASE("(13) A get returns the version of the preceding put, unless the server has restarted") {
  if (endpoint().may_lack(Feature::common_versions)) return skip("needs NORIKV_TEST_PROFILE=norikv or replicated");
  ClientOptions options = endpoint().options();
  options.writes.confirm = Confirm::never;  // a confirmed put returns the version of its read-back
  Guest guest{options};
  const std::string key = fresh_key();
  const auto put = guest.put(key, "value");
  REQUIRE(ended(put) == "ok");
  const auto found = guest.get(key);
  REQUIRE(ended(found) == "ok");
  REQUIRE(found->has_value());
  CHECK((*found)->version == put->version);
}

}  // namespace norikv::storage_test
