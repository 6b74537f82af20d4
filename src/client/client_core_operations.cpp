#include <memory>
#include <utility>

#include "client/client_core.hpp"
#include "client/refusals.hpp"
#include "util/trace_context.hpp"

// How operations enter the session: admitted and encoded on the user's thread, then handed to the loop's.
namespace norikv::detail {
namespace {

constexpr std::string_view client_full = "the client is full (LimitOptions); see has_room and when_room";
constexpr std::string_view node_full =
    "too many operations wait for the node that leads this shard (LimitOptions::queued_per_node)";
constexpr std::string_view node_bytes_full =
    "the operations for the node that leads this shard hold half of LimitOptions::bytes, which is the limit per node";

Error full(core::Admission::Full what) {
  using Full = core::Admission::Full;
  const std::string_view part = what == Full::node ? node_full : node_bytes_full;
  return client::make_error(ErrorCode::overloaded, what == Full::client ? client_full : part);
}

Error scope_ended() { return client::make_error(ErrorCode::cancelled, "the operation's scope has ended"); }

// noexcept because the operation is already admitted: an exception would leak its capacity.
std::shared_ptr<const TraceContext> trace_of(const std::function<TraceContext()>& hook) noexcept {
  return hook ? util::well_formed(hook()) : nullptr;
}

/// Collects the results of one `get_many`, and calls back after the last one. [loop thread]
class Gathering {
 public:
  Gathering(std::size_t keys, GetManyCallback callback)
      : results_(keys), missing_(keys), callback_(std::move(callback)) {}

  void take(std::size_t place, Result<std::optional<Entry>> result) {
    results_[place] = std::move(result);
    if (--missing_ == 0 && callback_) callback_(std::move(results_));
  }

 private:
  std::vector<Result<std::optional<Entry>>> results_;
  std::size_t missing_;
  GetManyCallback callback_;
};

}  // namespace

std::uint64_t ClientCore::start(client::Draft& draft, ScopeMember* member, core::Callback&& callback) {
  if (forked()) return core::invoke_callback(callback, tl::make_unexpected(closed_by_fork())), 0;
  if (member != nullptr && member->scope_ended()) return refuse(draft.request, scope_ended, std::move(callback)), 0;
  if (draft.invalid)
    return refuse(
               draft.request, [error = std::move(*draft.invalid)] { return error; }, std::move(callback)),
           0;
  if (const auto admitted = admit(draft); !admitted)
    return refuse(
               draft.request, [what = admitted.error()] { return full(what); }, std::move(callback)),
           0;

  const std::uint64_t id = next_operation_.fetch_add(1, std::memory_order_relaxed);
  draft.request.id = core::OpId{id};
  draft.request.trace = trace_of(options_.trace_context);
  enter(
      [this, id, member, request = std::move(draft.request), callback = std::move(callback)](Context context) mutable {
        if (context == Context::after_close) {
          admission_.withdraw(request.ticket);
          return core::invoke_callback(callback, tl::make_unexpected(closed()));
        }
        if (!join(member, {Tied::Kind::operations, id})) return reject_for_ended_scope(request, std::move(callback));
        session_.submit(std::move(request), std::move(callback), now());
      });
  return id;
}

tl::expected<void, core::Admission::Full> ClientCore::admit(client::Draft& draft) {
  core::Request& request = draft.request;
  const auto write = request.effect() == core::Effect::write ? std::optional{request.place()} : std::nullopt;
  const auto ticket = admission_.try_admit(request.ticket.bytes, request.shard, write);
  if (!ticket) {
    if (ticket.error() == core::Admission::Full::client) filled_up();
    return tl::make_unexpected(ticket.error());
  }
  request.ticket = *ticket;
  used_room();
  request.payload = std::make_shared<const std::string>(draft.encode());
  return {};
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
  auto kept = std::make_shared<UpdateFunction>(std::move(function));
  draft.request.conditional->update = [kept, scope = options.scope.state_](const std::optional<Entry>& found) {
    const auto over = [&] { return scope != nullptr && scope->ended(); };
    if (over()) return Change::keep();
    Change change = (*kept)(found);
    return over() ? Change::keep() : change;  // the function may have ended the scope
  };
  callback = [kept = std::move(kept), callback = std::move(callback)](Result<Updated> updated) mutable {
    if (callback) callback(std::move(updated));
  };
  return submit(std::move(draft), std::move(callback));
}

// --- many gets with one callback ---

void ClientCore::fail_all(GetManyCallback& callback, std::size_t keys, const Error& error) {
  if (callback) callback(std::vector<Result<std::optional<Entry>>>(keys, tl::make_unexpected(error)));
}

std::uint64_t ClientCore::get_many(const Keys& keys, GetOptions options, GetManyCallback callback) {
  ScopeMember* const member = tie_to(options.scope, callback);
  if (forked()) return fail_all(callback, keys.size(), closed_by_fork()), 0;
  const std::uint64_t first = keys.size() == 0 ? 0 : next_operation_.fetch_add(keys.size(), std::memory_order_relaxed);
  // Submit all keys as one input, so that a concurrent close rejects either all or none of them.
  enter([this, member, first, requests = requests_of(keys, options, first),
         callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) {
      for (const Result<core::Request>& request : requests) {
        if (request) admission_.withdraw(request->ticket);
      }
      return fail_all(callback, requests.size(), closed());
    }
    submit_many(first, std::move(requests), member, std::move(callback));
  });
  return first;
}

std::vector<Result<core::Request>> ClientCore::requests_of(const Keys& keys, const GetOptions& options,
                                                           std::uint64_t first) {
  const client::Drafts make = drafts();
  const std::shared_ptr<const TraceContext> trace = trace_of(options_.trace_context);
  std::vector<Result<core::Request>> requests;
  requests.reserve(keys.size());
  for (const std::string_view key : keys) {
    client::Draft draft = make.get(key, options);
    draft.request.id = core::OpId{first + requests.size()};
    draft.request.trace = trace;
    if (draft.invalid) {
      requests.emplace_back(tl::make_unexpected(std::move(*draft.invalid)));
    } else if (const auto admitted = admit(draft); !admitted) {
      requests.emplace_back(tl::make_unexpected(full(admitted.error())));
    } else {
      requests.emplace_back(std::move(draft.request));
    }
  }
  return requests;
}

void ClientCore::submit_many(std::uint64_t first, std::vector<Result<core::Request>> requests, ScopeMember* member,
                             GetManyCallback callback) {
  if (requests.empty()) {
    return session_.defer([callback = std::move(callback)]() mutable {
      if (callback) callback({});
    });
  }
  const bool goes = join(member, {Tied::Kind::operations, first, requests.size()});
  const auto gathering = std::make_shared<Gathering>(requests.size(), std::move(callback));
  for (std::size_t place = 0; place < requests.size(); ++place) {
    GetCallback one = [gathering, place](Result<std::optional<Entry>> result) {
      gathering->take(place, std::move(result));
    };
    Result<core::Request>& request = requests[place];
    if (!request) {
      session_.refuse(std::move(one), std::move(request.error()), OperationKind::get, now());
      made_room();  // its brief reservation may have blocked a when_room waiter
    } else if (!goes) {
      reject_for_ended_scope(*request, std::move(one));
    } else {
      session_.submit(std::move(*request), std::move(one), now());
    }
  }
}

// --- scopes and cancellation ---

bool ClientCore::join(ScopeMember* member, Tied tied) {
  return member == nullptr || member->join(weak_from_this(), this, tied);
}

void ClientCore::reject_for_ended_scope(const core::Request& request, core::Callback callback) {
  admission_.release(request.ticket);
  made_room();
  session_.refuse(std::move(callback), scope_ended(), request.kind(), now());
}

void ClientCore::cancel(std::uint64_t first, std::uint64_t count) {
  if (forked() || first == 0) return;
  enter([this, first, count](Context context) {
    if (context != Context::on_loop) return;
    // Newest first: cancelling an older operation would otherwise let one queued behind it be sent.
    for (std::uint64_t id = first + count; id-- > first;) session_.cancel(core::OpId{id}, now());
  });
}

void ClientCore::cancel(std::vector<Tied> tied) {
  if (forked()) return;
  enter([this, tied = std::move(tied)](Context context) {
    if (context != Context::on_loop) return;
    for (const Tied& it : tied) {
      if (it.kind == Tied::Kind::readiness) {
        session_.cancel_wait(it.first);
      } else {
        for (std::uint64_t id = it.first + it.count; id-- > it.first;) session_.cancel(core::OpId{id}, now());
      }
    }
  });
}

}  // namespace norikv::detail
