#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include <norikv/export.hpp>

namespace norikv {

namespace detail {
class ClientCore;
class ScopeState;
class ShardFinder;
class Slot;
}  // namespace detail

/// Ties operations to an object's lifetime. Pass the scope in their options (`{.scope = scope}`); when it ends, they
/// are cancelled and their callbacks are destroyed without being called. Declare it as the last member of the object
/// that the callbacks use, so that none runs on a destroyed object.
///
/// - Ended on the loop's thread, also from inside a callback: none of its callbacks runs after `end` returned.
/// - Ended on another thread: a callback that the loop's thread has begun to call by then may still be running, at most
///   one for each client; none begins later. Where that is not enough, end the scope in `Client::post`.
/// - The callbacks are not destroyed inside `end` but soon after, on the loop's thread.
/// - Cancelling is what `Operation::cancel` does: a write that was on the wire may still be applied.
/// - A scope that has ended takes no new operation: nothing is sent, and the callback is destroyed uncalled.
/// - The operations of a scope may belong to several clients, and it may outlive them. For `drain`, `close` and
///   `stats` they are operations like all others.
/// - Waits, posted tasks and subscriptions take a scope too: see `ScopeOptions` and `Client::post_scoped`.
///
/// In a forked child, ending an inherited scope only rejects new operations; it cancels nothing. Move-only; a
/// moved-from scope counts as ended.
class Scope {
 public:
  NORIKV_EXPORT Scope();
  NORIKV_EXPORT Scope(Scope&&) noexcept;
  /// Ends the current scope before taking over the other one.
  NORIKV_EXPORT Scope& operator=(Scope&&) noexcept;
  /// Ends the scope.
  NORIKV_EXPORT ~Scope();

  /// Cancels the scope's operations; see above. Idempotent. [any thread]
  NORIKV_EXPORT void end() noexcept;
  /// [any thread]
  [[nodiscard]] NORIKV_EXPORT bool ended() const noexcept;
  /// How many of its operations, waits and subscriptions still hold a callback. [any thread]
  [[nodiscard]] NORIKV_EXPORT std::size_t operations() const noexcept;

 private:
  friend class ScopeRef;
  std::shared_ptr<detail::ScopeState> state_;
};

/// An optional reference to a scope, for an operation's options. Cheap to copy; does not keep the scope from ending.
class ScopeRef {
 public:
  ScopeRef() noexcept = default;
  ScopeRef(const Scope& scope) : state_(state_of(scope)) {}  // NOLINT(google-explicit-constructor)
  ScopeRef(const Scope&&) = delete;                          // it would end before the operation does
  /// Whether it names a scope.
  [[nodiscard]] explicit operator bool() const noexcept { return state_ != nullptr; }

 private:
  friend class detail::ClientCore;
  friend class detail::ShardFinder;
  friend class detail::Slot;
  [[nodiscard]] static NORIKV_EXPORT std::shared_ptr<detail::ScopeState> state_of(const Scope& scope);
  std::shared_ptr<detail::ScopeState> state_;
};

/// Options of the calls that take nothing but a scope: `when_room`, `sleep`, `drain`, `close` and `subscribe`.
struct ScopeOptions {
  ScopeRef scope{};  ///< When this scope ends, the call's functions are destroyed without being called again.
};

}  // namespace norikv
