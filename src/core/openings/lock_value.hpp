#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace norikv::core {

/// What the key of the lock for openings holds. Different releases share it, so its format must stay: fields of the
/// form `name=value;`, as in `version=1;state=held;owner=4f2a;write=7;epoch=12;shards=4;`. `version` is that of the
/// format, and the other fields are these members. The owner is a random name, and the epoch shows whether it is long
/// gone.
struct LockValue {
  enum class State : std::uint8_t { free, claimed, held };
  State state = State::free;
  std::string owner{};                    ///< The client that has written this value.
  std::uint64_t write = 0;                ///< Counts the owner's writes, so that no value occurs twice.
  std::optional<std::uint64_t> epoch{};   ///< The epoch of the owner's latest topology view.
  std::optional<std::uint32_t> shards{};  ///< The server's number of shards, which a client has proven.

  friend bool operator==(const LockValue&, const LockValue&) = default;
};

[[nodiscard]] std::string encode(const LockValue& value);
/// Skips what it does not understand. A value that does not say that the lock is free or claimed means that it is held.
[[nodiscard]] LockValue decode_lock_value(std::string_view text);

}  // namespace norikv::core
