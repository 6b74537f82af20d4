#include "transport/h2/pump.hpp"

#include <utility>

#include "util/owned_handle.hpp"

namespace norikv::transport::h2 {
namespace {

using IdleHandle = util::OwnedHandle<uv_idle_t, Pump>;
using CheckHandle = util::OwnedHandle<uv_check_t, Pump>;

template <class Handle>
uv_handle_t* base(Handle& handle) noexcept {
  return reinterpret_cast<uv_handle_t*>(&handle);
}

}  // namespace

struct Pump::Handles {
  explicit Handles(Pump& pump) : idle(pump), check(pump) {}
  IdleHandle idle;
  CheckHandle check;
  [[nodiscard]] bool closing() noexcept { return uv_is_closing(base(idle)) != 0 || uv_is_closing(base(check)) != 0; }
};

Pump::~Pump() {
  for (Handles* handles : all_) delete handles;
}

void Pump::open() {
  if (handles_ != nullptr) {
    for (uv_handle_t* handle : {base(handles_->idle), base(handles_->check)}) {
      loop_.remove_handle(handle);
      if (uv_is_closing(handle) == 0) uv_close(handle, nullptr);  // the host has closed only the other one
    }
  }
  handles_ = new Handles{*this};
  all_.push_back(handles_);
  uv_idle_init(loop_.raw(), &handles_->idle);
  uv_check_init(loop_.raw(), &handles_->check);
  for (uv_handle_t* handle : {base(handles_->idle), base(handles_->check)}) {
    uv_unref(handle);
    loop_.add_handle(handle);
  }
}

void Pump::request() {
  if (requested_ && !handles_->closing()) return;
  requested_ = true;
  if (handles_ == nullptr || handles_->closing()) open();
  uv_idle_start(&handles_->idle, [](uv_idle_t* handle) { IdleHandle::from(handle).owner->run(); });
  uv_check_start(&handles_->check, [](uv_check_t* handle) { CheckHandle::from(handle).owner->run(); });
}

void Pump::stop() {
  uv_idle_stop(&handles_->idle);
  uv_check_stop(&handles_->check);
}

void Pump::run() {
  const loop::OwnWork work;
  stop();
  requested_ = false;
  if (!process_.forked()) handler_.on_pump();  // a forked child must not write
}

void Pump::close(UniqueFunction<void()> done) {
  done_ = std::move(done);
  if (handles_ == nullptr || handles_->closing()) open();  // so that `done` has a callback to run in
  stop();
  closes_pending_ = 2;
  uv_close(base(handles_->idle), [](uv_handle_t* closed) { IdleHandle::from(closed).owner->on_closed(closed); });
  uv_close(base(handles_->check), [](uv_handle_t* closed) { CheckHandle::from(closed).owner->on_closed(closed); });
}

void Pump::on_closed(const uv_handle_t* handle) {
  loop_.remove_handle(handle);
  if (--closes_pending_ == 0) std::exchange(done_, nullptr)();
}

}  // namespace norikv::transport::h2
