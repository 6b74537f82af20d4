#include "platform/thread.hpp"

#include <pthread.h>

#include <csignal>
#include <cstring>
#include <initializer_list>

namespace norikv::platform {

SignalsBlocked::SignalsBlocked(Which which) noexcept {
  sigset_t blocked;
  if (which == Which::for_the_program) {
    sigemptyset(&blocked);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2}) sigaddset(&blocked, signal);
  } else {
    sigfillset(&blocked);
  }
  if (which == Which::all_but_diagnostics) {
    for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT, SIGSYS, SIGPROF})
      sigdelset(&blocked, signal);
  }
  sigset_t before{};
  pthread_sigmask(SIG_BLOCK, &blocked, &before);
  static_assert(sizeof before <= sizeof before_);
  std::memcpy(before_.data(), &before, sizeof before);
}

SignalsBlocked::~SignalsBlocked() {
  sigset_t before;
  std::memcpy(&before, before_.data(), sizeof before);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

// A `pthread_t` is a number or a pointer.
static_assert(sizeof(pthread_t) == sizeof(std::uintptr_t));

int Thread::start(Body& body) noexcept {
  const auto run = [](void* argument) -> void* {
    static_cast<Body*>(argument)->run();
    return nullptr;
  };
  pthread_t thread{};
  const int error = pthread_create(&thread, nullptr, run, &body);
  std::memcpy(&handle_, &thread, sizeof handle_);
  return -error;
}

void Thread::join() noexcept {
  pthread_t thread{};
  std::memcpy(&thread, &handle_, sizeof handle_);
  if (pthread_equal(thread, pthread_self()) != 0) {
    pthread_detach(thread);
  } else {
    pthread_join(thread, nullptr);
  }
}

void name_this_thread(const char* name) {
#ifdef __APPLE__
  pthread_setname_np(name);
#else
  pthread_setname_np(pthread_self(), name);
#endif
}

}  // namespace norikv::platform
