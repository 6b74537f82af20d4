#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <norikv/cluster.hpp>

#include "client/connections/tls_files.hpp"
#include "core/transport.hpp"
#include "loop/event_loop.hpp"

namespace norikv::client {

/// Whether a proxy's answer may be its refusal of the client's certificate. A proxy may also refuse every stream with
/// 403 and pass requests, so for a stream that status counts only if the node has sent views before.
[[nodiscard]] inline bool may_refuse_certificate(const core::OutdatedAnswer& answer, const ClusterView& cluster) {
  if (answer.http_status != 403) return answer.http_status == 400;
  if (!answer.is_stream) return true;
  const auto node = std::ranges::find(cluster.nodes, answer.address, &NodeView::address);
  return node != cluster.nodes.end() && node->incarnation > 0;
}

/// Gives the transport the certificates that a `TlsWatcher` has found renewed. [loop thread]
class TlsRenewal {
 public:
  /// `warn` gets the reason why the files have become unusable. `on_renewed` runs after the transport has got new ones.
  TlsRenewal(loop::EventLoop& loop, core::Transport& transport, std::function<void(const std::string&)> warn,
             std::function<void()> on_renewed)
      : loop_(loop), transport_(transport), warn_(std::move(warn)), on_renewed_(std::move(on_renewed)) {}

  /// Replaces the watcher; null = none.
  void watch(std::unique_ptr<TlsWatcher> watcher) {
    watcher_ = std::move(watcher);
    if (watcher_ == nullptr) return;
    watcher_->report_to([this, source = std::weak_ptr{watcher_}](transport::Checked<core::TlsMaterial> material) {
      (void)loop_.post([this, source, material = std::move(material)] {
        if (!source.expired()) on_files(material);  // otherwise `set_tls` or `close` has come between
      });
    });
  }

  /// A proxy may refuse an old certificate in its answers, and keep the connection open. The connections to other nodes
  /// stay, because their proxies may not accept the new certificate yet.
  void on_outdated_answer(const core::OutdatedAnswer& answer, const ClusterView& cluster) {
    if (may_refuse_certificate(answer, cluster)) transport_.replace_outdated(answer.address);
  }

 private:
  void on_files(const transport::Checked<core::TlsMaterial>& material) {
    if (!material)
      return warn_("the TLS files have become invalid, and the last valid ones stay in use: " + material.error());
    // Open connections stay, because the server may not accept the new files yet.
    transport_.secure_new(*material);
    on_renewed_();
  }

  loop::EventLoop& loop_;
  core::Transport& transport_;
  const std::function<void(const std::string&)> warn_;
  const std::function<void()> on_renewed_;
  std::shared_ptr<TlsWatcher> watcher_;
};

}  // namespace norikv::client
