#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include <norikv/testing/faults.hpp>
#include <norikv/types.hpp>

#include "testing/model/cluster_model.hpp"
#include "util/own_keys.hpp"

namespace norikv::testing {

// What a fault does to a request.
struct DelayRequest {
  Duration time{};
};
/// The node takes the request's headers and reads its message only after this time.
struct ReadLate {
  Duration time{};
};
struct DropConnection {
  Moment moment{};
};
struct CompressReply {};

using FaultEffect = std::variant<DelayRequest, ReadLate, DropConnection, CompressReply, ScriptedReply>;

enum class FaultId : std::uint64_t {};

/// The properties of a request that faults match on. `key` is empty for methods without a key.
struct RequestInfo {
  NodeIndex node = 0;
  Method method{};
  std::string_view key{};

  /// Whether it is a read with which a client finds or checks the number of shards.
  [[nodiscard]] bool is_search() const { return method == Method::get && key.starts_with(util::search_key_prefix); }
  /// Whether it is for a key that clients write for themselves.
  [[nodiscard]] bool is_own() const { return key.starts_with(util::own_key_prefix); }
};

/// The combined effect of all faults on one request.
struct Treatment {
  Duration delay{};
  bool compress = false;
  std::optional<Moment> drop{};
  std::optional<ScriptedReply> reply{};
};

/// Matches the active faults against requests and counts hits. The caller applies the effects. [any thread]
///
/// Delays add up. Of the faults that determine the answer, only the oldest match applies, so faults with a count form a
/// sequence. Owned by the cluster.
class FaultBook {
 public:
  using Hits = std::shared_ptr<std::atomic<std::uint64_t>>;

  /// `hits` is incremented for each affected request.
  FaultId add(Requests requests, FaultEffect effect, Hits hits);
  void remove(FaultId id);

  [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
  /// How long the node waits before it reads the request's message. Its key is not known yet.
  [[nodiscard]] Duration read_pause(const RequestInfo& request);
  /// All effects other than `read_pause`.
  [[nodiscard]] Treatment treat(const RequestInfo& request);

 private:
  struct Entry {
    FaultId id{};
    Requests requests;
    FaultEffect effect;
    Hits hits;
  };
  /// Returns whether the fault applies to the request, and if so counts a hit.
  static bool hit(Entry& entry, const RequestInfo& request);

  std::atomic<std::size_t> size_{0};
  std::mutex mutex_;
  std::vector<Entry> entries_;  ///< Oldest first.
  std::uint64_t last_id_ = 0;
};

}  // namespace norikv::testing
