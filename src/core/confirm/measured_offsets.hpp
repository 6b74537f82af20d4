#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "core/confirm/offset_measurement.hpp"
#include "core/ids.hpp"

namespace norikv::core {

/// Tells who has stored the bytes that the read-back of a conditional write has found, by measuring the offset of the
/// key's shard. It keeps one `OffsetMeasurement` for each shard, which all writes share. Pure.
class MeasuredOffsets {
 public:
  MeasuredOffsets(const ShardKnowledge& shards, util::Random& random) : shards_(shards), random_(random) {}

  /// A write whose read-back has found its bytes in a new entry.
  struct Question {
    std::size_t node = 0;
    std::uint64_t key = 0;
    std::int64_t offset = 0;          ///< Between the acknowledgement and that entry.
    std::optional<WatchId> stream{};  ///< The topology stream to the node, at the acknowledgement.
    TimePoint read_back{};
  };
  enum class Author : std::uint8_t {
    self,
    other,
    unknown,  ///< The measurement has failed, or does not fit.
    pending,  ///< Ask again later.
  };
  /// False if the client will never know which of its own keys shares a shard with a given key.
  [[nodiscard]] bool can_measure(std::size_t node) const { return shards_.can_locate(node); }
  /// Whether a write has needed a measurement. An estimate must not be used then, because the samples that were in
  /// doubt may have made it certain. Only a client that may not use its own keys has nothing better.
  [[nodiscard]] bool is_in_use() const { return was_asked_ && !is_denied_; }
  /// Starts a measurement if one is needed.
  [[nodiscard]] Author author_of(const Question& question, TimePoint now);

  // The requests of the measurements.
  struct Place {
    std::size_t node = 0;
    std::uint32_t shard = 0;
    friend bool operator<(Place one, Place other) {
      return std::pair{one.node, one.shard} < std::pair{other.node, other.shard};
    }
  };
  struct Due {
    Place place;
    OwnRequest request;
  };
  /// A request to send now, after which `on_sent` must follow. If there is none, `wake` receives when to ask again.
  [[nodiscard]] std::optional<Due> take_due(std::optional<TimePoint>& wake, TimePoint now);
  /// `CallId{}`: it could not be sent.
  void on_sent(Place place, CallId call, TimePoint now);
  void on_answer(CallId call, const OwnAnswer& answer, TimePoint now);
  void on_possible_restart(std::size_t node);
  /// Lets the measurements only remove their keys.
  void stop();
  [[nodiscard]] bool is_busy() const;

 private:
  struct Measured {
    OffsetMeasurement measurement;
    TimePoint started{};
    std::optional<WatchId> stream{};  // the offset holds for as long as this stream lasts
  };

  [[nodiscard]] bool can_go_on(Place place) const;
  void answer(Place place, const OwnAnswer& answer, TimePoint now);

  const ShardKnowledge& shards_;
  util::Random& random_;
  std::map<Place, Measured> measured_;
  std::set<Place> running_;
  std::map<CallId, Place> calls_;
  bool was_asked_ = false;
  bool is_denied_ = false;  // until a measurement succeeds
};

}  // namespace norikv::core
