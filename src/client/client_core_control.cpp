#include <algorithm>
#include <utility>

#include "client/client_core.hpp"
#include "client/connections/tls.hpp"
#include "client/requests/refusals.hpp"

// API calls other than operations: forwards them from any thread to the loop.
namespace norikv::detail {

void ClientCore::wait_ready(ReadyOptions options, ReadyCallback callback) {
  ScopeMember* const member = tie_to(options.scope, callback);
  Result<TimePoint> deadline = client::deadline_of(options.timeout, std::nullopt, options_.timeout, now());
  enter([this, member, need = options.need, deadline = std::move(deadline),
         callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) return fail(callback, closed_error());
    if (deadline) {
      const std::uint64_t id = session_.wait_ready(need, *deadline, std::move(callback), now());
      if (!join(member, {Tied::Kind::readiness, id})) session_.cancel_wait(id);
      return;
    }
    session_.deliver(core::ReadyResult{std::move(callback), tl::make_unexpected(std::move(deadline.error()))});
  });
}

std::uint64_t ClientCore::sleep(ClampedDuration duration, ScopeRef scope, ReadyCallback callback) {
  ScopeMember* const member = tie_to(scope, callback);
  const std::uint64_t id = next_operation_.fetch_add(1, std::memory_order_relaxed);
  const TimePoint until = now() + duration;
  enter([this, id, member, until, callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) return fail(callback, closed_error());
    session_.sleep(core::OpId{id}, until, std::move(callback));
    if (!join(member, {Tied::Kind::operation, id})) session_.cancel(core::OpId{id}, now());
  });
  return id;
}

void ClientCore::ask_fail_fast(UniqueFunction<void(Result<void>, Duration)> callback) {
  enter([this, callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) return callback(tl::make_unexpected(closed_error()), Duration{0});
    session_.defer([this, callback = std::move(callback)]() mutable {
      const TimePoint time = now();
      const std::optional<TimePoint> cutoff = session_.fail_fast_cutoff(time);
      if (!cutoff) return callback(Result<void>{}, Duration{0});
      callback(tl::make_unexpected(session_.outage_error()), time - std::min(*cutoff, time));
    });
  });
}

void ClientCore::name_slow_loop(Error& error, std::string_view key) const {
  client::Draft draft = drafts().put(key, {}, {});
  session_.leader_table().locate_new(draft.request);
  core::name_slow_loop(error, session_.timer_lateness(draft.request.place().lane, now()));
}

void ClientCore::run_after_close(Task& callback) {
  if ((forked() || !shutdown_.run_last(callback)) && callback) callback();
}

void ClientCore::drain(ScopeRef scope, Task callback) {
  std::weak_ptr<ScopedTask> tied = tie_task(scope, callback);
  enter([this, tied = std::move(tied), callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) return run_after_close(callback);
    if (const auto scoped = tied.lock()) {
      discard_with_scope(*scoped->member, [tied] {
        if (const auto waiting = tied.lock()) waiting->discard();
      });
    }
    session_.drain(std::move(callback));
  });
}

void ClientCore::post(Task task) {
  if (forked()) return;
  enter_later([this, task = std::move(task)](Context context) mutable {
    if (context == Context::after_close) return static_cast<void>(shutdown_.run_last(task));
    if (task) run_user_code([&] { task(); });
  });
}

void ClientCore::count_shards() {
  enter([this](Context context) {
    if (context == Context::on_loop) session_.count_shards();
  });
}

Result<void> ClientCore::set_nodes(std::vector<std::string> nodes) {
  if (forked()) return tl::make_unexpected(closed_by_fork());
  if (std::optional<Error> wrong = client::check_nodes(nodes)) return tl::make_unexpected(std::move(*wrong));
  client::trim(nodes);
  enter([this, nodes = std::move(nodes)](Context context) {
    if (context == Context::on_loop && !shutdown_.begun()) session_.set_nodes(nodes, now());
  });
  return {};
}

void ClientCore::close(CloseOptions options, Task callback) {
  const Duration period = options.grace.value_or(options_.timeout);
  enter([this, period, callback = std::move(callback)](Context context) mutable {
    if (context == Context::after_close) return run_after_close(callback);
    shutdown_.add_callback(std::move(callback));
    begin_close(period);
  });
}

/// Short programs would otherwise never record the number of shards, and each of them would need the lock.
void ClientCore::close_after_turn(Task callback) {
  enter([this, callback = std::move(callback)](Context context) mutable {
    constexpr Duration longest_turn = std::chrono::seconds{5};
    if (context == Context::after_close) return run_after_close(callback);
    shutdown_.add_callback(std::move(callback));
    begin_close(session_.has_work_of_user() ? Duration{0} : longest_turn);
  });
}

void ClientCore::ask_awaits_openings(UniqueFunction<void(bool)> callback) {
  enter([this, callback = std::move(callback)](Context context) mutable {
    callback(context == Context::on_loop && session_.awaits_openings());
  });
}

void ClientCore::expect_program_to_stay() {
  enter([this](Context context) {
    if (context == Context::on_loop) session_.expect_program_to_stay();
  });
}

void ClientCore::set_ref(bool keep_alive) {
  enter([this, keep_alive](Context context) {
    if (context == Context::on_loop && hold_ != Hold::always) hold_ = keep_alive ? Hold::until_unref : Hold::while_busy;
  });
}

void ClientCore::on_token(core::AskId id, tl::expected<Token, std::string> answer) {
  enter([this, id, answer = std::move(answer)](Context context) mutable {
    if (context == Context::on_loop) session_.on_token(id, std::move(answer), now());
  });
}

Result<void> ClientCore::set_tls(const TlsOptions& options) {
  if (forked()) return tl::make_unexpected(closed_by_fork());
  Result<core::TlsMaterial> material = client::load(options);
  if (!material) return tl::make_unexpected(std::move(material.error()));
  auto watcher = client::TlsWatcher::start({options, *material});
  if (!watcher) return tl::make_unexpected(std::move(watcher.error()));
  Result<void> result;
  enter([this, &result, material = std::move(*material), watcher = std::move(*watcher)](Context context) mutable {
    if (context == Context::after_close) {
      result = tl::make_unexpected(closed());  // safe: only this branch is sure to run before set_tls returns
    } else if (!shutdown_.begun()) {
      tls_->watch(std::move(watcher));
      transport_->secure(material);
      session_.on_new_tls_settings(now());
      session_.reopen_streams(now());
    }
  });
  return result;
}

}  // namespace norikv::detail
