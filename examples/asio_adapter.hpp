// Lets an asio::awaitable wait for a client that has its own thread. Call it as `co_await get(client, "key")`.
//
// - The coroutine resumes on its own executor.
// - Asio's cancellation works, as in `get(client, "key") || timer.async_wait(asio::use_awaitable)`. If the timer fires
//   first, `get` fails with `cancelled`. If several threads run the io_context, cancellation requires a strand.
// - You may destroy the io_context before the client. That destroys the suspended coroutines, and their pending results
//   are discarded.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include <asio.hpp>

#include <norikv/client.hpp>

using Found = norikv::Result<std::optional<norikv::Entry>>;

/// Owns the callbacks that refer to one io_context, so that none of them outlives it.
class PendingGets : public asio::execution_context::service {
 public:
  using key_type = PendingGets;
  explicit PendingGets(asio::execution_context& owner) : service(owner) {}

  /// The result calls `callback`, unless the io_context has been destroyed by then.
  norikv::GetCallback hold(norikv::GetCallback callback) {
    const std::lock_guard lock{state_->mutex};
    const auto held = state_->callbacks.insert(state_->callbacks.end(), std::move(callback));
    return [state = state_, held](Found found) {
      const std::lock_guard until_posted{state->mutex};
      if (state->is_shut_down) return;
      (*held)(std::move(found));
      state->callbacks.erase(held);
    };
  }

 private:
  struct State {
    std::mutex mutex;
    std::list<norikv::GetCallback> callbacks;
    bool is_shut_down = false;
  };

  // The destructor of the io_context calls this before it destroys anything.
  void shutdown() override {
    std::list<norikv::GetCallback> abandoned;  // their destructors run without the lock
    const std::lock_guard lock{state_->mutex};
    state_->is_shut_down = true;
    abandoned.swap(state_->callbacks);
  }

  std::shared_ptr<State> state_ = std::make_shared<State>();
};

inline asio::awaitable<Found> get(norikv::Client& client, std::string key) {
  const auto start = [&](auto handler) {
    // The slot is set first, because the coroutine may resume as soon as the get has started.
    const auto operation = std::make_shared<norikv::Operation>();
    auto slot = asio::get_associated_cancellation_slot(handler);
    if (slot.is_connected()) slot.assign([operation](asio::cancellation_type) { operation->cancel(); });

    auto work = asio::make_work_guard(asio::get_associated_executor(handler));
    auto& pending = asio::use_service<PendingGets>(asio::query(work.get_executor(), asio::execution::context));
    auto resume = [handler = std::move(handler), work](Found found) mutable {
      asio::post(work.get_executor(), std::bind_front(std::move(handler), std::move(found)));
    };
    *operation = client.get(key, pending.hold(std::move(resume)));
  };
  co_return co_await asio::async_initiate<decltype(asio::use_awaitable), void(Found)>(start, asio::use_awaitable);
}
