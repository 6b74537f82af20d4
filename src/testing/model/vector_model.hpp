#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <norikv.pb.h>
#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>

#include "testing/model/append_race.hpp"
#include "testing/model/cluster_model.hpp"
#include "testing/model/refusal.hpp"
#include "testing/model/shard_store.hpp"
#include "testing/model/vector_store.hpp"

namespace norikv::testing {

/// Models the Vector service, without a network, thread or clock. Vectors are stored in shard 0: its leader serves all
/// requests, followers only reads whose consistency level allows it. Error texts and the order of checks follow the
/// code of NoriKV 0.1.0, which contains the service but does not register it. Owner: the engine, which serialises all
/// calls.
///
/// A write takes effect on arrival. Its answer is delayed like that of a key-value write; see `answer_due`.
class VectorModel {
 public:
  /// Where and when a request arrived, and which node leads shard 0 at that moment.
  struct Arrival {
    NodeIndex node = 0;
    std::optional<NodeIndex> leader;
    TimePoint time{};
    WriteFate* fate = nullptr;  ///< Records the outcome of a write for a test; may be null.
  };

  VectorModel(const ClusterConfig& config, TimePoint now);

  Answer<v1::CreateVectorIndexResponse> handle(const Arrival& arrival, const v1::CreateVectorIndexRequest& request);
  Answer<v1::DropVectorIndexResponse> handle(const Arrival& arrival, const v1::DropVectorIndexRequest& request);
  Answer<v1::VectorInsertResponse> handle(const Arrival& arrival, const v1::VectorInsertRequest& request);
  Answer<v1::VectorDeleteResponse> handle(const Arrival& arrival, const v1::VectorDeleteRequest& request);
  Answer<v1::VectorSearchResponse> handle(const Arrival& arrival, const v1::VectorSearchRequest& request);
  Answer<v1::VectorGetResponse> handle(const Arrival& arrival, const v1::VectorGetRequest& request);

  /// When to answer the last handled request: after the commit for a write that reached the log, otherwise on arrival.
  [[nodiscard]] TimePoint answer_due() const noexcept { return answer_due_; }

  /// In profile norikv a restart keeps the vectors, starts the log at 1 again and clears the idempotency keys.
  void restart(NodeIndex node);

  /// The highest number of concurrently pending writes.
  [[nodiscard]] std::uint32_t max_overlapping_writes() const noexcept { return max_overlapping_; }
  [[nodiscard]] bool stores() const noexcept { return config_.vectors == VectorService::working; }

 private:
  /// The state of one server. In profile replicated all nodes share one.
  struct Server {
    VectorStore store;
    StringMap<bool> idempotency_keys;  ///< Separate from those of the Kv service.
    std::uint64_t log_index = 0;
  };

  /// Executes a write. Any node answers a repeated idempotency key with the recorded result; otherwise only the leader
  /// calls `apply`, which returns an `Answer<bool>`.
  template <class Apply>
  Answer<bool> write(const Arrival& arrival, const std::string& idempotency_key, Apply apply);
  /// Converts the store's result to an answer; `failure` is the prefix of the error text.
  [[nodiscard]] Answer<bool> applied(VectorStore::Stored<bool> stored, const char* failure) const;
  /// Whether this node may answer a read of this consistency.
  [[nodiscard]] Answer<void> admit_read(const Arrival& arrival, const std::string& consistency) const;
  [[nodiscard]] std::string hint(const Arrival& arrival) const;
  [[nodiscard]] Server& server(NodeIndex node);

  ClusterConfig config_;
  TimePoint heartbeats_;
  AppendRace race_;  ///< Used only for timing: vector writes are never lost.
  std::vector<Server> servers_;
  TimePoint answer_due_{};
  std::vector<TimePoint> under_way_;  ///< Answer times of the writes that were pending at the latest write.
  std::uint32_t max_overlapping_ = 0;
};

/// The reply to a request of the Vector service.
template <class Request>
using VectorReply = typename decltype(std::declval<VectorModel&>().handle(std::declval<const VectorModel::Arrival&>(),
                                                                          std::declval<const Request&>()))::value_type;

}  // namespace norikv::testing
