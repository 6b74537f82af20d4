// For LD_PRELOAD: threads of the process do not run during its first two seconds, as on an overloaded machine.
#include <dlfcn.h>
#include <pthread.h>

#include <chrono>
#include <memory>
#include <thread>

namespace {

struct Start {
  void* (*function)(void*);
  void* argument;
};

void* run_late(void* pointer) {
  static const auto earliest = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  const std::unique_ptr<Start> start{static_cast<Start*>(pointer)};
  std::this_thread::sleep_until(earliest);
  return start->function(start->argument);
}

}  // namespace

extern "C" [[gnu::visibility("default")]] int pthread_create(pthread_t* thread, const pthread_attr_t* attr,
                                                             void* (*routine)(void*), void* arg) noexcept {
  const auto create = reinterpret_cast<decltype(&pthread_create)>(dlsym(RTLD_NEXT, "pthread_create"));
  return create(thread, attr, run_late, std::make_unique<Start>(Start{routine, arg}).release());
}
