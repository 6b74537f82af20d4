#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "client/client_core.hpp"
#include "client/requests/refusals.hpp"
#include "flow/errors.hpp"
#include "util/trace_context.hpp"

// How operations enter the session: admitted and encoded on the user's thread, then handed to the loop's.
namespace norikv::detail {
namespace {

/// One task for the next few things that have a function to discard them. A delivery for each would need megabytes of
/// new memory for a scope with many subscriptions.
Task take_discards(std::vector<Tied>::iterator& next, std::vector<Tied>::iterator end) {
  constexpr std::size_t most = 16;
  std::vector<std::function<void()>> discards;
  for (; next != end && next->kind == Tied::Kind::other && discards.size() < most; ++next)
    discards.push_back(std::move(next->discard));
  return [discards = std::move(discards)] {
    for (const auto& discard : discards) discard();
  };
}

}  // namespace

Error ClientCore::closed_error() const { return forked() ? closed_by_fork() : closed(); }

// noexcept because the operation is already admitted: an exception would leak its capacity.
std::shared_ptr<const TraceContext> ClientCore::trace() const noexcept {
  return options_.trace_context ? util::well_formed(options_.trace_context()) : nullptr;
}

std::uint64_t ClientCore::start(client::Draft& draft, ScopeMember* member, core::Callback&& callback) {
  if (forked()) {
    core::invoke_callback(callback, tl::make_unexpected(closed_by_fork()));
    return 0;
  }
  if (member != nullptr && member->scope_ended()) {
    refuse(draft.request, scope_ended, std::move(callback));
    return 0;
  }
  if (draft.invalid) {
    refuse(
        draft.request, [error = std::move(*draft.invalid)] { return error; }, std::move(callback));
    return 0;
  }
  if (const auto admitted = flow_.submitter().admit(draft.request); !admitted) {
    if (admitted.error() == flow::Admission::Full::client) filled_up();
    const bool writes = draft.request.effect() == core::Effect::write;
    const auto make_error = [this, what = admitted.error(), writes, lane = draft.request.place().lane] {
      Error error = flow::error_of(what);
      if (writes) core::name_slow_loop(error, session_.timer_lateness(lane, now()));
      return error;
    };
    refuse(draft.request, make_error, std::move(callback));
    return 0;
  }
  used_room();
  draft.request.payload = std::make_shared<const std::string>(draft.encode());

  const std::uint64_t id = next_operation_.fetch_add(1, std::memory_order_relaxed);
  draft.request.id = core::OpId{id};
  draft.request.trace = trace();
  enter(
      [this, id, member, request = std::move(draft.request), callback = std::move(callback)](Context context) mutable {
        if (context == Context::after_close) {
          admission_.withdraw(request.ticket);
          return core::invoke_callback(callback, tl::make_unexpected(closed()));
        }
        if (!join(member, {Tied::Kind::operation, id})) return reject_for_ended_scope(request, std::move(callback));
        flow_.submitter().submit(std::move(request), std::move(callback), now());
      });
  return id;
}

template <class MakeError>
void ClientCore::refuse(core::Request& request, MakeError error, core::Callback callback) {
  const OperationKind kind = request.kind();
  request.conditional.reset();  // leaves the callback as last owner of the update function, to destroy it on the loop
  enter_later([this, kind, error = std::move(error), callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) return core::invoke_callback(callback, tl::make_unexpected(closed()));
    session_.refuse(std::move(callback), error(), kind, now());
    made_room();  // its brief reservation may have blocked a when_room waiter
  });
}

std::uint64_t ClientCore::update(std::string_view key, const UpdateOptions& options, UpdateFunction function,
                                 UpdateCallback callback) {
  client::Draft draft = drafts().update(key, options, function);
  // The callback keeps the function too, so that it is destroyed on the loop's thread even if the request is refused.
  struct Kept {
    UpdateFunction function;
    std::optional<std::string> value{};  // after the latest round
  };
  auto kept = std::make_shared<Kept>(std::move(function));
  draft.request.conditional->update = [kept, scope = options.scope.state_](const std::optional<Entry>& found) {
    const auto over = [&] { return scope != nullptr && scope->ended(); };
    if (over()) return Change::keep();
    Change change = kept->function(found);
    kept->value = change.value();
    if (found && !change.value()) kept->value = found->value;
    return over() ? Change::keep() : change;  // the function may have ended the scope
  };
  callback = [kept = std::move(kept), callback = std::move(callback)](Result<Updated> updated) mutable {
    if (updated) updated->value = std::move(kept->value);
    if (callback) callback(std::move(updated));
  };
  return submit(std::move(draft), std::move(callback));
}

// --- scopes and cancellation ---

bool ClientCore::join(ScopeMember* member, Tied tied) {
  return member == nullptr || member->join(weak_from_this(), this, std::move(tied));
}

void ClientCore::discard_with_scope(ScopeMember& member, const std::function<void()>& discard) {
  if (!join(&member, {Tied::Kind::other, 0, discard})) session_.defer(discard);
}

std::weak_ptr<ScopedTask> ClientCore::tie_task(ScopeRef& scope, Task& task) {
  if (scope.state_ == nullptr) return {};
  auto scoped = std::make_shared<ScopedTask>();
  scoped->member.emplace(std::move(scope.state_));
  scoped->task = std::exchange(task, [scoped] { scoped->run(); });
  return scoped;
}

void ClientCore::reject_for_ended_scope(const core::Request& request, core::Callback callback) {
  admission_.release(request.ticket);
  made_room();
  session_.refuse(std::move(callback), scope_ended(), request.kind(), now());
}

void ClientCore::cancel(std::uint64_t id) {
  if (id == 0) return;
  enter([this, id](Context context) {
    if (context == Context::on_loop) flow_.cancel(id, now());
  });
}

void ClientCore::on_scope_end(std::vector<Tied> tied) {
  enter([this, tied = std::move(tied)](Context context) mutable {
    if (context != Context::on_loop) return;
    for (auto next = tied.begin(); next != tied.end();) {
      if (next->kind == Tied::Kind::readiness) {
        session_.cancel_wait(next++->id);
      } else if (next->kind == Tied::Kind::operation) {
        flow_.cancel(next++->id, now());
      } else {
        session_.defer(take_discards(next, tied.end()));
      }
    }
  });
}

}  // namespace norikv::detail
