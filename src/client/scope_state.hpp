#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include <norikv/fwd.hpp>
#include <norikv/scope.hpp>
#include <norikv/unique_function.hpp>

#include "util/fork.hpp"

namespace norikv::detail {

class ScopeState;

/// What is tied to a scope: an operation, a wait for readiness, or something else that has a function to discard it.
struct Tied {
  enum class Kind : std::uint8_t { operation, readiness, other };
  Kind kind = Kind::operation;
  std::uint64_t id = 0;
  /// Destroys the user's callback. It runs among the deliveries, and must do nothing if the callback is gone by then.
  std::function<void()> discard{};
};

/// A client or a subject, to which something of a scope belongs.
class ScopeObserver {
 public:
  /// `tied` has the newest first. [any thread]
  virtual void on_scope_end(std::vector<Tied> tied) = 0;

 protected:
  ~ScopeObserver() = default;
};

/// A callback's node in its scope's intrusive list. The callback owns it, so a completed operation unlinks itself. It
/// is linked on the loop's thread, when the session accepts the operation.
class ScopeMember {
 public:
  explicit ScopeMember(std::shared_ptr<ScopeState> scope) noexcept;
  ScopeMember(const ScopeMember&) = delete;
  ScopeMember& operator=(const ScopeMember&) = delete;
  ~ScopeMember();

  [[nodiscard]] const std::shared_ptr<ScopeState>& scope() const noexcept { return scope_; }
  [[nodiscard]] bool scope_ended() const noexcept;
  /// Joins the list, so that ending the scope cancels `tied`. Returns false if the scope has already ended.
  [[nodiscard]] bool join(std::weak_ptr<ScopeObserver> observer, const ScopeObserver* identity, Tied tied);
  /// Leaves the list. False if the scope has ended: then the callback must not be called.
  [[nodiscard]] bool leave() noexcept;

 private:
  friend class ScopeState;
  const std::shared_ptr<ScopeState> scope_;
  // guarded by the scope's mutex
  ScopeMember* previous_ = nullptr;
  ScopeMember* next_ = nullptr;
  std::weak_ptr<ScopeObserver> observer_;
  const ScopeObserver* identity_ = nullptr;
  Tied tied_;
  // the loop's thread
  bool joined_ = false;
};

/// State shared by a `Scope` and its callbacks. The mutex is held for a few instructions, except in `end`, which walks
/// the list once. [any thread]
class ScopeState {
 public:
  void end();
  [[nodiscard]] bool ended() const noexcept { return ended_.load(std::memory_order_acquire); }
  [[nodiscard]] std::size_t operations() const noexcept { return operations_.load(std::memory_order_relaxed); }

 private:
  friend class ScopeMember;
  const util::ProcessMark process_{};
  std::atomic<bool> ended_{false};
  std::atomic<std::size_t> operations_{0};
  std::mutex mutex_;
  ScopeMember* first_ = nullptr;  // in the order in which they joined
  ScopeMember* last_ = nullptr;
};

/// A user's callback and its place in a scope. Called once at most, and destroyed, on the loop's thread.
template <class Callback>
struct ScopedCallback {
  ScopedCallback(std::shared_ptr<ScopeState> scope, Callback users)
      : member(std::move(scope)), callback(std::move(users)) {}

  template <class Outcome>
  void operator()(Outcome&& outcome) {
    if (member.leave() && callback) callback(std::forward<Outcome>(outcome));
  }

  ScopeMember member;
  Callback callback;
};

/// Wraps `callback` so that it is skipped once the scope has ended. Returns the wrapper and its list node.
template <class Argument>
[[nodiscard]] std::pair<UniqueFunction<void(Argument)>, ScopeMember*> tie(std::shared_ptr<ScopeState> scope,
                                                                          UniqueFunction<void(Argument)> callback) {
  auto scoped = std::make_unique<ScopedCallback<UniqueFunction<void(Argument)>>>(std::move(scope), std::move(callback));
  ScopeMember* const member = &scoped->member;
  return {[scoped = std::move(scoped)](Argument result) { (*scoped)(std::move(result)); }, member};
}

/// A user's task and its place in a scope. The task can be discarded while its wrapper still waits in a queue.
struct ScopedTask {
  void run() {
    if (member && member->leave() && task) task();
  }
  void discard() {
    task = {};
    member.reset();
  }

  std::optional<ScopeMember> member;
  UniqueFunction<void()> task;
};

}  // namespace norikv::detail
