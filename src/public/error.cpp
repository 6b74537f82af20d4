#include <norikv/error.hpp>

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "util/text.hpp"

namespace norikv {
namespace {

/// Name, description and default advice of an error code. `Error::advice` refines the advice.
struct CodeFacts {
  std::string_view name;
  const char* meaning;
  Advice advice;
};

CodeFacts facts(ErrorCode code) noexcept {
  using enum Advice;
  switch (code) {
    case ErrorCode::invalid_argument:
      return {"invalid_argument", "the request is not valid", do_not_retry};
    case ErrorCode::closed:
      return {"closed", "the client is closed", do_not_retry};
    case ErrorCode::cancelled:
      return {"cancelled", "the operation was cancelled", do_not_retry};
    case ErrorCode::deadline_exceeded:
      return {"deadline_exceeded", "the operation's time ran out", retry_later};
    case ErrorCode::overloaded:
      return {"overloaded", "a limit of this client was reached", retry_later};
    case ErrorCode::unavailable:
      return {"unavailable", "no node could be reached", retry_later};
    case ErrorCode::not_leader:
      return {"not_leader", "no node said that it leads the shard", retry_later};
    case ErrorCode::precondition_failed:
      return {"precondition_failed", "the key does not have the expected version", retry_now};
    case ErrorCode::protocol:
      return {"protocol", "the server's answer is missing or does not parse", do_not_retry};
    case ErrorCode::not_supported:
      return {"not_supported", "the server does not support this", do_not_retry};
    case ErrorCode::server_error:
      return {"server_error", "the server failed", retry_later};
    case ErrorCode::throttled:
      return {"throttled", "the server is out of some resource", retry_later};
    case ErrorCode::permission_denied:
      return {"permission_denied", "the caller may not do this", do_not_retry};
    case ErrorCode::unauthenticated:
      return {"unauthenticated", "a token is missing or was refused", do_not_retry};
    case ErrorCode::not_found:
      return {"not_found", "what the request names does not exist", do_not_retry};
    case ErrorCode::already_exists:
      return {"already_exists", "what the request creates exists already", do_not_retry};
    case ErrorCode::out_of_range:
      return {"out_of_range", "the server refused the message's size", do_not_retry};
    case ErrorCode::aborted:
      return {"aborted", "the server gave up the request", retry_later};
    case ErrorCode::data_loss:
      return {"data_loss", "the server lost data", do_not_retry};
    case ErrorCode::unknown:
      return {"unknown", "the server answered with an unknown status", retry_later};
  }
  return {"invalid_code", "not an error code of norikv", do_not_retry};
}

class Category final : public std::error_category {
 public:
  const char* name() const noexcept override { return "norikv"; }
  std::string message(int value) const override { return facts(static_cast<ErrorCode>(value)).meaning; }
  /// Codes with a `std::errc` equivalent compare equal to it.
  std::error_condition default_error_condition(int value) const noexcept override {
    switch (static_cast<ErrorCode>(value)) {
      case ErrorCode::invalid_argument:
        return std::errc::invalid_argument;
      case ErrorCode::cancelled:
        return std::errc::operation_canceled;
      case ErrorCode::deadline_exceeded:
        return std::errc::timed_out;
      case ErrorCode::protocol:
        return std::errc::protocol_error;
      case ErrorCode::not_supported:
        return std::errc::not_supported;
      case ErrorCode::permission_denied:
        return std::errc::permission_denied;
      default:
        return {value, *this};
    }
  }
};

/// It is never destroyed, because errors are still compared while the process exits. It is no static of a function,
/// because a forked child can hang in the guard of such a variable.
union LastingCategory {
  constexpr LastingCategory() : category() {}
  ~LastingCategory() {}  // NOLINT(modernize-use-equals-default): the default would be deleted
  Category category;
};
constinit LastingCategory lasting_category;

std::string to_text(Version version) { return detail::Printable{version}.text; }

/// Whether the error is that of an interrupted operation, so that its phase is worth reporting.
bool has_phase(const Error& error) noexcept {
  // The error of a whole bulk call or of a wait has no shard, and its phase is only the member's default.
  if (!error.shard && error.phase == Phase::queued) return false;
  // No leader is known because no node answers, so that phase would point to the wrong cause.
  if (error.cause == ErrorCause::no_answer && error.phase == Phase::awaiting_leader) return false;
  const ErrorCode code = error.code;
  return code == ErrorCode::deadline_exceeded || code == ErrorCode::cancelled || code == ErrorCode::closed;
}

std::string_view while_it(Phase phase) noexcept {
  switch (phase) {
    case Phase::queued:
      return "while it was queued";
    case Phase::awaiting_leader:
      return "while its shard had no known leader";
    case Phase::backing_off:
      return "between two attempts";
    case Phase::sent:
      return "while an attempt was on the wire";
    case Phase::awaiting_token:
      return "while it waited for a token";
  }
  return "at an unknown point";
}

bool same_outcome(const Attempt& one, const Attempt& other) {
  return one.node == other.node && one.outcome == other.outcome && one.detail == other.detail;
}

/// "127.0.0.1:7447 not_leader \"NOT_LEADER\" 15 times in at most 1.2 ms each, ...": consecutive equal attempts are
/// merged. Their times are not added, because attempts can overlap.
std::string describe_attempts(const std::vector<Attempt>& attempts) {
  std::string line;
  for (auto first = attempts.begin(); first != attempts.end();) {
    auto last = first;
    Duration longest{};
    for (; last != attempts.end() && same_outcome(*first, *last); ++last) longest = std::max(longest, last->duration);
    if (!line.empty()) line += ", ";
    line += fmt::format("{} {}", util::one_line(first->node), to_string(first->outcome));
    if (!first->detail.empty()) line += fmt::format(" \"{}\"", util::one_line(first->detail));
    if (const auto times = std::distance(first, last); times > 1)
      line += fmt::format(" {} times in at most {} each", times, util::to_text(longest));
    else
      line += fmt::format(" in {}", util::to_text(longest));
    first = last;
  }
  return line;
}

}  // namespace

std::string_view to_string(ErrorCode code) noexcept { return facts(code).name; }

const std::error_category& error_category() noexcept { return lasting_category.category; }

std::string_view to_string(Phase phase) noexcept {
  switch (phase) {
    case Phase::queued:
      return "queued";
    case Phase::awaiting_leader:
      return "awaiting_leader";
    case Phase::backing_off:
      return "backing_off";
    case Phase::sent:
      return "sent";
    case Phase::awaiting_token:
      return "awaiting_token";
  }
  return "unknown";
}

std::string_view to_string(Advice advice) noexcept {
  switch (advice) {
    case Advice::do_not_retry:
      return "do_not_retry";
    case Advice::retry_now:
      return "retry_now";
    case Advice::retry_later:
      return "retry_later";
  }
  return "unknown";
}

std::string_view to_string(ErrorCause cause) noexcept {
  switch (cause) {
    case ErrorCause::none:
      return "none";
    case ErrorCause::connection_refused:
      return "connection_refused";
    case ErrorCause::no_connection:
      return "no_connection";
    case ErrorCause::proxy_answer:
      return "proxy_answer";
    case ErrorCause::no_leader:
      return "no_leader";
    case ErrorCause::leader_lost:
      return "leader_lost";
    case ErrorCause::shard_opening:
      return "shard_opening";
    case ErrorCause::wrong_shard_count:
      return "wrong_shard_count";
    case ErrorCause::writes_dropped:
      return "writes_dropped";
    case ErrorCause::write_unconfirmed:
      return "write_unconfirmed";
    case ErrorCause::busy_key:
      return "busy_key";
    case ErrorCause::busy_shard:
      return "busy_shard";
    case ErrorCause::loop_blocked:
      return "loop_blocked";
    case ErrorCause::shard_count_unknown:
      return "shard_count_unknown";
    case ErrorCause::slow_loop:
      return "slow_loop";
    case ErrorCause::concurrent_write:
      return "concurrent_write";
    case ErrorCause::read_denied:
      return "read_denied";
    case ErrorCause::rival_leaders:
      return "rival_leaders";
    case ErrorCause::no_answer:
      return "no_answer";
  }
  return "unknown";
}

Advice Error::advice() const noexcept {
  if (permanent) return Advice::do_not_retry;
  const Advice advice = facts(code).advice;
  // `retry_now` promises that nothing was applied: the other version may be the work of our own earlier attempt.
  return advice == Advice::retry_now && maybe_applied ? Advice::retry_later : advice;
}

std::string Error::describe() const {
  const std::string text = message.empty() ? facts(code).meaning : util::one_line(message, 1024);
  // A missing server is the first error that most users see, and the code tells them less than the message does.
  std::string line = cause == ErrorCause::connection_refused ? fmt::format("{} ({})", text, to_string(code))
                                                             : fmt::format("{}: {}", to_string(code), text);
  if (mismatch) {
    line += mismatch->expected ? fmt::format("; expected version {}, ", to_text(*mismatch->expected)) : "; ";
    line += mismatch->actual ? "found " + to_text(*mismatch->actual) : "the key does not exist";
  }
  if (has_phase(*this)) line += fmt::format("; {}", while_it(phase));
  if (!node.empty()) line += fmt::format("; node {}", util::one_line(node));
  if (shard) line += fmt::format("; shard {}", *shard);
  if (maybe_applied) line += "; the write may have been applied";
  if (attempts_made > 0) {
    line += fmt::format("; {} attempt{}", attempts_made, attempts_made == 1 ? "" : "s");
    if (attempts.size() < attempts_made) line += fmt::format(" ({} of them listed)", attempts.size());
    if (!attempts.empty()) line += ": " + describe_attempts(attempts);
  }
  return line;
}

}  // namespace norikv
