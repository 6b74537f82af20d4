#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "testing/model/cluster_model.hpp"

namespace norikv::testing {

/// A request's work of opening its shard.
struct Opening {
  NodeIndex node = 0;
  std::uint32_t shard = 0;
  TimePoint ends{};

  friend bool operator==(const Opening&, const Opening&) = default;
};

/// The openings that are under way. NoriKV 0.1.0 replays a shard's log inside each request that finds the shard closed,
/// without a lock. Owned by whoever drives the model, which ends each opening with `finish`, `cancel` or `abort`.
class Openings {
 public:
  Openings(const ClusterConfig& config, ClusterModel& model) noexcept
      : model_(model), total_shards_(config.total_shards), takes_(config.opening) {}

  /// None if a request for this key need not wait.
  [[nodiscard]] std::optional<Opening> try_begin(NodeIndex node, std::string_view key, TimePoint now);
  void finish(const Opening& opening, TimePoint now);
  /// Its request has ended first. NoriKV 0.1.0 then drops the result of the replay, which can damage the shard.
  void cancel(const Opening& opening);
  /// Its node has stopped.
  void abort(const Opening& opening);

  [[nodiscard]] bool are_instant() const noexcept { return takes_ == Duration{0}; }
  [[nodiscard]] std::uint64_t begun() const noexcept { return begun_; }
  [[nodiscard]] std::uint64_t overlapping() const noexcept { return overlapping_; }
  [[nodiscard]] std::uint64_t cancelled() const noexcept { return cancelled_; }

 private:
  ClusterModel& model_;
  std::uint32_t total_shards_;
  Duration takes_;
  std::vector<Opening> under_way_;
  std::uint64_t begun_ = 0;
  std::uint64_t overlapping_ = 0;
  std::uint64_t cancelled_ = 0;
};

}  // namespace norikv::testing
