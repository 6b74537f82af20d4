#include <norikv/admin.hpp>
#include <norikv/client.hpp>
#include <norikv/detail/failed.hpp>
#include <norikv/vectors.hpp>
#include <norikv/watch.hpp>

#include <atomic>
#include <utility>

#include "client/client_core.hpp"
#include "client/requests/validation.hpp"
#include "loop/event_loop.hpp"
#include "util/make_error.hpp"

// The public API: forwards to ClientCore. A moved-from client has no core.
namespace norikv {
namespace {

template <class Outcome>
void fail_closed(UniqueFunction<void(Outcome)>& callback, std::size_t keys = 1) {
  if (!callback) return;
  callback(detail::Failed<Outcome>::with(util::make_error(ErrorCode::closed, "the client was moved from"), keys));
}

}  // namespace

struct Client::Impl {
  std::shared_ptr<detail::ClientCore> core;
  std::unique_ptr<loop::LoopThread> thread;  // null on a borrowed loop
  std::atomic<bool> close_was_called{false};

  ~Impl() {
    if (core->forked()) {
      // A forked child must not touch the parent's threads or connections, so leak them.
      if (thread != nullptr) thread->abandon();
      static_cast<void>(new std::shared_ptr<detail::ClientCore>(std::move(core)));
      return;
    }
    // The shortest grace period applies, so the longest one leaves an earlier close as it is. The call is still needed
    // if the application has closed the client's handles since then.
    if (close_was_called)
      core->close({.grace = max_duration}, {});
    else if (thread != nullptr)
      core->close_after_turn({});
    else
      core->close({.grace = Duration{0}}, {});
    if (thread != nullptr) thread->join();  // callbacks may still use the core, so destroy it after the join
  }
};

Result<Client> Client::create(uv_loop_s* loop, ClientOptions options) {
  if (loop == nullptr)
    return tl::make_unexpected(
        util::make_error(ErrorCode::invalid_argument,
                         "the loop is null; uv_default_loop() returns null in a process with too many open files"));
  auto core = detail::ClientCore::create(loop, detail::ClientCore::LoopKind::borrowed, std::move(options));
  if (!core) return tl::make_unexpected(std::move(core.error()));
  return Client{std::unique_ptr<Impl>(new Impl{std::move(*core), nullptr})};
}

Result<Client> Client::create(ClientOptions options) {
  client::normalize(options);
  if (std::optional<Error> error = client::check(options)) return tl::make_unexpected(std::move(*error));
  int error = 0;
  std::unique_ptr<loop::LoopThread> thread = loop::LoopThread::create(error);
  if (thread == nullptr) {
    return tl::make_unexpected(
        util::make_error(ErrorCode::unavailable, "can't create an event loop: " + loop::error_text(error)));
  }
  auto core = detail::ClientCore::create(thread->loop(), detail::ClientCore::LoopKind::owned, std::move(options));
  if (!core) return tl::make_unexpected(std::move(core.error()));
  error = thread->start(*core);
  if (error != 0) {
    (*core)->close({.grace = Duration{0}}, {});  // completed by ~LoopThread
    return tl::make_unexpected(util::make_error(
        ErrorCode::unavailable,
        "can't start a thread: " + loop::error_text(error) + " (check ulimit -u and the container's process limit)"));
  }
  return Client{std::unique_ptr<Impl>(new Impl{std::move(*core), std::move(thread)})};
}

Client::Client(std::unique_ptr<Impl> impl) noexcept : impl_(std::move(impl)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;

Client::~Client() {
  delete impl_.get();  // unique_ptr may null itself first, but callbacks use impl_ during ~Impl
  static_cast<void>(impl_.release());
}

Operation Client::put(std::string_view key, std::string_view value, PutOptions options, PutCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback), Operation{};
  return {impl_->core, impl_->core->submit(impl_->core->drafts().put(key, value, options), std::move(callback))};
}

Operation Client::put(std::string_view key, std::string_view value, PutCallback callback) {
  return put(key, value, {}, std::move(callback));
}

Operation Client::get(std::string_view key, GetOptions options, GetCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback), Operation{};
  return {impl_->core, impl_->core->submit(impl_->core->drafts().get(key, options), std::move(callback))};
}

Operation Client::get(std::string_view key, GetCallback callback) { return get(key, {}, std::move(callback)); }

Operation Client::get_many(const Keys& keys, GetOptions options, GetManyCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback, keys.size()), Operation{};
  return {impl_->core, impl_->core->get_many(keys, std::move(options), std::move(callback))};
}

Operation Client::get_many(const Keys& keys, GetManyCallback callback) {
  return get_many(keys, {}, std::move(callback));
}

Operation Client::remove(std::string_view key, RemoveOptions options, RemoveCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback), Operation{};
  return {impl_->core, impl_->core->submit(impl_->core->drafts().remove(key, options), std::move(callback))};
}

Operation Client::remove(std::string_view key, RemoveCallback callback) { return remove(key, {}, std::move(callback)); }

Operation Client::put_many(EntrySource entries, BulkOptions options, BulkCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback), Operation{};
  return {impl_->core, impl_->core->put_many(std::move(entries), std::move(options), std::move(callback))};
}

Operation Client::put_many(EntrySource entries, BulkCallback callback) {
  return put_many(std::move(entries), {}, std::move(callback));
}

Operation Client::remove_many(KeySource keys, BulkOptions options, BulkCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback), Operation{};
  return {impl_->core, impl_->core->remove_many(std::move(keys), std::move(options), std::move(callback))};
}

Operation Client::remove_many(KeySource keys, BulkCallback callback) {
  return remove_many(std::move(keys), {}, std::move(callback));
}

Operation Client::update(std::string_view key, UpdateOptions options, UpdateFunction function,
                         UpdateCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback), Operation{};
  return {impl_->core, impl_->core->update(key, options, std::move(function), std::move(callback))};
}

Operation Client::update(std::string_view key, UpdateFunction function, UpdateCallback callback) {
  return update(key, {}, std::move(function), std::move(callback));
}

Result<void> Client::set_nodes(std::vector<std::string> nodes) {
  if (impl_ == nullptr) return tl::make_unexpected(util::make_error(ErrorCode::closed, "the client was moved from"));
  return impl_->core->set_nodes(std::move(nodes));
}

Vectors Client::vectors() const { return Vectors{core()}; }
Admin Client::admin() const { return Admin{core()}; }

void Client::wait_ready(ReadyOptions options, ReadyCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback);
  impl_->core->wait_ready(std::move(options), std::move(callback));
}

std::shared_ptr<const ClusterView> Client::cluster() const {
  return impl_ == nullptr ? std::make_shared<const ClusterView>() : impl_->core->cluster();
}

bool Client::has_room() const noexcept { return impl_ != nullptr && impl_->core->has_room(); }

void Client::when_room(std::size_t operations, ScopeOptions options, ReadyCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback);
  impl_->core->when_room(operations, std::move(options.scope), std::move(callback));
}

void Client::when_room(std::size_t operations, ReadyCallback callback) {
  when_room(operations, {}, std::move(callback));
}

Operation Client::sleep(ClampedDuration duration, ScopeOptions options, ReadyCallback callback) {
  if (impl_ == nullptr) return fail_closed(callback), Operation{};
  return {impl_->core, impl_->core->sleep(duration, std::move(options.scope), std::move(callback))};
}

Operation Client::sleep(ClampedDuration duration, ReadyCallback callback) {
  return sleep(duration, {}, std::move(callback));
}

Stats Client::stats() const { return impl_ == nullptr ? Stats{} : impl_->core->stats(); }

void Client::ref() {
  if (impl_ != nullptr) impl_->core->set_ref(true);
}

void Client::unref() {
  if (impl_ != nullptr) impl_->core->set_ref(false);
}

void Client::post(Task task) {
  if (impl_ != nullptr) impl_->core->post(std::move(task));
}

void Client::post_scoped(ScopeRef scope, Task task) {
  detail::ClientCore::tie_task(scope, task);
  post(std::move(task));
}

bool Client::on_loop_thread() const noexcept { return impl_ != nullptr && impl_->core->on_loop_thread(); }

bool Client::owns(const uv_handle_s* handle) const noexcept { return impl_ != nullptr && impl_->core->owns(handle); }

Result<void> Client::set_tls(TlsOptions options) {
  if (impl_ == nullptr) return tl::make_unexpected(util::make_error(ErrorCode::closed, "the client was moved from"));
  return impl_->core->set_tls(options);
}

void Client::drain(ScopeOptions options, Task callback) {
  if (impl_ != nullptr) return impl_->core->drain(std::move(options.scope), std::move(callback));
  if (callback) callback();
}

void Client::drain(Task callback) { drain({}, std::move(callback)); }

void Client::close(CloseOptions options, Task callback) {
  if (impl_ != nullptr) {
    impl_->close_was_called = true;
    return impl_->core->close(options, std::move(callback));
  }
  if (callback) callback();
}

void Client::close(Task callback) { close({}, std::move(callback)); }

void Client::close(CloseOptions options, ScopeOptions scope_options, Task callback) {
  detail::ClientCore::tie_task(scope_options.scope, callback);
  close(options, std::move(callback));
}

std::shared_ptr<detail::ClientCore> Client::core() const { return impl_ == nullptr ? nullptr : impl_->core; }

void Operation::cancel() const noexcept {
  if (const auto core = core_.lock()) core->cancel(id_);
}

}  // namespace norikv
