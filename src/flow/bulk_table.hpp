#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "flow/bulk.hpp"
#include "util/recycler.hpp"

namespace norikv::flow {

/// The pending bulk calls. Their sources and progress functions run in `step`, which is a delivery of the session. For
/// `drain` and `close` a call is one operation. [loop thread]
class BulkTable {
 public:
  /// A step takes no further entry after this time, so that replies are read in between. It is short against
  /// `server::read_back_window`, and long against a turn of the loop.
  static constexpr Duration longest_step = std::chrono::milliseconds{5};

  BulkTable(core::Session& session, Admission& admission, Scheduler& scheduler, Submitter& submitter,
            const Clock& clock);

  /// Requires that `Admission::try_admit_bulk` was called for the order. Runs no user code.
  void add(BulkOrder order, TimePoint now);
  /// The answer to `BulkOrder::ask`.
  void on_supplied(std::uint64_t id, Result<std::vector<KeyValue>> entries);
  /// False if the id is not that of a bulk call.
  [[nodiscard]] bool try_cancel(std::uint64_t id, TimePoint now);
  /// Stops each `get_many` that is not newer than `cutoff`, which is the `Session::fail_fast_cutoff`.
  void fail_reads_fast(TimePoint cutoff, TimePoint now);
  /// The calls may go on until `grace_ends`.
  void close(TimePoint grace_ends, TimePoint now);

  /// Call it before further jobs start.
  void on_new_shard_count(TimePoint now);
  /// Continues a step that was cut short. Call it at the end of a turn.
  void run();
  void advance_to(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;

 private:
  struct Pending {
    std::unique_ptr<Bulk> bulk;
    core::Operations::Hold hold{};
    TimePoint added{};
    bool is_due = false;  // it is in `due_`
  };

  void request_step(std::uint64_t id);
  void step();
  /// Returns how many entries the result lists.
  std::size_t finish(std::uint64_t id);
  void deliver(BulkOrder& order, BulkResult result);

  Admission& admission_;
  util::Recycler memory_;
  const Bulk::Context context_;
  std::unordered_map<std::uint64_t, Pending> pending_;
  std::deque<std::uint64_t> due_;  // the calls that need a step
  bool step_is_queued_ = false;
  std::set<std::pair<TimePoint, std::uint64_t>> deadlines_;
  std::optional<TimePoint> grace_ends_;
};

}  // namespace norikv::flow
