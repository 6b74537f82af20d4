#pragma once

// OpenSSL's exit handler frees memory that other threads may be using. The library disables it when it is loaded, but
// that has no effect if the host program has initialised OpenSSL earlier. These are for that case. [any thread]
namespace norikv::transport {

inline constexpr const char* openssl_has_ended = "OpenSSL has been shut down, because the process is exiting";

/// Delays OpenSSL's clean-up while it exists. It never blocks, because a static destructor may still join the thread.
class OpensslUse {
 public:
  OpensslUse() noexcept;
  ~OpensslUse();
  OpensslUse(const OpensslUse&) = delete;
  OpensslUse& operator=(const OpensslUse&) = delete;

  /// False once the clean-up has begun. Then OpenSSL must not be called, not even to free something.
  [[nodiscard]] explicit operator bool() const noexcept { return allowed_; }
  /// Whether work may still be given to threads that use OpenSSL without an `OpensslUse`. They are stopped earlier.
  [[nodiscard]] bool allows_others() const noexcept { return allows_others_; }
  /// Frees OpenSSL's data of this thread. Otherwise the end of the thread does, which may be during the clean-up.
  void release_thread() const noexcept;

 private:
  bool allowed_;
  bool allows_others_;
};

/// Sets the function that stops threads which use OpenSSL without an `OpensslUse`. It may run twice before the
/// clean-up frees anything. Uses may still begin afterwards, but none of them `allows_others`.
void before_openssl_ends(void (*stop)()) noexcept;

}  // namespace norikv::transport
