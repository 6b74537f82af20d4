#include "core/confirm/fate.hpp"

#include "support/catch.hpp"

namespace norikv::core_fate_test {

using namespace norikv::core;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint sent{1h};
constexpr TimePoint acknowledged = sent + 150ms;
constexpr TimePoint in_time = acknowledged + 1ms;
constexpr TimePoint late = acknowledged + 76ms;

const std::optional<Entry> missing;
std::optional<Entry> entry(std::string value, std::uint64_t index) {
  return Entry{std::move(value), Version{0, index}};
}

/// A write of "mine" to a key that had "old" in version 3.
WriteFacts put(const std::optional<Entry>& before = entry("old", 3)) {
  WriteFacts write;
  write.answered = true;
  write.before = before_of(before);
  write.sent = sent;
  write.at = acknowledged;
  return write;
}
WriteFacts conditional_put(const std::optional<Entry>& before = entry("old", 3)) {
  WriteFacts write = put(before);
  write.conditional = true;
  return write;
}
WriteFacts remove(const std::optional<Entry>& before = entry("old", 3)) {
  WriteFacts write = put(before);
  write.removes = true;
  return write;
}

Fate fate(const WriteFacts& write, const std::optional<Entry>& found, TimePoint now = in_time) {
  return fate_of(write, found, !write.removes && found && found->value == "mine", now);
}

}  // namespace

TEST_CASE("A write whose bytes are there under a new version was kept, however late that is seen") {
  for (const TimePoint now : {in_time, late}) {
    CHECK(fate(put(), entry("mine", 4), now) == Fate::kept);
    CHECK(fate(put(missing), entry("mine", 1), now) == Fate::kept);
    CHECK(fate(conditional_put(), entry("mine", 4), now) == Fate::kept);
    CHECK(fate(remove(), missing, now) == Fate::kept);
    CHECK(fate(remove(missing), missing, now) == Fate::kept);
  }
}

TEST_CASE("A key that has not changed has lost the write, however late that is seen") {
  for (const TimePoint now : {in_time, late}) {
    CHECK(fate(put(), entry("old", 3), now) == Fate::lost);
    CHECK(fate(put(entry("mine", 3)), entry("mine", 3), now) == Fate::lost);  // the same value as before
    CHECK(fate(conditional_put(), entry("old", 3), now) == Fate::lost);
    CHECK(fate(remove(), entry("old", 3), now) == Fate::lost);
  }
}

TEST_CASE("Somebody else's value has replaced a put, and breaks a condition") {
  CHECK(fate(put(), entry("other", 4)) == Fate::replaced);
  CHECK(fate(put(missing), entry("other", 1)) == Fate::replaced);
  CHECK(fate(remove(), entry("other", 4)) == Fate::replaced);
  CHECK(fate(conditional_put(), entry("other", 4)) == Fate::conflict);
  CHECK(fate(conditional_put(missing), entry("other", 1)) == Fate::conflict);
  CHECK(fate(conditional_put(), missing) == Fate::conflict);
}

TEST_CASE("A key that is missing has lost a put") {
  CHECK(fate(put(), missing) == Fate::lost);
  CHECK(fate(put(missing), missing) == Fate::lost);
  CHECK(fate(conditional_put(missing), missing) == Fate::lost);
}

TEST_CASE("A slow put of a new key counts as lost if its read-back makes up for the time") {
  WriteFacts write = put(missing);
  write.at = sent + 210ms;
  CHECK(fate(write, missing, write.at + 65ms) == Fate::lost);
  CHECK(fate(write, missing, write.at + 66ms) == Fate::unknown);
}

TEST_CASE("A write that others may have built on is not called lost, and no conflict") {
  CHECK(fate(put(), entry("other", 4), late) == Fate::replaced);
  CHECK(fate(put(), missing, late) == Fate::unknown);
  CHECK(fate(put(missing), missing, late) == Fate::unknown);
  CHECK(fate(conditional_put(), entry("other", 4), late) == Fate::unknown);
  CHECK(fate(conditional_put(), missing, late) == Fate::unknown);
  CHECK(fate(conditional_put(missing), missing, late) == Fate::unknown);
  SECTION("because its acknowledgement was late itself, as in a loop that was blocked") {
    WriteFacts write = conditional_put();
    write.at = sent + 201ms;
    CHECK(fate(write, entry("other", 4), write.at + 1ms) == Fate::unknown);
  }
  SECTION("because writes are faster here than its second read") {
    WriteFacts write = conditional_put();
    write.typical_latency = 1ms;
    write.version = {0, 4};
    CHECK(fate(write, entry("other", 4), write.at + 2ms) == Fate::unknown);
    CHECK(fate(write, entry("other", 4), write.at + 1ms) == Fate::conflict);
  }
  SECTION("because the server commits at once, and a later write is there") {
    WriteFacts write = conditional_put();
    write.version = {0, 4};
    write.at = sent + 2ms;
    CHECK(fate(write, entry("other", 5), write.at) == Fate::unknown);
    CHECK(fate(write, entry("other", 4), write.at) == Fate::conflict);
  }
  SECTION("because an attempt before this one may have taken effect long ago") {
    WriteFacts write = conditional_put();
    write.may_be_built_on = true;
    CHECK(fate(write, entry("other", 4)) == Fate::unknown);
  }
}

TEST_CASE("A time to live that may be over explains a missing key") {
  WriteFacts write = put();
  write.ttl = 151ms;
  CHECK(fate(write, missing, in_time) == Fate::kept);
  write.ttl = 152ms;
  CHECK(fate(write, missing, in_time) == Fate::lost);
}

TEST_CASE("A write with a user's idempotency key is not resent, and may have been applied by an earlier operation") {
  WriteFacts write = put();
  write.has_user_key = true;
  CHECK(fate(write, entry("old", 3)) == Fate::unknown);
  CHECK(fate(write, entry("mine", 4)) == Fate::kept);
  write.before = before_of(entry("mine", 3));
  CHECK(fate(write, entry("mine", 3)) == Fate::kept);
}

TEST_CASE("Equal bytes under a key of the user's do not show that a time to live was renewed") {
  WriteFacts write = put(entry("mine", 3));
  write.has_user_key = true;
  write.ttl = 30s;
  write.version = {0, 4};
  CHECK(fate(write, entry("mine", 3)) == Fate::unknown);
  write.version = {0, 3};  // the server has recognised the repetition
  CHECK(fate(write, entry("mine", 3)) == Fate::kept);
  write.version = {0, 1};  // after a restart only the time tells
  CHECK(fate(write, entry("mine", 3)) == Fate::unknown);
  write.at = sent + 1ms;
  CHECK(fate(write, entry("mine", 3), sent + 2ms) == Fate::kept);
}

TEST_CASE("An entry that is older than the first read's has replaced nothing") {
  for (const WriteFacts& write : {put(), conditional_put(), remove()})
    CHECK(fate(write, entry("older", 1)) == Fate::unknown);
}

TEST_CASE("An older entry with the bytes of a put does not confirm it") {
  WriteFacts write = put();
  write.answered = GENERATE(false, true);
  CHECK(fate(write, entry("mine", 1)) == Fate::unknown);
}

TEST_CASE("A write that may have expired is not repeated") {
  WriteFacts write = put();
  write.ttl = 100ms;
  CHECK(fate(write, entry("old", 3)) == Fate::unknown);
  write.answered = false;
  write.before = Before{};
  CHECK(fate(write, missing) == Fate::unknown);
  write.ttl = 1h;
  CHECK(fate(write, missing) == Fate::lost);
}

TEST_CASE("What was there before, under another version after a restart, is not somebody else's value") {
  CHECK(fate(put(), entry("old", 2), late) == Fate::unknown);
}

TEST_CASE("A key that was not read before tells only whether the write is there") {
  WriteFacts write = put();
  write.before.reset();
  CHECK(fate(write, entry("mine", 4)) == Fate::kept);
  CHECK(fate(write, entry("other", 4)) == Fate::unknown);
}

TEST_CASE("A write without an answer is lost only if the key is as it was") {
  const auto unanswered = [](WriteFacts write) {
    write.answered = false;
    write.at = {};
    return write;
  };
  CHECK(fate(unanswered(put()), entry("old", 3)) == Fate::lost);
  CHECK(fate(unanswered(put(missing)), missing) == Fate::lost);
  CHECK(fate(unanswered(remove()), entry("old", 3)) == Fate::lost);
  CHECK(fate(unanswered(conditional_put(missing)), missing) == Fate::lost);

  CHECK(fate(unanswered(put()), entry("mine", 4)) == Fate::kept);
  CHECK(fate(unanswered(remove()), missing) == Fate::kept);
  CHECK(fate(unanswered(put()), entry("other", 4)) == Fate::unknown);  // after it or in its place
  CHECK(fate(unanswered(remove()), entry("other", 4)) == Fate::unknown);
  CHECK(fate(unanswered(put(missing)), entry("expired", 2)) == Fate::unknown);  // a restart brings it back

  CHECK(fate(unanswered(put()), missing) == Fate::unknown);          // removed before or after it
  CHECK(fate(unanswered(put()), entry("old", 2)) == Fate::unknown);  // a restart may count anew
  CHECK(fate(unanswered(conditional_put(missing)), entry("mine", 1)) == Fate::unknown);
  CHECK(fate(unanswered(conditional_put(missing)), entry("other", 1)) == Fate::unknown);
}

TEST_CASE("A long round trip explains a late acknowledgement") {
  WriteFacts write = conditional_put();
  write.at = sent + 220ms;
  CHECK(fate(write, entry("other", 4), write.at + 70ms) == Fate::unknown);
  write.round_trip = 70ms;
  CHECK(fate(write, entry("other", 4), write.at + 70ms) == Fate::conflict);
}

TEST_CASE("Another value under the same version, after a restart, counts as a change") {
  CHECK(fate(put(), entry("mine", 3)) == Fate::kept);
  CHECK(fate(conditional_put(), entry("mine", 3)) == Fate::kept);
  CHECK(fate(put(), entry("other", 3)) == Fate::replaced);
}

}  // namespace norikv::core_fate_test
