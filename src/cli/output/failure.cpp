#include "cli/output/failure.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/arguments/parse.hpp"
#include "cli/output/json.hpp"

namespace norikv::cli {
namespace {

ExitCode exit_code_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::precondition_failed:
    case ErrorCode::not_found:
      return ExitCode::refused;
    case ErrorCode::invalid_argument:
      return ExitCode::usage;
    case ErrorCode::unavailable:
    case ErrorCode::not_leader:
    case ErrorCode::deadline_exceeded:
      return ExitCode::unreachable;
    default:
      return ExitCode::other;
  }
}

bool all_attempts(const Error& error, ErrorCode outcome) {
  return !error.attempts.empty() &&
         std::all_of(error.attempts.begin(), error.attempts.end(),
                     [outcome](const Attempt& attempt) { return attempt.outcome == outcome; });
}

bool failed_to_connect(const Attempt& attempt) { return attempt.outcome == ErrorCode::unavailable; }

/// Whether all completed attempts failed to connect. Attempts that were still in flight at the deadline are ignored.
bool never_connected(const Error& error) {
  return !error.maybe_applied && std::any_of(error.attempts.begin(), error.attempts.end(), failed_to_connect) &&
         std::all_of(error.attempts.begin(), error.attempts.end(), [](const Attempt& attempt) {
           return failed_to_connect(attempt) || attempt.outcome == ErrorCode::deadline_exceeded;
         });
}

bool was_refused(const Attempt& attempt) { return attempt.cause == ErrorCause::connection_refused; }
bool is_from_proxy(const Attempt& attempt) { return attempt.cause == ErrorCause::proxy_answer; }

std::string opening_message(const Error& error, const Target& target) {
  if (target.timeout >= std::chrono::seconds{60}) return error.message;  // the client waits no longer for an opening
  return fmt::format(
      "{}; the opening is cancelled when this command exits: repeat it with a longer --timeout, up to 60s",
      error.message);
}

std::string unreachable_message(Error error, const Target& target) {
  std::erase_if(error.attempts, [](const Attempt& attempt) { return !failed_to_connect(attempt); });
  if (std::all_of(error.attempts.begin(), error.attempts.end(), was_refused)) {
    return fmt::format("nothing listens at {}: start a server with `norikv serve`, or name its nodes with {}",
                       fmt::join(target.nodes, ", "), target.base.nodes.empty() ? "--nodes" : "--url");
  }
  if (const Attempt& last = error.attempts.back(); is_from_proxy(last))
    return fmt::format("{}: {}", last.node, last.detail);
  return fmt::format("can't reach {} ({}): check the addresses ({}) and the network", fmt::join(target.nodes, ", "),
                     error.attempts.back().detail, target.nodes_source);
}

std::string timeout_message(const Error& error, const Target& target) {
  const std::string_view who = error.node.empty() ? std::string_view{"the cluster"} : std::string_view{error.node};
  return fmt::format("no answer from {} within {}: check that it is running, or allow more time with --timeout", who,
                     to_text(target.timeout));
}

std::string no_leader_message(const Error& error, const Target& target) {
  const std::string shard = error.shard ? fmt::format("shard {}", *error.shard) : std::string{"the key's shard"};
  if (error.maybe_applied) return fmt::format("{} lost its leader during the write", shard);
  if (target.nodes.size() > 1) {
    std::vector<std::string> silent = target.nodes;
    for (const Attempt& attempt : error.attempts) {
      if (attempt.outcome == ErrorCode::not_leader) std::erase(silent, attempt.node);
    }
    return fmt::format(
        "no node leads {}, after {} attempts in {}{}: see `norikv status`, and check whether a server's disk is full; "
        "NoriKV 0.1.0 elects a leader only as a "
        "single node",
        shard, error.attempts_made, to_text(target.timeout),
        silent.empty() ? "" : fmt::format(" (no answer from {})", fmt::join(silent, ", ")));
  }
  return fmt::format(
      "no node leads {}, after {} attempts in {}: check that --nodes names all nodes, that the server has {} "
      "shards (else pass --shards), and that its disk is not full",
      shard, error.attempts_made, to_text(target.timeout), target.shards);
}

std::string token_message(const Error& error, const Target& target) {
  if (target.token_source.empty()) {
    return fmt::format("{}; no token was sent: give one with --token-file, NORIKV_TOKEN or --token", error.describe());
  }
  return fmt::format("{}; the token is from {}", error.describe(), target.token_source);
}

std::string mismatch_message(const Error& error) {
  if (error.mismatch && !error.mismatch->expected) return "the key exists, so --if-absent has stored nothing";
  if (!error.mismatch)
    return fmt::format("--if-version did not match: {}; read the key again before you retry", error.message);
  const std::string expected = to_text(*error.mismatch->expected);
  if (!error.mismatch->actual) {
    return fmt::format("the key does not exist, so it does not have version {}: put it without --if-version", expected);
  }
  return fmt::format("the key has version {}, not {}: get it again (get --json shows the version) before you retry",
                     to_text(*error.mismatch->actual), expected);
}

std::string message_of(const Error& error, const Target& target) {
  if (error.cause == ErrorCause::writes_dropped || error.cause == ErrorCause::wrong_shard_count) return error.message;
  if (error.cause == ErrorCause::shard_opening) return opening_message(error, target);
  switch (error.code) {
    case ErrorCode::precondition_failed:
      return mismatch_message(error);
    case ErrorCode::unavailable:
    case ErrorCode::deadline_exceeded:
      if (never_connected(error)) return unreachable_message(error, target);
      if (error.cause == ErrorCause::no_leader || all_attempts(error, ErrorCode::not_leader))
        return no_leader_message(error, target);
      if (std::ranges::any_of(error.attempts, is_from_proxy)) break;
      if (error.code == ErrorCode::deadline_exceeded) return timeout_message(error, target);
      break;
    case ErrorCode::not_leader:
      return no_leader_message(error, target);
    case ErrorCode::invalid_argument:
      return error.message;
    case ErrorCode::unauthenticated:
      if (!error.maybe_applied) return token_message(error, target);
      break;
    default:
      break;
  }
  Error without_consequence = error;  // client_failure appends the note about `maybe_applied`
  without_consequence.maybe_applied = false;
  return without_consequence.describe();
}

}  // namespace

std::string with_flag_names(std::string message) {
  constexpr std::pair<std::string_view, std::string_view> names[] = {
      {"TlsOptions::ca", "--tls-ca"},
      {"TlsOptions::certificate", "--tls-cert"},
      {"TlsOptions::key", "--tls-key"},
      {"TlsOptions::server_name", "--tls-server-name"},
      {"ClientOptions::tls", "--tls"},
      {"ClientOptions::total_shards", "--shards"},
      {"Client::connect", "--shards auto"},
      {"`repeatable`", "--repeatable"},
      {"BulkOptions::max_failures", "its limit of failures"},
      {"ServerTls::certificate", "--tls-cert"},
      {"ServerTls::key", "--tls-key"},
      {"ServerTls::client_ca", "--tls-client-ca"},
      {"ConnectionOptions::transport", "--transport"}};
  for (const auto& [ours, theirs] : names) {
    for (std::size_t at = message.find(ours); at != std::string::npos; at = message.find(ours))
      message.replace(at, ours.size(), theirs);
  }
  return message;
}

Failure usage_failure(std::string message) { return {ExitCode::usage, "usage", std::move(message)}; }

Failure system_failure(std::string_view what, int error_number) {
  return {ExitCode::other, error_number == EPIPE ? "broken_pipe" : "io",
          fmt::format("{}: {}", what, std::generic_category().message(error_number))};
}

Failure missing_key_failure() {
  return {ExitCode::refused, std::string{to_string(ErrorCode::not_found)}, "the key does not exist"};
}

std::optional<Failure> check_entry(std::size_t size, bool allow_large) {
  constexpr std::size_t limit = LimitOptions{}.entry_bytes;
  if (allow_large || size <= limit) return std::nullopt;
  return usage_failure(
      fmt::format("key and value have {} bytes together, and after a restart NoriKV 0.1.0 can't open a shard that was "
                  "given more than {}: store the value in parts, or pass --allow-large if your server supports it",
                  size, limit));
}

Failure client_failure(Error error, const Target& target) {
  Failure failure{exit_code_of(error.code), std::string{to_string(error.code)},
                  with_flag_names(message_of(error, target))};
  if (error.maybe_applied) failure.message += "; the write may have been applied: read the key before you repeat it";
  failure.error = std::move(error);
  return failure;
}

std::string to_line(const Failure& failure) { return "norikv: " + one_line(failure.message); }

std::string to_json(const Failure& failure) {
  JsonObject json;
  json.text("error", failure.name)
      .text("message", one_line(failure.message))
      .number("exit_code", static_cast<std::uint64_t>(failure.exit_code));
  if (!failure.error) return json.str();
  const Error& error = *failure.error;
  if (!error.node.empty()) json.text("node", error.node);
  if (error.shard) json.number("shard", *error.shard);
  json.number("attempts", error.attempts_made).boolean("maybe_applied", error.maybe_applied);
  if (error.cause != ErrorCause::none) json.text("cause", to_string(error.cause));
  if (error.mismatch) {
    const auto add = [&](std::string_view name, const std::optional<Version>& version) {
      version ? json.text(name, to_text(*version)) : json.raw(name, "null");
    };
    add("expected", error.mismatch->expected);
    add("actual", error.mismatch->actual);
  }
  return json.str();
}

}  // namespace norikv::cli
