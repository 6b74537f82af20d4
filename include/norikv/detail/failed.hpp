#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <norikv/bulk.hpp>
#include <norikv/error.hpp>
#include <norikv/types.hpp>
#include <norikv/vectors.hpp>

// For the adapters (coro.hpp, future.hpp, blocking.hpp): failures that do not come from the client.
namespace norikv::detail {

template <class T>
inline constexpr bool is_read =
    std::is_void_v<T> || std::is_same_v<T, Client> || std::is_same_v<T, std::optional<Entry>> ||
    std::is_same_v<T, VectorMatches> || std::is_same_v<T, std::optional<std::vector<float>>>;

/// An outcome is a `Result`, a `BulkResult` or, for `get_many`, a vector with one `Result` per key.
template <class Outcome>
struct Failed {
  [[nodiscard]] static Outcome with(Error error, std::size_t /*keys*/) { return tl::make_unexpected(std::move(error)); }
  static constexpr bool is_write = !is_read<typename Outcome::value_type>;
};

template <class T>
struct Failed<std::vector<Result<T>>> {
  [[nodiscard]] static std::vector<Result<T>> with(const Error& error, std::size_t keys) {
    return std::vector<Result<T>>(keys, tl::make_unexpected(error));
  }
  static constexpr bool is_write = false;
};

template <>
struct Failed<BulkResult> {
  [[nodiscard]] static BulkResult with(Error error, std::size_t /*keys*/) {
    BulkResult result;
    result.stopped = std::move(error);
    return result;
  }
  static constexpr bool is_write = true;
};

/// The outcome of an invalid call. Nothing was sent.
template <class Outcome>
[[nodiscard]] Outcome refused(std::string why, std::size_t keys) {
  Error error;
  error.code = ErrorCode::invalid_argument;
  error.message = std::move(why);
  return Failed<Outcome>::with(std::move(error), keys);
}

/// The outcome of an operation whose callback was destroyed uncalled, because the scope in its options has ended.
template <class Outcome>
[[nodiscard]] Outcome discarded(std::size_t keys) {
  Error error;
  error.code = ErrorCode::cancelled;
  error.message = "the operation's scope has ended";
  error.maybe_applied = Failed<Outcome>::is_write;  // the write may already have been sent
  return Failed<Outcome>::with(std::move(error), keys);
}

}  // namespace norikv::detail
