#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <norikv/cluster.hpp>

#include "client/connections/tls_files.hpp"
#include "core/transport.hpp"
#include "loop/event_loop.hpp"

namespace norikv::client {

/// Whether the end of a topology stream may be a proxy's refusal of the client's certificate. A proxy may also refuse
/// every stream with 403 and pass requests, so that status counts only if each node has sent views before.
[[nodiscard]] inline bool may_refuse_certificate(const core::StreamEnd& end, const ClusterView& cluster) {
  const auto has_sent_views = [](const NodeView& node) { return node.incarnation > 0; };
  return end.http_status == 400 || (end.http_status == 403 && std::ranges::all_of(cluster.nodes, has_sent_views));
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
    renewed_.reset();
    watcher_ = std::move(watcher);
    if (watcher_ == nullptr) return;
    watcher_->report_to([this, source = std::weak_ptr{watcher_}](transport::Checked<core::TlsMaterial> material) {
      (void)loop_.post([this, source, material = std::move(material)]() mutable {
        if (!source.expired()) on_files(std::move(material));  // otherwise `set_tls` or `close` has come between
      });
    });
  }

  /// A proxy may refuse an old certificate in its answers, and keep the connection open.
  void on_reply(const core::Reply& reply) {
    if (reply.http_status == 400 || reply.http_status == 403) replace_old_connections();
  }
  void on_stream_end(const core::StreamEnd& end, const ClusterView& cluster) {
    if (may_refuse_certificate(end, cluster)) replace_old_connections();
  }

 private:
  void replace_old_connections() {
    if (renewed_) transport_.secure(*std::exchange(renewed_, std::nullopt));
  }

  void on_files(transport::Checked<core::TlsMaterial> material) {
    if (!material)
      return warn_("the TLS files have become invalid, and the last valid ones stay in use: " + material.error());
    // Open connections stay, because the server may not accept the new files yet.
    transport_.secure_new(*material);
    renewed_ = std::move(*material);
    on_renewed_();
  }

  loop::EventLoop& loop_;
  core::Transport& transport_;
  const std::function<void(const std::string&)> warn_;
  const std::function<void()> on_renewed_;
  std::shared_ptr<TlsWatcher> watcher_;
  std::optional<core::TlsMaterial> renewed_;  // while connections with older files may be open
};

}  // namespace norikv::client
