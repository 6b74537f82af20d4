#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <norikv/client.hpp>
#include <norikv/key_set.hpp>

namespace norikv {

/// The most keys that one client watches at a time. It keeps the latest value of each in memory.
inline constexpr std::size_t max_watched_keys = 65'536;

/// Options of one `Client::watch` or `Client::watch_many`.
struct WatchOptions {
  /// The longest time between two polls; at least 1 ms. Each is up to 15 % shorter, at random. A key is polled at the
  /// shortest interval of its subscriptions, and all of them get every change that is found.
  Duration interval = std::chrono::seconds{1};
};

enum class KeyChange : std::uint8_t {
  current,      ///< The first state of a subscription, read after it began. `before` equals `after`.
  created,      ///< The key was missing, and exists now.
  updated,      ///< The value has other bytes. A new version of the same bytes raises no event.
  removed,      ///< The key was removed, or has expired.
  interrupted,  ///< The key has been unreadable for at least half a second. Reported once, until `resumed`.
  resumed,      ///< The key was read again. If it has changed meanwhile, that event follows.
  rejected,     ///< An invalid key or interval, or too many keys (`overloaded`). The only event; `on_end` follows.
};

/// The enumerator's name.
[[nodiscard]] constexpr std::string_view to_string(KeyChange change) noexcept {
  switch (change) {
    case KeyChange::current:
      return "current";
    case KeyChange::created:
      return "created";
    case KeyChange::updated:
      return "updated";
    case KeyChange::removed:
      return "removed";
    case KeyChange::interrupted:
      return "interrupted";
    case KeyChange::resumed:
      return "resumed";
    case KeyChange::rejected:
      return "rejected";
  }
  return "unknown";
}

/// The state of a watched key, a change of it, or the start or end of an outage. In an event without `has_new_state`,
/// `before` and `after` both repeat the subscription's last state; they are unset if it has had none.
///
/// The observable of `Client::watch` also ends after `KeyChange::rejected`. A subscription keeps the loop alive (see
/// `Client::ref`).
///
/// `KeyChange::interrupted` takes a few seconds if the server is silent. While nodes answer `not_leader`, it comes only
/// at the client's timeout.
///
/// The server can't push changes, so the client polls the key's leader, one read at a time for all subscriptions of the
/// key. A new subscription, and the end of a write of this client to the key, cause a poll at once. Each poll
/// transfers the whole value.
///
/// Polls count as gets in `Client::stats` and for observers. They use nothing of `LimitOptions::operations`, and
/// `drain` and `close` do not wait for them. At most 128 are in flight, and at most an eighth of
/// `LimitOptions::in_flight_per_node`; only one while the program's operations need the room. Each shard gets an
/// equal share of that, and at least one, so a shard that stalls does not delay the others. A poll that is late is not
/// made up for.
///
/// Polls of values above 1 KiB are also limited to what the network carries, so that other operations wait behind about
/// 128 KiB of them, or one value. Polls of smaller values can add another 128 KiB, so both kinds together can hold
/// about 256 KiB. A shard that begins to stall can fill that limit once, for about a second. While the limit on large
/// values matters, one more get every 2 s measures the round trip.
///
/// After an outage a poll opens its shard as a get does. A client that can't take the lock for that
/// (docs/reference.md#limits-of-the-lock) first leaves it to other programs: a key that has been read before waits
/// until a topology view lists its shard, or for a random time of 5 to 45 s. That time starts again, for up to two
/// minutes, whenever another shard is opened.
struct KeyEvent {
  KeyChange change = KeyChange::current;
  std::string key{};              ///< Without `ClientOptions::key_prefix`.
  std::optional<Entry> before{};  ///< Unset if the key was missing.
  std::optional<Entry> after{};   ///< Unset if the key is missing.
  std::optional<Error> error{};   ///< With `interrupted` and `rejected`.

  /// Whether `after` is news: true for `current`, `created`, `updated` and `removed`.
  [[nodiscard]] bool has_new_state() const noexcept { return change <= KeyChange::removed; }
};

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const KeyEvent& event);
}  // namespace detail

}  // namespace norikv
