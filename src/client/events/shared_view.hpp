#pragma once

#include <memory>
#include <mutex>

#include <norikv/cluster.hpp>
#include <norikv/stats.hpp>

#include "core/session.hpp"
#include "flow/admission.hpp"
#include "util/fork.hpp"

namespace norikv::detail {

/// The client state that other threads may read: the cluster view and the statistics.
class SharedView {
 public:
  SharedView(const core::Session& session, const flow::Admission& admission)
      : session_(session), admission_(admission), shared_{session.cluster(), session.node_counters()} {}

  /// [loop thread] Publishes the session's latest state.
  void update();

  // [any thread] In a forked child the results list no nodes, because a thread of the parent may have held the mutex.
  [[nodiscard]] std::shared_ptr<const ClusterView> cluster() const;
  [[nodiscard]] Stats stats() const;

 private:
  struct Shared {
    std::shared_ptr<const ClusterView> cluster;
    core::NodeCounterList counters;  // of its nodes
  };
  [[nodiscard]] std::vector<NodeStats> node_stats() const;

  const core::Session& session_;
  const flow::Admission& admission_;
  const util::ProcessMark process_{};
  mutable std::mutex mutex_;
  Shared shared_;  // guarded by mutex_
};

}  // namespace norikv::detail
