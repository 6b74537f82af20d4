#include "transport/h2/security_loader.hpp"

#include <mutex>
#include <utility>

#include "loop/thread.hpp"
#include "transport/tls/lifetime.hpp"

namespace norikv::transport::h2 {

/// Passes the result from the thread to the loader, which it can outlive.
struct SecurityLoader::Mailbox {
  std::mutex mutex;
  SecurityLoader* loader = nullptr;  // null once it is destroyed; written on the loop's thread, under `mutex`
};

SecurityLoader::SecurityLoader(loop::EventLoop& loop, OnLoaded on_loaded)
    : loop_(loop), on_loaded_(std::move(on_loaded)), mailbox_(std::make_shared<Mailbox>()) {
  mailbox_->loader = this;
}

SecurityLoader::~SecurityLoader() {
  const std::lock_guard lock(mailbox_->mutex);
  mailbox_->loader = nullptr;
}

void SecurityLoader::load(const core::TlsMaterial& material) {
  if (std::exchange(loading_, true)) {
    next_ = material;
    return;
  }
  const auto work = [mailbox = mailbox_, material] {
    loop::Task report = [mailbox, security = std::make_shared<const Security>(material)] {
      if (mailbox->loader != nullptr) mailbox->loader->finish(security);
    };
    const std::lock_guard lock(mailbox->mutex);
    if (mailbox->loader != nullptr) (void)mailbox->loader->loop_.post(report);
  };
  auto thread = loop::start_thread([work] {
    const OpensslUse openssl;
    work();
    openssl.release_thread();
  });
  if (!thread) return work();  // this transport also works in a process that may start no threads
  thread->detach();
}

void SecurityLoader::finish(std::shared_ptr<const Security> security) {
  loading_ = false;
  if (next_) return load(*std::exchange(next_, std::nullopt));
  on_loaded_(std::move(security));
}

}  // namespace norikv::transport::h2
