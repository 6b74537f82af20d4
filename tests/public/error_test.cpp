#include <norikv/error.hpp>
#include <norikv/format.hpp>
#include <norikv/norikv.hpp>

#include <iomanip>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <variant>
#include <vector>

#include "support/catch.hpp"

// What programs have defined for themselves before the library could print.
namespace own_printing {

std::ostream& operator<<(std::ostream& stream, const norikv::Error&) { return stream << "own error"; }

template <class Enumeration>
requires std::is_enum_v<Enumeration> std::ostream& operator<<(std::ostream& stream, Enumeration value) {
  return stream << "own " << static_cast<int>(value);
}

std::ostream& operator<<(std::ostream& stream, const std::variant<norikv::MemberEvent, norikv::LoadEvent>&) {
  return stream << "own event";
}

std::string event_line() {
  std::ostringstream stream;
  stream << norikv::LoadEvent{};
  return stream.str();
}

std::string line() {
  std::ostringstream stream;
  stream << norikv::Error{} << ", " << norikv::ErrorCode::closed << ", " << norikv::Version{1, 2};
  return stream.str();
}

}  // namespace own_printing

template <>
struct fmt::formatter<norikv::Removed> : fmt::formatter<int> {
  auto format(const norikv::Removed&, fmt::format_context& context) const {
    return fmt::formatter<int>::format(7, context);
  }
};

namespace norikv::error_test {

using namespace std::chrono_literals;

namespace {

constexpr int last_code = static_cast<int>(ErrorCode::unknown);

Error make(ErrorCode code, std::string message = {}) {
  Error error;
  error.code = code;
  error.message = std::move(message);
  return error;
}

template <class T>
std::string streamed(const T& value) {
  std::ostringstream stream;
  stream << value;
  return stream.str();
}

}  // namespace

TEST_CASE("Error codes keep their numbers and names") {
  const std::vector<std::string> names = {"invalid_argument",  "closed",          "cancelled",    "deadline_exceeded",
                                          "overloaded",        "unavailable",     "not_leader",   "precondition_failed",
                                          "protocol",          "not_supported",   "server_error", "throttled",
                                          "permission_denied", "unauthenticated", "not_found",    "already_exists",
                                          "out_of_range",      "aborted",         "data_loss",    "unknown"};
  REQUIRE(names.size() == last_code);
  for (int code = 1; code <= last_code; ++code) {
    CHECK(to_string(static_cast<ErrorCode>(code)) == names[static_cast<std::size_t>(code - 1)]);
  }
}

TEST_CASE("Every error code has a meaning of its own") {
  std::set<std::string> meanings;
  for (int code = 1; code <= last_code; ++code) meanings.insert(error_category().message(code));
  CHECK(meanings.size() == last_code);
}

TEST_CASE("A number that is no error code is named so and never crashes") {
  for (const int code : {0, -1, last_code + 1, 1'000'000}) {
    CHECK(to_string(static_cast<ErrorCode>(code)) == "invalid_code");
    CHECK(error_category().message(code) == "not an error code of norikv");
    CHECK(make(static_cast<ErrorCode>(code)).advice() == Advice::do_not_retry);
  }
}

TEST_CASE("An error code is a std::error_code of the category norikv") {
  const std::error_code code = ErrorCode::not_leader;
  CHECK(std::string(code.category().name()) == "norikv");
  CHECK(code.value() == 7);
  CHECK(code == ErrorCode::not_leader);
  CHECK(code != ErrorCode::closed);
  CHECK(code.message() == "no node said that it leads the shard");
}

TEST_CASE("An error code equals the standard condition of the same meaning") {
  CHECK(make_error_code(ErrorCode::deadline_exceeded) == std::errc::timed_out);
  CHECK(make_error_code(ErrorCode::cancelled) == std::errc::operation_canceled);
  CHECK(make_error_code(ErrorCode::invalid_argument) == std::errc::invalid_argument);
  CHECK(make_error_code(ErrorCode::permission_denied) == std::errc::permission_denied);
  CHECK(make_error_code(ErrorCode::not_supported) == std::errc::not_supported);
  CHECK(make_error_code(ErrorCode::protocol) == std::errc::protocol_error);
  CHECK(make_error_code(ErrorCode::unavailable) != std::errc::timed_out);
}

TEST_CASE("Only what can succeed later is advised to be tried later") {
  const std::set<ErrorCode> later = {ErrorCode::deadline_exceeded, ErrorCode::overloaded, ErrorCode::unavailable,
                                     ErrorCode::not_leader,        ErrorCode::throttled,  ErrorCode::server_error,
                                     ErrorCode::aborted,           ErrorCode::unknown};
  for (int number = 1; number <= last_code; ++number) {
    const auto code = static_cast<ErrorCode>(number);
    if (code == ErrorCode::precondition_failed) continue;
    INFO(to_string(code));
    CHECK(make(code).advice() == (later.count(code) != 0 ? Advice::retry_later : Advice::do_not_retry));
  }
}

TEST_CASE("A failed precondition may be tried again at once, unless the write may have been applied") {
  Error error = make(ErrorCode::precondition_failed);
  CHECK(error.advice() == Advice::retry_now);
  error.maybe_applied = true;
  CHECK(error.advice() == Advice::retry_later);
}

TEST_CASE("A plain error is described by its code and message") {
  CHECK(make(ErrorCode::overloaded, "4096 operations are in flight, the limit").describe() ==
        "overloaded: 4096 operations are in flight, the limit");
}

TEST_CASE("An error without a message is described by its code's meaning") {
  CHECK(make(ErrorCode::throttled).describe() == "throttled: the server is out of some resource");
}

TEST_CASE("A failed write is described with place, outcome and attempts") {
  Error error = make(ErrorCode::deadline_exceeded, "no answer within 5 s");
  error.node = "127.0.0.1:7448";
  error.shard = 3;
  error.maybe_applied = true;
  error.phase = Phase::sent;
  error.attempts = {{"127.0.0.1:7447", ErrorCode::not_leader, "NOT_LEADER", 1200us},
                    {"127.0.0.1:7448", ErrorCode::deadline_exceeded, "", 4990ms}};
  error.attempts_made = 2;
  CHECK(error.describe() ==
        "deadline_exceeded: no answer within 5 s; while an attempt was on the wire; node 127.0.0.1:7448; shard 3; "
        "the write may have been applied; 2 attempts: 127.0.0.1:7447 not_leader \"NOT_LEADER\" in 1.2 ms, "
        "127.0.0.1:7448 deadline_exceeded in 4.99 s");
}

TEST_CASE("Equal attempts in a row are described once, with their longest time, because they can overlap") {
  Error error = make(ErrorCode::not_leader, "no node leads the shard");
  for (int attempt = 0; attempt < 16; ++attempt) {
    error.attempts.push_back({"n:1", ErrorCode::not_leader, "NOT_LEADER", attempt == 3 ? 4ms : 1ms});
  }
  error.attempts_made = 40;
  CHECK(error.describe() ==
        "not_leader: no node leads the shard; 40 attempts (16 of them listed): n:1 not_leader \"NOT_LEADER\" 16 times "
        "in at most 4 ms each");
}

TEST_CASE("A version mismatch is described with both versions") {
  Error error = make(ErrorCode::precondition_failed, "the key has another version");
  error.mismatch = VersionMismatch{Version{7, 9}, Version{0, 3}};
  CHECK(error.describe() == "precondition_failed: the key has another version; expected version 7:9, found 0:3");
  error.mismatch = VersionMismatch{Version{7, 9}, std::nullopt};
  CHECK(error.describe() ==
        "precondition_failed: the key has another version; expected version 7:9, the key does not exist");
}

TEST_CASE("Where an operation stood when its time ran out is described") {
  Error error = make(ErrorCode::deadline_exceeded, "out of time");
  error.phase = Phase::queued;
  error.shard = 3;
  CHECK(error.describe() == "deadline_exceeded: out of time; while it was queued; shard 3");
  error.shard.reset();
  error.phase = Phase::awaiting_leader;
  CHECK(error.describe() == "deadline_exceeded: out of time; while its shard had no known leader");
  error.phase = Phase::backing_off;
  CHECK(error.describe() == "deadline_exceeded: out of time; between two attempts");
}

TEST_CASE("An error that belongs to no single operation is described without a phase") {
  CHECK(make(ErrorCode::closed, "the client was closed").describe() == "closed: the client was closed");
}

TEST_CASE("The description of a refused connection begins with the message") {
  Error error = make(ErrorCode::unavailable, "nothing listens at a:1");
  error.cause = ErrorCause::connection_refused;
  error.shard = 3;
  CHECK(error.describe() == "nothing listens at a:1 (unavailable); shard 3");
}

TEST_CASE("Causes keep their numbers and names") {
  int number = 0;
  for (const char* name : {"none",           "connection_refused",  "no_connection", "proxy_answer",
                           "no_leader",      "leader_lost",         "shard_opening", "wrong_shard_count",
                           "writes_dropped", "write_unconfirmed",   "busy_key",      "busy_shard",
                           "loop_blocked",   "shard_count_unknown", "slow_loop",     "concurrent_write",
                           "read_denied",    "rival_leaders",       "no_answer",     "unknown"})
    CHECK(to_string(static_cast<ErrorCause>(number++)) == name);
}

TEST_CASE("A description is one line whatever the server said") {
  Error error = make(ErrorCode::server_error, "first\nsecond\r\n");
  error.node = "no\nde";
  error.attempts = {{"a\nb", ErrorCode::server_error, "x\ny", 1ms}};
  error.attempts_made = 1;
  const std::string line = error.describe();
  CHECK(line.find_first_of("\r\n") == std::string::npos);
  CHECK(line == "server_error: first second  ; node no de; 1 attempt: a b server_error \"x y\" in 1 ms");
}

TEST_CASE("Phases and advices have names") {
  CHECK(to_string(Phase::queued) == "queued");
  CHECK(to_string(Phase::awaiting_leader) == "awaiting_leader");
  CHECK(to_string(Phase::backing_off) == "backing_off");
  CHECK(to_string(Phase::sent) == "sent");
  CHECK(to_string(Advice::do_not_retry) == "do_not_retry");
  CHECK(to_string(Advice::retry_now) == "retry_now");
  CHECK(to_string(Advice::retry_later) == "retry_later");
}

TEST_CASE("Errors, results, values and enumerators print to a stream") {
  const Error error = make(ErrorCode::closed, "gone");
  CHECK(streamed(error) == "closed: gone");
  CHECK(streamed(ErrorCode::deadline_exceeded) == "deadline_exceeded");
  CHECK(streamed(Version{3, 14}) == "3:14");
  CHECK(streamed(Entry{std::string("a\"\n\0", 4), {0, 5}}) == R"("a\"\x0a\x00" at version 0:5)");
  CHECK(streamed(Result<Written>{Written{{0, 5}}}) == "written at version 0:5");
  CHECK(streamed(Result<Written>{tl::make_unexpected(error)}) == "closed: gone");
  CHECK(streamed(Result<std::optional<Entry>>{}) == "none");
  CHECK(streamed(Result<void>{}) == "ok");
  CHECK(streamed(Updated{Version{0, 2}, true, 3}) == "stored at version 0:2 in round 3");
  CHECK(streamed(VersionMismatch{Version{0, 1}, {}}) == "expected 0:1, found none");
  CHECK(streamed(KeyEvent{KeyChange::removed, "k"}) == "\"k\" removed: none");
  CHECK(streamed(ShardInfo{3, {{"a", true}, {"b", false}}}) == "shard 3: [a (leader), b]");
  CHECK(streamed(Stats{}) == "0 succeeded, 0 failed, 0 pending; reads: none; writes: none");
  CHECK(streamed(ClusterView{.nodes = {}, .shards = {}, .total_shards = 4}) == "4 shards on []");
  BulkResult load;
  load.succeeded = 2;
  CHECK(streamed(load) == "2 succeeded, 0 failed");
  load.failed.push_back({2, "k", error});
  CHECK(streamed(load) == "2 succeeded, 1 failed, 0 not tried; first failure: closed: gone");
  CHECK((std::ostringstream{} << std::setw(5) << Version{1, 2}).str() == "  1:2");
}

TEST_CASE("Printed values and errors have no control characters beyond ASCII") {
  CHECK(streamed(Entry{"\xc2\x9b \x9b", {0, 5}}) == R"("\xc2\x9b \x9b" at version 0:5)");
  CHECK(streamed(make(ErrorCode::closed, "\xc2\x85")) == R"(closed: \xc2\x85)");
}

TEST_CASE("Formatters print the same as streams, with the specifications of a string") {
  const Error error = make(ErrorCode::closed, "gone");
  CHECK(fmt::format("{} {:>6} {}", error, Phase::sent, Result<void>{}) == "closed: gone   sent ok");
  CHECK(std::format("{} {:>6} {}", error, Phase::sent, Result<void>{}) == "closed: gone   sent ok");
}

TEST_CASE("Formatters print optional entries and versions") {
  const std::optional<Entry> entry{{"value", {1, 2}}};
  const std::string expected = streamed(entry) + " none";
  CHECK(fmt::format("{} {}", entry, std::optional<Version>{}) == expected);
  CHECK(std::format("{} {}", entry, std::optional<Version>{}) == expected);
}

TEST_CASE("Entries are equal if their values and versions are") {
  const Entry entry{"value", {1, 2}};
  CHECK(entry == Entry{"value", {1, 2}});
  CHECK(entry != Entry{"other", {1, 2}});
  CHECK(entry != Entry{"value", {1, 3}});
}

TEST_CASE("A result keeps its value or its error on the way to std::expected and back") {
  const Error error = make(ErrorCode::closed, "gone");
  CHECK(to_std(Result<bool>{false}) == false);
  CHECK(from_std(to_std(Result<bool>{false})) == false);
  CHECK(from_std(to_std(Result<bool>{tl::make_unexpected(error)})).error().message == "gone");
  CHECK(from_std(to_std(Result<void>{})).has_value());
  CHECK(from_std(to_std(Result<void>{tl::make_unexpected(error)})).error().message == "gone");
  CHECK(*from_std(to_std(Result<std::unique_ptr<int>>{std::make_unique<int>(7)})).value() == 7);
}

TEST_CASE("Printed options show the settings, and no secret, even one in the wrong field") {
  ClientOptions options{.nodes = {"a:1", "user:SECRET@b:1", "user:SECRET"}, .total_shards = 4, .key_prefix = "\n"};
  options.tls = TlsOptions{.ca = {.file = "SECRET"}, .key = {.text = "SECRET"}, .server_name = "Bearer SECRET"};
  options.tokens = {.source = [](TokenReason, const TokenReply&) {}, .metadata_key = "SECRET", .prefix = "SECRET"};
  const std::string text = streamed(options);
  CHECK(text.starts_with(R"(nodes=[a:1, (hidden), (hidden)], total_shards=4, pin_shards=false, key_prefix="\x0a")"));
  CHECK(text.find("tls={ca=file, certificate=none, key=text,") != std::string::npos);
  CHECK(text.find("confirm=always") != std::string::npos);
  CHECK(text.find("SECRET") == std::string::npos);
  CHECK(fmt::format("{}", options) == text);
}

TEST_CASE("A program's own operators and formatters take precedence") {
  CHECK(own_printing::line() == "own error, own 2, 1:2");
  CHECK(own_printing::event_line() == "own event");
  CHECK(fmt::format("{}", Removed{}) == "7");
}

TEST_CASE("A function can return an earlier error as a BulkResult") {
  Error error;
  error.code = ErrorCode::unavailable;
  const BulkResult result{.stopped = error};
  CHECK_FALSE(result);
  CHECK(result.error().code == ErrorCode::unavailable);
}

}  // namespace norikv::error_test
