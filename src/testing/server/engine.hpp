#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

#include "testing/faults/fault_book.hpp"
#include "testing/faults/view_faults.hpp"
#include "testing/model/cluster_model.hpp"
#include "testing/model/openings.hpp"
#include "testing/model/own_key_store.hpp"
#include "testing/model/shard_store.hpp"
#include "testing/model/vector_model.hpp"
#include "testing/server/timer_thread.hpp"

namespace norikv::testing {

enum class RequestId : std::uint64_t {};
/// The place of a request in the order in which the cluster has counted them, from 1.
enum class Arrival : std::uint64_t {};

/// Runs the model in real time and makes it thread-safe. Requests wait here for a commit, a thaw or the next view.
///
/// One mutex guards all state, so node events (stop, freeze, leader change) are atomic with respect to each step of a
/// request. Callbacks run outside the mutex, on the thread that triggered them: gRPC's, the user's or the timer's.
/// Owned by the cluster.
class Engine {
 public:
  /// [any thread] Called once, unless `forget` is called or the node is stopped first.
  template <class T>
  using Done = UniqueFunction<void(Answer<T>)>;

  /// `timer` must be stopped before the engine is destroyed.
  Engine(const ModelConfig& config, TimePoint now, TimerThread& timer);
  ~Engine();

  // Requests. They may be answered before the call returns.
  RequestId write(NodeIndex node, TimePoint deadline, Write write, Done<Version> done);
  RequestId read(NodeIndex node, std::string key, std::string consistency, Done<std::optional<Entry>> done);
  RequestId snapshot_shard(NodeIndex node, std::uint32_t shard, Done<wire::Shard> done);
  /// A request to the Vector service. Requires `has_vectors()`.
  template <class Message>
  RequestId vectors(NodeIndex node, TimePoint deadline, Message request, Done<VectorReply<Message>> done);
  [[nodiscard]] bool has_vectors() const noexcept { return vectors_.has_value(); }
  [[nodiscard]] bool keeps_vectors() const noexcept { return vectors_ && vectors_->stores(); }
  /// Calls `done` as soon as the node is not frozen. For answers that do not involve the model.
  RequestId when_thawed(NodeIndex node, Done<void> done);
  /// A topology stream. After each view it waits for a call of `sent`.
  using ViewSink = UniqueFunction<void(RequestId, const wire::View&)>;
  RequestId watch(NodeIndex node, Arrival arrival, ViewSink view, UniqueFunction<void()> ended);
  void sent(RequestId stream);
  /// Opens the key's shard, unless that takes time.
  void open_if_instant(NodeIndex node, std::string_view key);
  /// The client has abandoned the request. A write that has begun is not cancelled.
  void forget(RequestId request);

  // Node events.
  void stop(NodeIndex node);
  void restart(NodeIndex node);
  void freeze(NodeIndex node);
  void thaw(NodeIndex node);
  bool move_leader(std::uint32_t shard, NodeIndex node);
  void set_member(const std::string& id, MemberState state, std::optional<NodeIndex> reporter);
  /// The shard drops writes until `keep_writes` has been called as often.
  void drop_writes(std::uint32_t shard);
  void keep_writes(std::uint32_t shard);
  /// Ends the node's topology streams with OK. One that is counted and not yet open ends when it opens.
  void end_streams(NodeIndex node);
  /// Changes the node's view faults and pushes a new view.
  void falsify_views(NodeIndex node, const std::function<void(ViewFaults&)>& change);

  void seed(std::string_view key, std::string_view value);
  [[nodiscard]] std::optional<std::string> stored(std::string_view key);
  [[nodiscard]] std::optional<NodeIndex> leader(std::uint32_t shard);
  /// Whether the cluster now stores every write that it acknowledges.
  [[nodiscard]] bool keeps_writes();

  [[nodiscard]] Arrival count_arrival(const RequestInfo& request, std::string_view peer);
  void count_unauthenticated();
  [[nodiscard]] Cluster::Counters counters();
  [[nodiscard]] std::uint32_t max_overlapping_writes(std::uint32_t shard);
  [[nodiscard]] std::uint32_t max_overlapping_vector_writes();

 private:
  class Request;
  class KeyRequest;
  class ReadRequest;
  class WriteRequest;
  template <class Message>
  class VectorRequest;
  template <class T, class Ask>
  class ImmediateRequest;
  class Stream;
  using RequestMap = std::unordered_map<RequestId, std::unique_ptr<Request>>;

  struct Node {
    bool running = true;
    bool frozen = false;
    RequestMap requests;
    std::unordered_set<std::string, StringHash, std::equal_to<>> peers;  ///< Addresses that sent it a request.
    std::map<std::string, MemberState> members;                          ///< By id, from `set_member`.
    ViewFaults view_faults;
    std::uint64_t view_changes = 0;  ///< How often `members` or `view_faults` has changed.
    Arrival streams_ended_up_to{};   ///< The last arrival before the latest `end_streams`.
  };
  /// Callbacks to run after the mutex is released.
  using Outbox = std::vector<UniqueFunction<void()>>;

  RequestId start(NodeIndex node, std::unique_ptr<Request> request);
  template <class T, class Ask>
  RequestId ask(NodeIndex node, Ask question, Done<T> done);
  /// Runs one step of the request and schedules the next. Returns false if the request is complete.
  bool advance(RequestId id, Request& request, Outbox& outbox);
  [[nodiscard]] wire::View view_of(NodeIndex node, TimePoint time);
  void advance_all(Outbox& outbox);
  void on_time(RequestId id);
  /// Runs `event` under the mutex, then advances all requests.
  template <class F>
  void apply_event(F&& event);
  static void deliver(Outbox& outbox);

  TimerThread& timer_;
  std::mutex mutex_;
  std::deque<Node> nodes_;
  std::unique_ptr<ClusterModel> model_;
  Openings openings_;
  OwnKeyStore own_keys_;
  std::uint32_t total_shards_;
  bool is_ideal_;
  std::unordered_multiset<std::uint32_t> dropping_;  ///< Shards, once for each fault.
  std::optional<VectorModel> vectors_;               ///< nullopt = the Vector service is disabled.
  Cluster::Counters counters_;
  std::uint64_t last_request_ = 0;
  std::uint64_t arrivals_ = 0;
};

}  // namespace norikv::testing
