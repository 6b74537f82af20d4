#pragma once

#include <memory>
#include <mutex>

#include <norikv/cluster.hpp>
#include <norikv/stats.hpp>

#include "core/admission.hpp"
#include "core/session.hpp"
#include "util/fork.hpp"

namespace norikv::detail {

/// What other threads may read of a client: the state of the cluster, and its statistics.
class SharedView {
 public:
  SharedView(const core::Session& session, const core::Admission& admission)
      : session_(session), admission_(admission), shared_{session.cluster(), session.node_counters()} {}

  /// [loop thread] Takes over the session's latest state.
  void update();

  // [any thread] Without nodes in a forked child, where the mutex may be held by a thread that does not exist.
  [[nodiscard]] std::shared_ptr<const ClusterView> cluster() const;
  [[nodiscard]] Stats stats() const;

 private:
  struct Shared {
    std::shared_ptr<const ClusterView> cluster;
    core::NodeCounterList counters;  // of its nodes
  };
  [[nodiscard]] std::vector<NodeStats> node_stats() const;

  const core::Session& session_;
  const core::Admission& admission_;
  const util::ProcessMark process_;
  mutable std::mutex mutex_;
  Shared shared_;  // guarded by mutex_
};

}  // namespace norikv::detail
