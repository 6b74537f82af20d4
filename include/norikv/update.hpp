#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <norikv/error.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

namespace norikv {

/// What an update function decides about an entry: to leave it, or to store a new value. Made by `keep` and `store`.
class Change {
 public:
  /// The entry stays as it is: nothing is written.
  [[nodiscard]] static Change keep() { return {}; }
  /// Stores `value`, with an optional TTL (positive; under 1 ms rounds up). A TTL needs `UpdateOptions::unenforced`.
  [[nodiscard]] static Change store(std::string value, std::optional<Duration> ttl = {}) {
    Change change;
    change.value_ = std::move(value);
    change.ttl_ = ttl;
    return change;
  }

  /// The new value; none = keep.
  [[nodiscard]] const std::optional<std::string>& value() const noexcept { return value_; }
  [[nodiscard]] const std::optional<Duration>& ttl() const noexcept { return ttl_; }

 private:
  std::optional<std::string> value_;
  std::optional<Duration> ttl_;
};

/// The result of a successful update.
struct Updated {
  /// The version that was written, or that of the entry that was kept; none if the key is missing and stays so.
  std::optional<Version> version;
  bool stored = false;       ///< Whether anything was written.
  std::uint32_t rounds = 0;  ///< How often the update function ran.
  /// The value that the function's last round has stored or kept; none if the key is missing and stays so. In a
  /// combined write, a later update may have changed it before it reached the server.
  std::optional<std::string> value{};
};

/// Receives the current entry (`std::nullopt` if the key is missing) and returns the change to make. Called on the
/// loop's thread once per round, so it should depend only on its argument. It may call the client. If the
/// update is about to overwrite another client's entry, one more round receives that entry (docs/write-safety.md).
using UpdateFunction = UniqueFunction<Change(const std::optional<Entry>&)>;
using UpdateCallback = UniqueFunction<void(Result<Updated>)>;

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Change& change);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const Updated& updated);
}  // namespace detail

}  // namespace norikv
