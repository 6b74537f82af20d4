#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <norikv/detail/printable.hpp>
#include <norikv/detail/standard.hpp>
#include <norikv/export.hpp>

namespace norikv {

/// Every duration of this API. Converts implicitly from `5s`, `20ms`, ...
using Duration = std::chrono::nanoseconds;
/// Every point in time of this API: the monotonic clock.
using TimePoint = std::chrono::steady_clock::time_point;

/// The longest duration an option accepts: ten years. Longer ones are refused, so that adding one to "now" can't
/// overflow. As an exception, timeouts, TTLs and backoff caps accept `Duration::max()`, meaning no limit.
inline constexpr Duration max_duration = std::chrono::hours{24 * 3650};

/// A time to wait, for the arguments that refuse no value. A negative time becomes zero, and one beyond `max_duration`
/// becomes that. It converts from the same types as `Duration`, where a value such as `seconds::max()` would overflow.
class ClampedDuration : public Duration {
 public:
  constexpr ClampedDuration() noexcept : Duration{0} {}

  template <class Rep, class Period>
  requires std::is_convertible_v<std::chrono::duration<Rep, Period>, Duration>
  constexpr ClampedDuration(std::chrono::duration<Rep, Period> time) noexcept  // NOLINT(google-explicit-constructor)
      : Duration{clamp(time)} {}

 private:
  template <class Time>
  [[nodiscard]] static constexpr Duration clamp(Time time) noexcept {
    const std::chrono::duration<double> seconds = time;  // A comparison of integers would overflow too.
    if (seconds.count() < 0) return Duration{0};
    return seconds < max_duration ? Duration{time} : max_duration;
  }
};

/// The largest key and value the server accepts, in bytes. Larger ones are refused before anything is sent. By default,
/// so are entries that the server can't read back after a restart (`LimitOptions::entry_bytes`).
inline constexpr std::size_t max_key_size = 1024;
inline constexpr std::size_t max_value_size = 1024 * 1024;

/// Identifies one state of a key on the server. Opaque: equal or not, never ordered (versions of a shard can go
/// backwards when a server restarts, and say nothing across shards).
struct Version {
  std::uint64_t term = 0;
  std::uint64_t index = 0;
  friend bool operator==(const Version&, const Version&) = default;
};

/// The value and version of an existing key. The value may be empty.
struct Entry {
  std::string value;
  Version version;
  friend bool operator==(const Entry&, const Entry&) = default;
};

/// A put that took effect.
struct Written {
  Version version;  ///< As `get` reports it; {0, 0} (never a real version) if it was combined with a later write.
};

/// A remove that took effect. The server does not report whether the key existed.
struct Removed {
  Version version;
};

/// How fresh a read has to be.
enum class Consistency : std::uint8_t {
  lease,         ///< The leader answers. The default.
  linearizable,  ///< The leader answers after it made sure that it still leads.
  stale,         ///< Any replica may answer from its local state.
  bounded,       ///< Any replica may answer within the server's own bound of staleness.
};

/// The name of a level in options, logs and on the command line: "lease", "linearizable", "stale", "bounded".
[[nodiscard]] constexpr std::string_view to_string(Consistency level) noexcept {
  switch (level) {
    case Consistency::lease:
      return "lease";
    case Consistency::linearizable:
      return "linearizable";
    case Consistency::stale:
      return "stale";
    case Consistency::bounded:
      return "bounded";
  }
  return "unknown";
}

/// A condition on a write; made by `at(version)`, or `absent`.
struct Precondition {
  std::optional<Version> version;  ///< The key must exist with exactly this version.
  bool is_absent = false;          ///< The key must not exist.
};

/// The write takes effect only if the key exists with this version. NoriKV 0.1.0 does not compare and write atomically,
/// so another client's write can come in between. The client normally notices that, and a put then tries to restore
/// the other value within the same commit, with a new version and no TTL. Whether or not that works, the write fails
/// with `precondition_failed`, `Error::maybe_applied` and the cause `concurrent_write`. If the client misses the other
/// write, which is rare, this one overwrites it and succeeds (docs/write-safety.md#conditional-writes).
[[nodiscard]] constexpr Precondition at(Version version) noexcept { return Precondition{version, false}; }

/// The write takes effect only if the key is missing. The server has no such condition: the client reads the key,
/// writes, and reads it again to see whose value is stored. If another client creates the key in between, the put
/// behaves as described for `at`. If acknowledgements are trusted (see `Confirm`) it does not read again, so it
/// overwrites that value and succeeds. Otherwise it starts after a random delay of up to 60 ms, so that two such puts
/// of the same value rarely both succeed. Only `put` accepts it. To claim a job with it, follow the rules in
/// docs/write-safety.md#claims.
inline constexpr Precondition absent{std::nullopt, true};

/// Whether writes are confirmed: the client reads the key before the write and again after the acknowledgement, to
/// verify that the write was stored. In a series of repeatable writes, as in `put_many`, most do without the first
/// read.
enum class Confirm : std::uint8_t {
  /// Confirm only while acknowledgements carry term 0, as with NoriKV 0.1.0, or once two writes of this client have
  /// collided (`WarningKind::write_collision`). A nonzero term does not prove that a server keeps its writes, so choose
  /// this only if you know that yours does.
  automatic,
  /// The default. Only the test cluster's profile `replicated` is trusted, because its replies say that it keeps
  /// every write.
  always,
  /// Acknowledgements are trusted. With NoriKV 0.1.0 acknowledged writes get lost, and only
  /// `WriteOptions::in_flight_per_shard = 1` keeps this client's own writes from colliding. A wrong number of shards
  /// defeats that until it is corrected. If the client knows that number, it still warns if two of its own writes get
  /// the same version, because one of them is then lost. It does not notice a write that is lost to another client's.
  ///
  /// After a restart of the server, a put can return a version that differs from the stored one. So use only versions
  /// that `get` has returned.
  never,
};

/// The enumerator's name.
[[nodiscard]] constexpr std::string_view to_string(Confirm confirm) noexcept {
  switch (confirm) {
    case Confirm::automatic:
      return "automatic";
    case Confirm::always:
      return "always";
    case Confirm::never:
      return "never";
  }
  return "unknown";
}

/// The network implementation. Both transports speak the same protocol and report the same errors. A build has at least
/// one of them (Meson options `grpc` and `h2`).
enum class TransportKind : std::uint8_t {
  grpc,       ///< The gRPC library, with threads of its own.
  h2,         ///< HTTP/2 on the loop's own thread (libnghttp2), at a fraction of the cost per operation.
  automatic,  ///< `default_transport()`.
};

/// The enumerator's name.
[[nodiscard]] constexpr std::string_view to_string(TransportKind kind) noexcept {
  switch (kind) {
    case TransportKind::grpc:
      return "grpc";
    case TransportKind::h2:
      return "h2";
    case TransportKind::automatic:
      return "automatic";
  }
  return "unknown";
}

/// Tag for `IdempotencyKey`: a fresh random one.
struct Automatic {};
inline constexpr Automatic automatic{};

/// Lets the server deduplicate a write, so that the client can retry it after an unknown outcome.
///
/// The server remembers idempotency keys for the lifetime of its process, in one set for all data keys. Once it has
/// acknowledged a write, it acknowledges and drops any later write with the same idempotency key. Resubmitting the same
/// unconditional write succeeds as long as the data key still holds its result; for a put with a TTL, an equal value
/// alone does not prove that. A dropped or lost write that the client can't confirm fails with `aborted`, or with
/// `precondition_failed` if it is conditional. Resubmitting it with the same idempotency key stores nothing, so read
/// the data and use a new one.
/// `automatic` generates 128 random bits per operation and reuses them across attempts; if the write is lost, the
/// client generates a new key itself.
///
/// A conditional write that is resubmitted with the same idempotency key may conflict with its own earlier result and
/// fail with `precondition_failed`. This happens if the client checks the condition itself (`absent`, and removes), or
/// if the server that saw the idempotency key has restarted or lost leadership. That error therefore has
/// `maybe_applied` set; read the data to find out.
class IdempotencyKey {
 public:
  IdempotencyKey() = default;                                   ///< none
  IdempotencyKey(std::string text) : text_(std::move(text)) {}  // NOLINT(google-explicit-constructor)
  IdempotencyKey(std::string_view text) : text_(text) {}        // NOLINT(google-explicit-constructor)
  IdempotencyKey(const char* text) : text_(text) {}             // NOLINT(google-explicit-constructor)
  IdempotencyKey(Automatic) : automatic_(true) {}               // NOLINT(google-explicit-constructor)

  [[nodiscard]] bool is_automatic() const noexcept { return automatic_; }
  [[nodiscard]] bool is_set() const noexcept { return automatic_ || !text_.empty(); }
  [[nodiscard]] const std::string& text() const noexcept { return text_; }

 private:
  std::string text_;
  bool automatic_ = false;
};

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Version& version);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Entry& entry);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Written& written);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Removed& removed);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Precondition& condition);
}  // namespace detail

}  // namespace norikv
