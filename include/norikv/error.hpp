#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>
#include <version>
#ifdef __cpp_lib_expected
#include <expected>
#endif

#include <tl/expected.hpp>

#include <norikv/export.hpp>
#include <norikv/types.hpp>

namespace norikv {

/// Why an operation failed. The numbers and names are stable: numbers are never reused, new codes are appended.
enum class ErrorCode : int {
  invalid_argument = 1,   ///< The client (an option, a size) or the server found the request invalid. Not applied.
  closed = 2,             ///< The client is closed, moved from, or the process forked.
  cancelled = 3,          ///< The operation was cancelled before it completed.
  deadline_exceeded = 4,  ///< The operation timed out.
  overloaded = 5,         ///< A limit of this client was reached, or a write had too little time left; no effect.
  unavailable = 6,        ///< No node could be reached, the connection was lost, or a proxy answered instead.
  /// No node claimed leadership of the shard, or the shard lost its leader during a write (`Error::maybe_applied`). An
  /// operation that waits for another operation's leader search, as writes do, fails with `deadline_exceeded` instead,
  /// in the phase `awaiting_leader`.
  not_leader = 7,
  /// The key has another version (`Error::mismatch`), does not exist, or exists despite the precondition `absent`. If
  /// `Error::maybe_applied` is set, the write may have been applied before the key changed, or over that change.
  precondition_failed = 8,
  protocol = 9,            ///< The server's answer is missing or does not parse.
  not_supported = 10,      ///< The server does not support this request, or this form of it.
  server_error = 11,       ///< The server failed (INTERNAL).
  throttled = 12,          ///< The server is out of some resource (RESOURCE_EXHAUSTED), or a proxy sent HTTP 429.
  permission_denied = 13,  ///< The caller lacks permission.
  unauthenticated = 14,    ///< A token is missing or was refused.
  not_found = 15,          ///< The target does not exist. Never from `get`: a missing key is a success.
  already_exists = 16,     ///< The object to create already exists.
  out_of_range = 17,       ///< A message exceeds the server's limit or `max_reply_size`.
  aborted = 18,            ///< The server aborted the request, or acknowledged a write that could not be confirmed.
  data_loss = 19,          ///< The server lost data.
  unknown = 20,            ///< A status the client does not know.
};

/// The enumerator's name, such as "deadline_exceeded". [any thread]
[[nodiscard]] NORIKV_EXPORT std::string_view to_string(ErrorCode code) noexcept;

/// The category of `ErrorCode`, named "norikv". [any thread]
[[nodiscard]] NORIKV_EXPORT const std::error_category& error_category() noexcept;

[[nodiscard]] inline std::error_code make_error_code(ErrorCode code) noexcept {
  return {static_cast<int>(code), error_category()};
}

/// The stage that an operation was in when it ended.
enum class Phase : std::uint8_t {
  queued,           ///< Waiting for the loop, or in the queue of its shard, key or node.
  awaiting_leader,  ///< Its shard had no known leader.
  backing_off,      ///< Between two attempts.
  sent,             ///< An attempt was on the wire.
  awaiting_token,   ///< There was no token to send (`ClientOptions::tokens`).
};

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(Phase phase) noexcept;

/// What to do about an error.
enum class Advice : std::uint8_t {
  do_not_retry,  ///< The same call would fail again, or it was cancelled. Check `maybe_applied` after a write.
  retry_now,     ///< Nothing was applied and waiting does not help: read the new state and try again.
  retry_later,   ///< Try again after a pause. If `maybe_applied` is set, read first.
};

[[nodiscard]] NORIKV_EXPORT std::string_view to_string(Advice advice) noexcept;

/// The likely cause of an error, where the client knows more than `ErrorCode` says. The numbers and names are stable;
/// new causes are appended.
enum class ErrorCause : std::uint8_t {
  none,                 ///< The code and the message are all that is known.
  connection_refused,   ///< Nothing listens at the addresses that were tried.
  no_connection,        ///< No connection could be made for another reason, such as the name, the network or TLS.
  proxy_answer,         ///< A proxy answered in the node's place.
  no_leader,            ///< Nodes answer, but none of them leads the shard.
  leader_lost,          ///< The shard lost its leader during the write.
  shard_opening,        ///< The server is probably still opening the shard, as after a restart.
  wrong_shard_count,    ///< The server's number of shards is not `ClientOptions::total_shards`.
  writes_dropped,       ///< The shard acknowledges writes and does not store them.
  write_unconfirmed,    ///< The write was acknowledged, but no read has confirmed it.
  busy_key,             ///< Too many writes of this client wait for the key. See `WriteOptions::combine`.
  busy_shard,           ///< Too many writes of this client wait for the shard. See `Client::put_many`.
  loop_blocked,         ///< The application blocked the event loop beyond the deadline.
  shard_count_unknown,  ///< Requests for new keys wait while the client finds or checks the number of shards.
  slow_loop,            ///< Long iterations of the event loop limit the writes to the shard.
  concurrent_write,     ///< Another client wrote the key at the same moment, and one write may replace the other.
  read_denied,  ///< The client may not read the key, so it can't confirm the write. See `WriteOptions::confirm`.
  /// Two of the client's nodes are separate stores. It lasts until `Client::set_nodes` removes one of them, or you
  /// create a new client. Stopping one does not end it, because the other lacks its writes.
  rival_leaders,
  no_answer,  ///< The nodes have stopped answering, as when the server is frozen or the network drops packets.
};

/// The enumerator's name, such as "no_leader". [any thread]
[[nodiscard]] NORIKV_EXPORT std::string_view to_string(ErrorCause cause) noexcept;

/// One attempt to send a request to a node.
struct Attempt {
  std::string node;     ///< The node's address as it was configured.
  ErrorCode outcome{};  ///< How the attempt ended.
  std::string detail;   ///< The server's or the transport's message, truncated.
  Duration duration{};  ///< From handing it to the transport to the answer.
  ErrorCause cause{};   ///< `connection_refused`, `no_connection`, `proxy_answer` or `none`.
};

/// The versions of a failed precondition.
struct VersionMismatch {
  std::optional<Version> expected;  ///< The required version; unset for the precondition `absent`.
  std::optional<Version> actual;    ///< The current version; unset if the key does not exist.
};

/// Why and how an operation failed. Cheap to move. The client never puts keys, values or tokens into an error. Server
/// messages are passed through, with tokens redacted.
struct Error {
  ErrorCode code{};
  std::string message;                      ///< One human-readable line.
  std::string node;                         ///< The last node that was asked, if any.
  std::optional<std::uint32_t> shard;       ///< The shard of the key; empty without a key, or while it is unknown.
  bool maybe_applied = false;               ///< Writes only: the server may have applied it, or may still do so.
  Phase phase = Phase::queued;              ///< The stage that it had reached. Meaningful only for a key's operation.
  std::optional<VersionMismatch> mismatch;  ///< With `precondition_failed`, if the server reported them.
  /// The first 4 and the last 12 attempts, oldest first. If the operation was waiting for a leader search, these are
  /// the attempts of that search.
  std::vector<Attempt> attempts;
  /// Total number of failed or abandoned attempts. 0 does not mean that nothing was written: see `maybe_applied`.
  std::uint32_t attempts_made = 0;
  /// This call would fail again, although others with `code` may not, so the advice is `do_not_retry`. Other errors can
  /// have that advice too, so decide by `advice()`. It is set in these cases:
  /// - A put with the precondition `absent` finds that the key exists.
  /// - The client's nodes are separate stores (`ErrorCause::rival_leaders`).
  /// - A write with an idempotency key of your own was acknowledged but not confirmed. The server would ignore a retry
  ///   with that idempotency key.
  /// - The shard keeps acknowledging writes without storing them.
  /// - The server's vector service rejects the request.
  bool permanent = false;
  ErrorCause cause = ErrorCause::none;  ///< The likely cause. Branch on this, not on the text of `message`.
  /// The option that is refused, as C++ spells it, such as "TlsOptions::ca". Empty for other errors.
  std::string option;
  /// What is wrong with `option`, such as "holds no certificate". It can follow your own name for that setting.
  std::string problem;
  std::string named_leader;  ///< The node that the last refusal has named as the shard's leader, if any.

  /// Whether and when to retry.
  [[nodiscard]] NORIKV_EXPORT Advice advice() const noexcept;
  /// A one-line summary: code, message, node, shard, whether a write may have been applied, and attempts. With the
  /// cause `connection_refused` the message comes before the code.
  [[nodiscard]] NORIKV_EXPORT std::string describe() const;
};

/// A value or an `Error`. The alias is part of the ABI: it stays `tl::expected` whatever the C++ standard.
template <class T>
using Result = tl::expected<T, Error>;

#ifdef __cpp_lib_expected
/// The same value or error as a `std::expected`. It needs C++23.
template <class T>
[[nodiscard]] std::expected<T, Error> to_std(tl::expected<T, Error> result) {
  if (!result) return std::expected<T, Error>(std::unexpect, std::move(result.error()));
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::expected<T, Error>(std::in_place, std::move(*result));
  }
}

/// The reverse of `to_std`.
template <class T>
[[nodiscard]] Result<T> from_std(std::expected<T, Error> result) {
  if (!result) return Result<T>(tl::unexpect, std::move(result.error()));
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return Result<T>(tl::in_place, std::move(*result));
  }
}
#endif

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Error& error);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Attempt& attempt);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const VersionMismatch& mismatch);
[[nodiscard]] inline std::string print_text(Print tag, const Result<void>& result) {
  return result ? "ok" : print_text(tag, result.error());
}
template <printable T>
[[nodiscard]] std::string print_text(Print tag, const Result<T>& result) {
  return result ? print_text(tag, *result) : print_text(tag, result.error());
}

struct PrintableCode {
  PrintableCode(ErrorCode given) noexcept : code(given) {}  // NOLINT(google-explicit-constructor)
  ErrorCode code;
};
}  // namespace detail

/// Prints the name of an `ErrorCode`. It is no template, so it takes precedence over the operator of `std::error_code`.
inline std::ostream& operator<<(std::ostream& stream, detail::PrintableCode value) {
  return detail::print_text_to(stream, value.code);
}

}  // namespace norikv

template <>
struct std::is_error_code_enum<norikv::ErrorCode> : std::true_type {};
