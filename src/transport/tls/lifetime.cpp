#include "transport/tls/lifetime.hpp"

#include <openssl/crypto.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <thread>

#include "platform/process.hpp"

// Other TLS libraries have no exit handler.
#if defined(OPENSSL_INIT_NO_ATEXIT) && !defined(OPENSSL_IS_BORINGSSL) && !defined(LIBRESSL_VERSION_NUMBER) && \
    OPENSSL_VERSION_NUMBER < 0x40000000L
#define NORIKV_OPENSSL_ENDS
#endif

namespace norikv::transport {
namespace {

std::atomic<int> uses{0};
std::atomic<bool> ends_soon{false};
std::atomic<bool> cleaning_up{false};
std::atomic<void (*)()> stop_others{nullptr};

#ifdef NORIKV_OPENSSL_ENDS
void stop_threads() {
  // Bounded, because a use may belong to a thread that a signal has interrupted.
  const auto limit = std::chrono::steady_clock::now() + std::chrono::seconds{5};
  while (uses > 0 && std::chrono::steady_clock::now() < limit)
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  if (const auto stop = stop_others.load()) stop();
}

// OpenSSL refuses to initialise anything even before it calls `on_cleanup`, which crashes gRPC 1.83 and handshakes of
// OpenSSL 3.6. So gRPC's threads are stopped earlier, by an exit handler that runs before OpenSSL's.
void before_cleanup() {
  ends_soon = true;
  stop_threads();
}

void on_cleanup() {
  cleaning_up = true;
  stop_threads();  // again, for a handshake that has begun since `before_cleanup`
}

// Only the first initialisation in a process can omit the handler, so this runs before ordinary static constructors.
[[gnu::constructor(101)]] void keep_openssl_at_exit() {
  // This call changes nothing, and fails if OpenSSL has already allocated memory.
  const bool was_initialised = CRYPTO_set_mem_functions(nullptr, nullptr, nullptr) == 0;
  if (was_initialised) static_cast<void>(std::atexit(before_cleanup));
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  OPENSSL_atexit(on_cleanup);  // not `atexit`: h2's TLS works in static destructors for as long as OpenSSL does
  platform::on_fork([] { uses = 0; });  // a child lacks the threads
}
#endif

}  // namespace

OpensslUse::OpensslUse() noexcept {
  ++uses;  // before the check, so that the clean-up sees this use or this use sees the clean-up
  allowed_ = !cleaning_up;
  allows_others_ = allowed_ && !ends_soon;
}

OpensslUse::~OpensslUse() { --uses; }

void OpensslUse::release_thread() const noexcept {
#ifdef NORIKV_OPENSSL_ENDS
  if (allowed_) OPENSSL_thread_stop();
#endif
}

void before_openssl_ends(void (*stop)()) noexcept { stop_others = stop; }

}  // namespace norikv::transport
