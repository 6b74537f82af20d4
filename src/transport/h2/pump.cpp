#include "transport/h2/pump.hpp"

#include <utility>

namespace norikv::transport::h2 {
namespace {

template <class Handle>
uv_handle_t* base(Handle& handle) noexcept {
  return reinterpret_cast<uv_handle_t*>(&handle);
}

}  // namespace

struct Pump::Handles {
  uv_idle_t idle{};
  uv_check_t check{};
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
  handles_ = new Handles;
  all_.push_back(handles_);
  uv_idle_init(loop_.raw(), &handles_->idle);
  uv_check_init(loop_.raw(), &handles_->check);
  handles_->idle.data = handles_->check.data = this;
  for (uv_handle_t* handle : {base(handles_->idle), base(handles_->check)}) {
    uv_unref(handle);
    loop_.add_handle(handle);
  }
}

void Pump::request() {
  if (requested_ && !handles_->closing()) return;
  requested_ = true;
  if (handles_ == nullptr || handles_->closing()) open();
  uv_idle_start(&handles_->idle, [](uv_idle_t* handle) { static_cast<Pump*>(handle->data)->run(); });
  uv_check_start(&handles_->check, [](uv_check_t* handle) { static_cast<Pump*>(handle->data)->run(); });
}

void Pump::stop() {
  uv_idle_stop(&handles_->idle);
  uv_check_stop(&handles_->check);
}

void Pump::run() {
  stop();
  requested_ = false;
  if (!process_.forked()) handler_.on_pump();  // a forked child must not write
}

void Pump::close(UniqueFunction<void()> done) {
  done_ = std::move(done);
  if (handles_ == nullptr || handles_->closing()) open();  // so that `done` has a callback to run in
  stop();
  for (uv_handle_t* handle : {base(handles_->idle), base(handles_->check)}) {
    ++closes_pending_;
    uv_close(handle, [](uv_handle_t* closed) {
      Pump& pump = *static_cast<Pump*>(closed->data);
      pump.loop_.remove_handle(closed);
      if (--pump.closes_pending_ == 0) std::exchange(pump.done_, nullptr)();
    });
  }
}

}  // namespace norikv::transport::h2
