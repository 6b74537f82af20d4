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

/// What the user has typed to set an `Error::option`. Most flags have the name of their field.
std::string name_of(std::string_view option, const Target& target) {
  if (option == "ClientOptions::nodes") return target.nodes_source;
  if (option == "LimitOptions::entry_bytes") return "the limit without --allow-large";
  const bool is_tls = option.starts_with("TlsOptions::") || option.starts_with("ServerTls::");
  const std::string_view field = option.substr(option.rfind(':') + 1);
  std::string flag = fmt::format("--{}{}", is_tls ? "tls-" : "", field == "certificate" ? "cert" : field);
  std::ranges::replace(flag, '_', '-');
  return flag;
}

std::string opening_message(const Error& error, const Target& target) {
  if (target.timeout >= std::chrono::minutes{15}) return error.message;  // the client waits no longer for an opening
  return fmt::format("{}; a slow opening needs a longer --timeout, up to 15m", error.message);
}

/// A test server is no remedy for the outage of a server that the user has named.
std::string refused_message(const Target& target) {
  const std::string advice =
      target.nodes_source == default_nodes_source
          ? "start a server with `norikv serve`, or name its nodes with --nodes"
          : fmt::format("check that the server is running, and the addresses ({})", target.nodes_source);
  return fmt::format("nothing listens at {}: {}", fmt::join(target.nodes, ", "), advice);
}

std::string unreachable_message(const Error& error, const Target& target) {
  return fmt::format("can't reach {} ({}): check the addresses ({}) and the network", fmt::join(target.nodes, ", "),
                     detail_of(error), target.nodes_source);
}

/// A write that the server answers, but loses again and again, times out without a failed attempt, or with a short one
/// that the deadline has ended. Neither shows that the server is silent.
bool shows_no_silence(const Error& error, Duration timeout) {
  if (error.phase != Phase::sent && error.phase != Phase::backing_off) return false;
  return error.attempts.empty() || (error.attempts.size() == 1 && error.attempts.front().duration < timeout / 4);
}

/// Whether a valid address is neither an IP address nor a path.
bool has_host_name(std::string_view node) {
  if (node.starts_with('[') || node.starts_with("unix:")) return false;
  return node.find_first_not_of("0123456789.:") != std::string_view::npos;
}

/// The command can't always tell a silent server from a lookup that does not end, so it names both.
std::string no_answer_message(const Error& error, const Target& target) {
  const bool needs_lookup =
      error.node.empty() ? std::ranges::any_of(target.nodes, has_host_name) : has_host_name(error.node);
  const std::string_view who = error.node.empty() ? std::string_view{"the cluster"} : std::string_view{error.node};
  const std::string_view advice =
      needs_lookup ? "check the server and the DNS lookup of its name" : "check that it is running";
  return fmt::format("no answer from {} within {}: {}, or allow more time with --timeout", who, to_text(target.timeout),
                     advice);
}

std::string timeout_message(const Error& error, const Target& target) {
  if (error.cause == ErrorCause::write_unconfirmed) {
    return fmt::format("the server has answered, but the operation did not end in time ({}): allow more with --timeout",
                       error.message);
  }
  if (shows_no_silence(error, target.timeout))
    return fmt::format("the operation did not end within {}: allow more time with --timeout", to_text(target.timeout));
  return no_answer_message(error, target);
}

/// The shard has no number here: the client has computed it from a number of shards that may be wrong.
std::string no_leader_message(const Error& error, const Target& target) {
  if (!error.named_leader.empty()) return error.message;
  const std::string start = fmt::format("no node leads the key's shard, after {} attempts in {}", error.attempts_made,
                                        to_text(target.timeout));
  if (target.nodes.size() > 1) {
    std::vector<std::string> silent = target.nodes;
    for (const Attempt& attempt : error.attempts) {
      if (attempt.outcome == ErrorCode::not_leader) std::erase(silent, attempt.node);
    }
    return fmt::format(
        "{}{}: see `norikv status`, and check whether a server's disk is full; NoriKV 0.1.0 elects a leader only as a "
        "single node",
        start, silent.empty() ? "" : fmt::format(" (no answer from {})", fmt::join(silent, ", ")));
  }
  const std::string shards = target.shards_source.empty() ? ""
                                                          : fmt::format(", that the server has {} shards ({}),",
                                                                        *target.shards, target.shards_source);
  return fmt::format("{}: check that all nodes are named{} and that the server's disk is not full", start, shards);
}

std::string token_message(const Error& error, const Target& target) {
  if (target.token_source.empty()) {
    return fmt::format("{}; no token was sent: give one with --token-file, NORIKV_TOKEN or --token", error.describe());
  }
  return fmt::format("{}; the token is from {}", error.describe(), target.token_source);
}

std::string mismatch_message(const Error& error) {
  if (error.maybe_applied) return error.message;  // the texts below say that nothing was stored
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

/// The message of an error whose cause is not known, or needs no advice of the command.
std::string message_by_code(Error error, const Target& target) {
  if (error.code == ErrorCode::precondition_failed) return mismatch_message(error);
  if (error.code == ErrorCode::invalid_argument) {
    if (error.option.empty()) return error.message;
    // Most problems continue a sentence whose subject is the option.
    return name_of(error.option, target) + (error.problem.starts_with("can't read") ? ": " : " ") + error.problem;
  }
  if (error.code == ErrorCode::unauthenticated && !error.maybe_applied) return token_message(error, target);
  if (error.code == ErrorCode::deadline_exceeded) return timeout_message(error, target);
  error.maybe_applied = false;  // `client_failure` appends its own note about that
  return error.describe();
}

std::string message_of(const Error& error, const Target& target) {
  switch (error.cause) {
    case ErrorCause::connection_refused:
      return refused_message(target);
    case ErrorCause::no_connection:
      return unreachable_message(error, target);
    case ErrorCause::proxy_answer:
      return fmt::format("{}: {}", error.node.empty() ? target.nodes.front() : error.node, detail_of(error));
    case ErrorCause::no_leader:
      return no_leader_message(error, target);
    case ErrorCause::shard_opening:
      return opening_message(error, target);
    case ErrorCause::shard_count_unknown:
      if (target.shards) return error.message;
      return fmt::format(
          "the operation did not end within {}, because the number of shards was not found yet: pass it with --shards",
          to_text(target.timeout));
    case ErrorCause::wrong_shard_count:
      if (!target.shards) return error.message;
      return fmt::format("the server's number of shards is not {}: {}", *target.shards, shards_advice(target));
    case ErrorCause::read_denied:
      return error.message + "; confirm=never is a parameter of --url";
    case ErrorCause::concurrent_write:
    case ErrorCause::leader_lost:
    case ErrorCause::rival_leaders:
    case ErrorCause::writes_dropped:
      return error.message;
    default:
      return message_by_code(error, target);
  }
}

}  // namespace

std::string detail_of(const Error& error) {
  const auto attempt = std::find_if(error.attempts.rbegin(), error.attempts.rend(),
                                    [&error](const Attempt& each) { return each.cause == error.cause; });
  return attempt == error.attempts.rend() ? error.message : attempt->detail;
}

std::string shards_advice(const Target& target) {
  if (target.shards_source.empty()) return "`norikv count-shards` finds the right number";
  if (target.shards_source == "--shards") return "pass the right one with --shards";
  return "correct " + target.shards_source;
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
  Failure failure{exit_code_of(error.code), std::string{to_string(error.code)}, message_of(error, target)};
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
      if (version)
        json.text(name, to_text(*version));
      else
        json.raw(name, "null");
    };
    add("expected", error.mismatch->expected);
    add("actual", error.mismatch->actual);
  }
  return json.str();
}

}  // namespace norikv::cli
