#include <norikv/scope.hpp>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/scope_state.hpp"

namespace norikv {

Scope::Scope() : state_(std::make_shared<detail::ScopeState>()) {}
Scope::Scope(Scope&&) noexcept = default;

Scope& Scope::operator=(Scope&& other) noexcept {
  if (this != &other) {
    end();
    state_ = std::move(other.state_);
  }
  return *this;
}

Scope::~Scope() { end(); }

void Scope::end() noexcept {
  if (state_ != nullptr) state_->end();
}

bool Scope::ended() const noexcept { return state_ == nullptr || state_->ended(); }

std::size_t Scope::operations() const noexcept { return state_ == nullptr ? 0 : state_->operations(); }

std::shared_ptr<detail::ScopeState> ScopeRef::state_of(const Scope& scope) {
  if (scope.state_ != nullptr) return scope.state_;
  // A moved-from scope counts as ended, which differs from having no scope.
  auto ended = std::make_shared<detail::ScopeState>();
  ended->end();
  return ended;
}

namespace detail {

ScopeMember::ScopeMember(std::shared_ptr<ScopeState> scope) noexcept : scope_(std::move(scope)) {
  scope_->operations_.fetch_add(1, std::memory_order_relaxed);
}

ScopeMember::~ScopeMember() {
  static_cast<void>(leave());
  scope_->operations_.fetch_sub(1, std::memory_order_relaxed);
}

bool ScopeMember::scope_ended() const noexcept { return scope_->ended(); }

bool ScopeMember::join(std::weak_ptr<ScopeObserver> observer, const ScopeObserver* identity, Tied tied) {
  const std::lock_guard lock{scope_->mutex_};
  if (scope_->ended()) return false;
  joined_ = true;
  observer_ = std::move(observer);
  identity_ = identity;
  tied_ = std::move(tied);
  previous_ = std::exchange(scope_->last_, this);
  (previous_ != nullptr ? previous_->next_ : scope_->first_) = this;
  return true;
}

bool ScopeMember::leave() noexcept {
  // Avoid the mutex if possible: in a forked child the thread that holds it may not exist.
  if (!joined_) return !scope_->ended();
  joined_ = false;
  const std::lock_guard lock{scope_->mutex_};
  (previous_ != nullptr ? previous_->next_ : scope_->first_) = next_;
  (next_ != nullptr ? next_->previous_ : scope_->last_) = previous_;
  return !scope_->ended();
}

void ScopeState::end() {
  if (ended()) return;
  if (process_.forked()) return ended_.store(true, std::memory_order_release);
  struct OfOneObserver {
    const ScopeObserver* identity;
    std::weak_ptr<ScopeObserver> observer;
    std::vector<Tied> tied;
  };
  std::vector<OfOneObserver> groups;
  {
    const std::lock_guard lock{mutex_};
    if (ended_.exchange(true, std::memory_order_acq_rel)) return;
    // The latest first, see `ClientCore::on_scope_end`.
    for (ScopeMember* member = last_; member != nullptr; member = member->previous_) {
      auto found = std::ranges::find(groups, member->identity_, &OfOneObserver::identity);
      if (found == groups.end()) found = groups.insert(found, {member->identity_, member->observer_, {}});
      found->tied.push_back(std::move(member->tied_));
    }
  }
  for (OfOneObserver& group : groups) {
    if (const auto observer = group.observer.lock()) observer->on_scope_end(std::move(group.tied));
  }
}

}  // namespace detail
}  // namespace norikv
