#pragma once

#include <type_traits>
#include <utility>

#include <norikv/coro_task.hpp>

// What the functions that take any task or operation know about it.
namespace norikv::coro::detail {

template <class Awaited>
struct AwaiterOf {
  using Type = Awaited;
};
template <class Awaited>
requires requires { std::declval<Awaited>().operator co_await(); }
struct AwaiterOf<Awaited> {
  using Type = decltype(std::declval<Awaited>().operator co_await());
};

/// What `co_await` yields for an rvalue of this type, as a value.
template <class Awaited>
using ResultOf = std::remove_cvref_t<
    decltype(std::declval<typename AwaiterOf<std::remove_cvref_t<Awaited>>::Type&>().await_resume())>;

template <class Awaited>
concept CanBeAwaited = requires {
  typename ResultOf<Awaited>;
};

// g++ warns of the frame of a coroutine in a header if it holds a type of an unnamed namespace, which is valid.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

template <CanBeAwaited Awaited>
Task<ResultOf<Awaited>> as_task(Awaited awaited) {
  co_return co_await std::move(awaited);
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

}  // namespace norikv::coro::detail
