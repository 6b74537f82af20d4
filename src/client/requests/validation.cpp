#include "client/requests/validation.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>

#include "client/connections/transports.hpp"
#include "core/transport.hpp"
#include "util/address.hpp"
#include "util/encoding.hpp"
#include "util/given_text.hpp"
#include "util/make_error.hpp"
#include "util/text.hpp"

namespace norikv::client {
namespace {

constexpr std::uint32_t max_connections_per_node = 64;
constexpr std::size_t max_entry_size = max_key_size + max_value_size;
constexpr std::string_view not_utf8 = "is not UTF-8, which the server refuses";

/// Records the first validation error.
class Checker {
 public:
  void at_least(std::string_view field, std::uint64_t value, std::uint64_t least) {
    range(field, value, least, UINT64_MAX);
  }
  void range(std::string_view field, std::uint64_t value, std::uint64_t least, std::uint64_t most) {
    if (value >= least && value <= most) return;
    const std::string limit = value < least ? "at least " + std::to_string(least) : "at most " + std::to_string(most);
    fail(field, "is " + std::to_string(value) + "; it must be " + limit);
  }
  void positive(std::string_view field, Duration value) { duration(field, value, Duration{1}); }
  void not_negative(std::string_view field, Duration value) { duration(field, value, Duration{0}); }
  void backoff(std::string_view field, const Backoff& value) {
    duration(field, value.base, Duration{1}, "has a base that ");
    duration(field, value.cap, Duration{1}, "has a cap that ");
    if (value.cap < value.base) fail(field, "has a cap that is shorter than its base");
  }
  void fail(std::string_view field, std::string_view problem) { fail(invalid_option(field, problem)); }
  void fail(Error error) {
    if (!error_) error_ = std::move(error);
  }
  [[nodiscard]] std::optional<Error> take() { return std::move(error_); }

 private:
  void duration(std::string_view field, Duration value, Duration least, const std::string& part = {}) {
    if (value < least) {
      fail(field, part + "is " + util::to_text(value) + "; it must " +
                      (least == Duration{0} ? "not be negative" : "be positive"));
    } else if (value > max_duration) {
      fail(field, part + "is longer than ten years");
    }
  }

  std::optional<Error> error_;
};

Duration or_longest(Duration time) { return time == Duration::max() ? max_duration : time; }

void check_nodes(const std::vector<std::string>& nodes, Checker& checker) {
  if (nodes.empty()) checker.fail("ClientOptions::nodes", "is empty; name at least one node as host:port");
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string_view node = util::trimmed(nodes[i]);
    if (const auto address = util::parse_address(node); !address) {
      // The text is not repeated, because it may be a URL with a password, or any part of one.
      const std::string position = nodes.size() == 1 ? "" : " in entry " + std::to_string(i + 1);
      return checker.fail("ClientOptions::nodes", "has an invalid address" + position + ": " + address.error());
    }
    const auto here = nodes.begin() + static_cast<std::ptrdiff_t>(i);
    if (std::ranges::find(nodes.begin(), here, node, util::trimmed) != here)
      checker.fail("ClientOptions::nodes", "has " + util::in_quotes(node) + ": named twice");
  }
}

void check_transport(TransportKind kind, Checker& checker) {
  const std::string name{to_string(kind)};
  if (name == "unknown") return checker.fail("ConnectionOptions::transport", "is not a valid TransportKind");
  if (kind == TransportKind::automatic || transport_maker(kind) != nullptr) return;
  checker.fail("ConnectionOptions::transport",
               "is " + name + ", and this build of norikv has no " + name + " transport (Meson option " + name + ")");
}

void check_connection(const ConnectionOptions& connection, Checker& checker) {
  checker.range("ConnectionOptions::per_node", connection.per_node, 1, max_connections_per_node);
  checker.positive("ConnectionOptions::connect_timeout", connection.connect_timeout);
  checker.backoff("ConnectionOptions::reconnect", connection.reconnect);
  checker.not_negative("ConnectionOptions::keepalive", connection.keepalive);
  checker.positive("ConnectionOptions::keepalive_timeout", connection.keepalive_timeout);
  checker.not_negative("ConnectionOptions::heartbeat", connection.heartbeat);
  checker.range("ConnectionOptions::max_reply_size", connection.max_reply_size, 1, std::numeric_limits<int>::max());
  checker.positive("ConnectionOptions::silence", connection.silence);
  check_transport(connection.transport, checker);
}

void check_tokens(const ClientOptions& options, Checker& checker) {
  const TokenOptions& tokens = options.tokens;
  checker.not_negative("TokenOptions::refresh_before", tokens.refresh_before);
  checker.positive("TokenOptions::answer_timeout", tokens.answer_timeout);
  const std::string& key = tokens.metadata_key;
  if (!core::is_metadata_key(key) || key.ends_with("-bin")) {
    checker.fail("TokenOptions::metadata_key",
                 "is not valid: use lower-case letters, digits, -, _ and ., without grpc- in front or -bin at the end");
  }
  if (!core::is_metadata_text(tokens.prefix)) checker.fail("TokenOptions::prefix", "is not printable ASCII");
  if (tokens.source && !options.tls && !tokens.allow_plaintext) {
    checker.fail("TokenOptions::allow_plaintext", "is not set, so a token is not sent in plain text: turn TLS on");
  }
}

}  // namespace

void normalize(ClientOptions& options) {
  for (Duration* time :
       {&options.timeout, &options.retry.attempt_timeout, &options.connection.connect_timeout,
        &options.connection.keepalive_timeout, &options.connection.silence, &options.tokens.answer_timeout,
        &options.retry.not_leader.cap, &options.retry.unavailable.cap, &options.retry.ambiguous.cap,
        &options.retry.throttled.cap, &options.retry.breaker.open.cap, &options.connection.reconnect.cap}) {
    *time = or_longest(*time);
  }
  // A write that waits to be combined would be overtaken by later writes of its shard.
  if (options.writes.in_flight_per_shard == 1) options.writes.combine = false;
}

std::optional<Error> check(const ClientOptions& options) {
  Checker checker;
  check_nodes(options.nodes, checker);
  if (options.total_shards)
    checker.range("ClientOptions::total_shards", *options.total_shards, 1, max_total_shards);
  else if (options.pin_shards)
    checker.fail("ClientOptions::pin_shards", "needs a number of shards to pin");
  if (options.key_prefix.size() > max_key_size)
    checker.fail("ClientOptions::key_prefix", "is longer than a key may be, 1024 bytes");
  checker.positive("ClientOptions::timeout", options.timeout);
  checker.not_negative("WriteOptions::spacing", options.writes.spacing);
  checker.at_least("WriteOptions::queued_per_shard", options.writes.queued_per_shard, 1);
  checker.not_negative("WriteOptions::lane_settle", options.writes.lane_settle);
  if (to_string(options.writes.confirm) == "unknown")
    checker.fail("WriteOptions::confirm", "must be automatic, always or never");
  checker.backoff("RetryOptions::not_leader", options.retry.not_leader);
  checker.backoff("RetryOptions::unavailable", options.retry.unavailable);
  checker.backoff("RetryOptions::ambiguous", options.retry.ambiguous);
  checker.backoff("RetryOptions::throttled", options.retry.throttled);
  checker.positive("RetryOptions::attempt_timeout", options.retry.attempt_timeout);
  checker.not_negative("RetryOptions::join_probe_after", options.retry.join_probe_after);
  checker.not_negative("RetryOptions::hedge_after", options.retry.hedge_after);
  checker.not_negative("RetryOptions::moved_patience", options.retry.moved_patience);
  checker.at_least("RetryBudget::burst", options.retry.budget.burst, 1);
  checker.backoff("BreakerOptions::open", options.retry.breaker.open);
  checker.at_least("LimitOptions::in_flight_per_node", options.limits.in_flight_per_node, 1);
  checker.at_least("LimitOptions::operations", options.limits.operations, 1);
  checker.at_least("LimitOptions::bytes", options.limits.bytes, 1);
  checker.at_least("LimitOptions::callbacks_per_turn", options.limits.callbacks_per_turn, 1);
  checker.range("LimitOptions::entry_bytes", options.limits.entry_bytes, 1, max_entry_size);
  check_connection(options.connection, checker);
  check_tokens(options, checker);
  return checker.take();
}

std::optional<Error> check_nodes(const std::vector<std::string>& nodes) {
  Checker checker;
  check_nodes(nodes, checker);
  return checker.take();
}

void trim(std::vector<std::string>& nodes) {
  for (std::string& node : nodes) node = util::trimmed(node);
}

std::optional<Error> check_key(std::string_view key, std::string_view prefix) {
  const std::size_t size = prefix.size() + key.size();
  if (size <= max_key_size) return std::nullopt;
  return invalid("the key has " + std::to_string(size) + (prefix.empty() ? " bytes" : " bytes with its prefix") +
                 "; the server takes at most 1024");
}

std::optional<Error> check_value(std::string_view value) {
  if (value.size() <= max_value_size) return std::nullopt;
  return invalid("the value has " + std::to_string(value.size()) + " bytes; the server takes at most 1048576");
}

std::optional<Error> check_entry(std::size_t key_size, std::size_t value_size, const std::optional<Duration>& ttl,
                                 std::size_t limit) {
  constexpr std::size_t ttl_size = 6;  // in the server's log, for the milliseconds of up to ten years
  const std::size_t size = key_size + value_size;
  if (size + (ttl ? ttl_size : 0) <= limit) return std::nullopt;
  const std::string with_ttl = ttl ? ", and the time to live " + std::to_string(ttl_size) + " more" : "";
  Error error = invalid_option(
      "LimitOptions::entry_bytes",
      "is " + std::to_string(limit) + ", and key and value have " + std::to_string(size) + " bytes together" +
          with_ttl + ": after a restart NoriKV 0.1.0 can't open a shard that was given more than " +
          std::to_string(LimitOptions{}.entry_bytes) + "; for a server that can, set the option to at most " +
          std::to_string(max_entry_size));
  // A URL can't set this limit, so its user needs the way to the field.
  error.message = "limits.entry_bytes in the client's options " + error.problem;
  return error;
}

std::optional<Error> check_ttl(std::string_view field, const std::optional<Duration>& ttl, bool unenforced) {
  if (!ttl || *ttl == Duration::max()) return std::nullopt;
  Checker checker;
  checker.positive(field, *ttl);
  if (std::optional<Error> wrong = checker.take(); wrong || unenforced) return wrong;
  Error error = invalid_option(field,
                               "is not enforced: the server forgets it about every 30 s, and the key then stays "
                               "forever, even if it had expired; store the expiry in the value instead, or accept "
                               "that with the option unenforced");
  error.code = ErrorCode::not_supported;
  return error;
}

std::optional<Error> check_precondition(std::string_view field, const Precondition& precondition) {
  if (precondition.version.has_value() != precondition.is_absent) return std::nullopt;
  return invalid_option(field, "is neither a version nor absent; use norikv::at(version) or norikv::absent");
}

std::optional<Error> check_remove_precondition(const Precondition& precondition, bool unenforced) {
  if (!precondition.version || precondition.is_absent)
    return invalid_option("RemoveOptions::precondition", "has no version; use norikv::at(version)");
  if (unenforced) return std::nullopt;
  return util::make_error(
      ErrorCode::not_supported,
      "the server ignores conditions on removes; RemoveOptions::unenforced = true makes the client compare "
      "the version first, which is not atomic");
}

std::optional<Error> check_update(const UpdateOptions& options, bool has_function) {
  Checker checker;
  if (!has_function) checker.fail(invalid("the update function is empty"));
  checker.at_least("UpdateOptions::max_rounds", options.max_rounds, 1);
  if (!options.idempotency_key.text().empty())
    checker.fail("UpdateOptions::idempotency_key",
                 "must be `automatic` or unset, because each round stores another value");
  return checker.take();
}

std::optional<Error> check_change(const Change& change, bool unenforced) {
  std::optional<Error> wrong = change.value() ? check_value(*change.value()) : std::nullopt;
  return wrong ? wrong : check_ttl("Change::ttl", change.ttl(), unenforced);
}

std::optional<Error> check_text(std::string_view what, std::string_view text) {
  if (util::is_utf8(text)) return std::nullopt;
  return invalid(std::string{what}.append(" ").append(not_utf8));
}

std::optional<Error> check_text_option(std::string_view field, std::string_view text) {
  if (util::is_utf8(text)) return std::nullopt;
  return invalid_option(field, not_utf8);
}

Result<TimePoint> deadline_of(const std::optional<Duration>& timeout, const std::optional<TimePoint>& deadline,
                              Duration default_timeout, TimePoint now) {
  Checker checker;
  const Duration time = or_longest(timeout.value_or(default_timeout));
  checker.positive("timeout", time);
  if (std::optional<Error> error = checker.take()) return tl::make_unexpected(std::move(*error));
  const TimePoint end = now + time;
  return deadline ? std::min(end, *deadline) : end;
}

}  // namespace norikv::client
