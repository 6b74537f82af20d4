#pragma once

#include <memory>
#include <thread>

#include <norikv/client.hpp>
#include <norikv/export.hpp>

namespace norikv::detail {

/// Recognises a thread that does not run the loop of a client. A thread's id alone is not enough, because the loop may
/// move to another thread. The client may be moved or destroyed meanwhile. [any thread]
class ThreadCheck {
 public:
  explicit ThreadCheck(const Client& client) : core_(client.admin().core_) {}

  /// Whether this is neither the thread that has made the check nor that of the loop. False once the client is gone.
  [[nodiscard]] NORIKV_EXPORT bool is_on_other_thread() const noexcept;

 private:
  std::weak_ptr<ClientCore> core_;
  std::thread::id maker_ = std::this_thread::get_id();
};

}  // namespace norikv::detail
