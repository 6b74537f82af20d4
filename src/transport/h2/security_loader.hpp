#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "loop/event_loop.hpp"
#include "transport/h2/tls.hpp"

namespace norikv::transport::h2 {

/// Makes a `Security` on another thread, because parsing the system's authorities takes 50 ms. Owned by the transport.
/// [loop thread]
class SecurityLoader {
 public:
  /// Called in a later turn, for the newest material only.
  using OnLoaded = std::function<void(std::shared_ptr<const Security>)>;

  SecurityLoader(loop::EventLoop& loop, OnLoaded on_loaded);
  /// Does not wait for the thread.
  ~SecurityLoader();
  SecurityLoader(const SecurityLoader&) = delete;
  SecurityLoader& operator=(const SecurityLoader&) = delete;

  void load(const core::TlsMaterial& material);

 private:
  struct Mailbox;
  void finish(std::shared_ptr<const Security> security);

  loop::EventLoop& loop_;
  const OnLoaded on_loaded_;
  const std::shared_ptr<Mailbox> mailbox_;
  bool loading_ = false;
  std::optional<core::TlsMaterial> next_;  // came while `loading_`
};

}  // namespace norikv::transport::h2
