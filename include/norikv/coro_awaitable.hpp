#pragma once

#include <cstddef>
#include <utility>

#include <norikv/detail/awaiter.hpp>

namespace norikv::coro {

/// An operation that has not started yet. `co_await` starts it and yields an `Outcome`.
template <class Outcome, class Submit>
class [[nodiscard]] Awaitable {
 public:
  /// `submit(callback)` starts the operation and returns its handle. `keys`: the number of results of a `get_many`.
  explicit Awaitable(Submit&& submit, std::size_t keys = 1) : submit_(std::move(submit)), keys_(keys) {}
  Awaitable(Awaitable&& other) noexcept
      : submit_(std::move(other.submit_)), keys_(other.keys_), awaited_(std::exchange(other.awaited_, true)) {}
  Awaitable& operator=(Awaitable&&) = delete;
  ~Awaitable() = default;
  [[nodiscard]] auto operator co_await() && {
    return detail::Awaiter<Outcome, Submit>{std::move(submit_), keys_, std::exchange(awaited_, true)};
  }
  /// @cond
  template <bool is_moved = false>
  auto operator co_await() const& {
    static_assert(is_moved, "an operation can be awaited only once: write co_await std::move(operation)");
    return std::move(const_cast<Awaitable&>(*this)).operator co_await();  // so that no further error follows
  }
  /// @endcond

 private:
  Submit submit_;
  std::size_t keys_;
  bool awaited_ = false;
};

namespace detail {

template <class Outcome, class Submit>
[[nodiscard]] Awaitable<Outcome, Submit> operation(Submit submit, std::size_t keys = 1) {
  return Awaitable<Outcome, Submit>{std::move(submit), keys};
}

}  // namespace detail

}  // namespace norikv::coro
