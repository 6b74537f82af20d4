#pragma once

#include <cstddef>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

#include <norikv/detail/standard.hpp>

namespace norikv {

template <class Signature>
class UniqueFunction;

namespace coro {
template <class T>
class Task;
}  // namespace coro

namespace detail {

template <class T>
inline constexpr bool is_task = false;
template <class T>
inline constexpr bool is_task<coro::Task<T>> = true;

/// Whether a callable wraps the outcome that it is given in a type that always looks like a success. See bulk.hpp.
template <class Signature, class F>
inline constexpr bool hides_failures = false;

}  // namespace detail

/// A move-only function wrapper, used for all callbacks and tasks of this library.
///
/// It is empty if constructed from an empty `std::function` or a null function pointer. Callables of up to
/// `inline_size` bytes are stored without an allocation. A callable that throws ends the process (`std::terminate`): an
/// exception can't propagate through an event loop.
template <class R, class... Args>
class UniqueFunction<R(Args...)> {
 public:
  /// Bytes stored in place; larger callables are allocated.
  static constexpr std::size_t inline_size = 6 * sizeof(void*);

  UniqueFunction() noexcept = default;
  UniqueFunction(std::nullptr_t) noexcept {}  // NOLINT(google-explicit-constructor)

  // clang-format off
  template <class F, class Decayed = std::decay_t<F>>
  requires(!std::is_same_v<Decayed, UniqueFunction> && std::is_invocable_r_v<R, Decayed&, Args...>)
  UniqueFunction(F&& callable) {  // NOLINT(google-explicit-constructor)
    static_assert(!detail::hides_failures<R(Args...), Decayed>,
                  "this callback sees each failure as a success: take BulkResult, or the vector of get_many, directly");
    static_assert(!std::is_void_v<R> || !detail::is_task<std::invoke_result_t<Decayed&, Args...>>,
                  "a coroutine that is used as a callback would never start: call coro::spawn in the callback");
    store(std::forward<F>(callable));
  }
  // clang-format on

  UniqueFunction(UniqueFunction&& other) noexcept { take(other); }
  UniqueFunction& operator=(UniqueFunction&& other) noexcept {
    if (this != &other) {
      reset();
      take(other);
    }
    return *this;
  }
  UniqueFunction(const UniqueFunction&) = delete;
  UniqueFunction& operator=(const UniqueFunction&) = delete;
  ~UniqueFunction() { reset(); }

  explicit operator bool() const noexcept { return table_ != nullptr; }

  /// Calls the stored callable. The object must not be empty.
  R operator()(Args... args) noexcept { return table_->invoke(storage_, std::forward<Args>(args)...); }

 private:
  struct Table {
    R (*invoke)(void*, Args&&...) noexcept;
    void (*move)(void* from, void* to) noexcept;
    void (*destroy)(void*) noexcept;
  };

  template <class F>
  static constexpr bool fits = sizeof(F) <= inline_size &&
                               alignof(F) <= alignof(void*) && std::is_nothrow_move_constructible_v<F>;

  template <class F>
  static bool is_empty(const F& callable) noexcept {
    if constexpr (std::is_pointer_v<F> || requires { callable.operator bool(); }) {
      return !callable;
    } else {
      return false;
    }
  }

  /// Discards what the callable returns if the signature says void.
  template <class F>
  static R call(F& callable, Args&&... args) noexcept {
    if constexpr (std::is_void_v<R>) {
      static_cast<void>(callable(std::forward<Args>(args)...));
    } else {
      return callable(std::forward<Args>(args)...);
    }
  }

  template <class F>
  static constexpr Table inline_table = {[](void* self, Args&&... args) noexcept -> R {
                                           return call(*static_cast<F*>(self), std::forward<Args>(args)...);
                                         },
                                         [](void* from, void* to) noexcept {
                                           ::new (to) F(std::move(*static_cast<F*>(from)));
                                           static_cast<F*>(from)->~F();
                                         },
                                         [](void* self) noexcept { static_cast<F*>(self)->~F(); }};

  template <class F>
  static constexpr Table heap_table = {[](void* self, Args&&... args) noexcept -> R {
                                         return call(**static_cast<F**>(self), std::forward<Args>(args)...);
                                       },
                                       [](void* from, void* to) noexcept { ::new (to) F*(*static_cast<F**>(from)); },
                                       [](void* self) noexcept { delete *static_cast<F**>(self); }};

  template <class F, class Decayed = std::decay_t<F>>
  void store(F&& callable) {
    if (is_empty<Decayed>(callable)) return;
    if constexpr (fits<Decayed>) {
      ::new (static_cast<void*>(storage_)) Decayed(std::forward<F>(callable));
      table_ = &inline_table<Decayed>;
    } else {
      ::new (static_cast<void*>(storage_)) Decayed*(new Decayed(std::forward<F>(callable)));
      table_ = &heap_table<Decayed>;
    }
  }

  void take(UniqueFunction& other) noexcept {
    table_ = std::exchange(other.table_, nullptr);
    if (table_ != nullptr) table_->move(other.storage_, storage_);
  }
  void reset() noexcept {
    if (const Table* table = std::exchange(table_, nullptr)) table->destroy(storage_);
  }

  const Table* table_ = nullptr;
  alignas(void*) std::byte storage_[inline_size];
};

}  // namespace norikv
