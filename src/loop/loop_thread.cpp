#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <utility>

#include <uv.h>

#include "loop/event_loop.hpp"
#include "platform/process.hpp"
#include "platform/thread.hpp"

namespace norikv::loop {
namespace {

struct CloseLoop {
  void operator()(uv_loop_t* loop) const {
    if (uv_loop_close(loop) != 0) {
      std::fputs("norikv: handles were left on the client's own loop:\n", stderr);
      uv_print_all_handles(loop, stderr);
      std::abort();  // libuv would use freed memory
    }
    delete loop;
  }
};
using OwnedLoop = std::unique_ptr<uv_loop_t, CloseLoop>;

}  // namespace

/// Owned by the `LoopThread`. The thread owns the loop from its start on, so that nothing here is touched when it ends:
/// `keep_alive` may own this object.
struct LoopThread::State {
  OwnedLoop unstarted;
  uv_loop_t* loop = nullptr;
  std::mutex starting;  // held until `thread` is written
  platform::Thread thread;
  bool joinable = false;
};

namespace {

/// Once the thread has started, it destroys this object.
struct LoopBody final : platform::Thread::Body {
  LoopBody(OwnedLoop own_loop, std::shared_ptr<void> owner, std::mutex& start_mutex)
      : loop(std::move(own_loop)), keep_alive(std::move(owner)), starting(start_mutex) {}

  OwnedLoop loop;
  std::shared_ptr<void> keep_alive;
  std::mutex& starting;

  void run() override {
    const std::unique_ptr<LoopBody> self{this};
    { const std::lock_guard started(starting); }
    platform::name_this_thread("norikv-loop");
    while (uv_run(loop.get(), UV_RUN_DEFAULT) != 0) continue;  // ignore uv_stop
    loop.reset();
    keep_alive.reset();
  }
};

}  // namespace

LoopThread::LoopThread(std::unique_ptr<State> state) : state_(std::move(state)) {}

LoopThread::~LoopThread() {
  join();
  // If the thread never started, pending close callbacks still have to run.
  if (state_->unstarted) uv_run(state_->unstarted.get(), UV_RUN_DEFAULT);
}

std::unique_ptr<LoopThread> LoopThread::create(int& error) {
  // libuv aborts if a process's first loop gets its descriptors for epoll and io_uring, and then no pipe for signals.
  error = platform::try_descriptors(4);
  if (error != 0) return nullptr;
  auto loop = std::make_unique<uv_loop_t>();
  error = uv_loop_init(loop.get());
  if (error != 0) return nullptr;
  auto state = std::make_unique<State>();
  state->loop = loop.get();
  state->unstarted.reset(loop.release());
  return std::unique_ptr<LoopThread>(new LoopThread(std::move(state)));
}

uv_loop_s* LoopThread::loop() noexcept { return state_->loop; }

int LoopThread::start(std::shared_ptr<void> keep_alive) {
  const std::lock_guard starting(state_->starting);
  auto body = std::make_unique<LoopBody>(std::move(state_->unstarted), std::move(keep_alive), state_->starting);
  // The application's threads are to handle the signals.
  const platform::SignalsBlocked blocked{platform::SignalsBlocked::Which::all_but_diagnostics};
  if (const int error = state_->thread.start(*body); error != 0) {
    state_->unstarted = std::move(body->loop);
    return error;
  }
  static_cast<void>(body.release());  // now owned by the thread
  state_->joinable = true;
  return 0;
}

void LoopThread::join() {
  if (std::exchange(state_->joinable, false)) state_->thread.join();
}

void LoopThread::abandon() noexcept { state_->joinable = false; }

}  // namespace norikv::loop
