#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/own_request.hpp"
#include "core/shards/shard_knowledge.hpp"
#include "util/random.hpp"

namespace norikv::core {

/// Measures the offset of one shard (see `ShardOffset`). It writes a value that nobody else can have written under a
/// key of the client's own, reads it back, and removes it again. Pure.
class OffsetMeasurement {
 public:
  /// Clients choose among so many keys for a shard. That keeps them apart, and bounds what killed ones leave behind.
  static constexpr std::uint64_t keys_per_shard = 64;
  /// Of the write, and of the removal. The server may lose either.
  static constexpr std::uint32_t max_tries = 5;

  OffsetMeasurement(ShardOfKey shard, util::Random& random, TimePoint now);

  /// When `next_request` is due; none while a request is in flight, and at the end.
  [[nodiscard]] std::optional<TimePoint> due() const { return due_; }
  [[nodiscard]] OwnRequest next_request();
  void on_answer(const OwnAnswer& answer, TimePoint now);
  /// The index of the write can't be compared with one that is read after a restart.
  void on_possible_restart() { written_.reset(); }
  /// Nobody needs the offset any more.
  void stop();

  [[nodiscard]] ShardOfKey shard() const { return shard_; }
  /// Whether `offset` is final. The key may still have to be removed.
  [[nodiscard]] bool has_result() const { return step_ != Step::write && step_ != Step::read; }
  /// None if the measurement has failed.
  [[nodiscard]] std::optional<std::int64_t> offset() const { return offset_; }
  [[nodiscard]] bool is_over() const { return step_ == Step::none; }

 private:
  enum class Step : std::uint8_t { write, read, remove, read_after_remove, none };

  void choose_key();
  void on_read(const OwnAnswer& answer, TimePoint now);
  void write_again(TimePoint now);
  void remove(TimePoint now);
  void enter(Step step, TimePoint at);
  [[nodiscard]] bool is_own(const std::optional<Entry>& entry) const;

  ShardOfKey shard_;
  util::Random& random_;
  std::string owner_;
  std::string key_;
  Step step_ = Step::write;
  std::optional<TimePoint> due_;
  std::uint32_t writes_ = 0;
  std::uint32_t removals_ = 0;
  std::string value_;               // of the latest write
  std::optional<Version> written_;  // its acknowledgement
  std::optional<std::int64_t> offset_;
  bool is_stopped_ = false;
};

}  // namespace norikv::core
