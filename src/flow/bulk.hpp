#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory_resource>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <norikv/bulk.hpp>

#include "flow/bulk_tally.hpp"
#include "flow/scheduler.hpp"
#include "flow/submitter.hpp"

namespace norikv::flow {

/// What the user has asked for with `put_many`, `remove_many` or `get_many`. Built on the user's thread.
struct BulkOrder {
  std::uint64_t id = 0;
  core::Effect effect{};
  Duration timeout{};                 ///< Of each entry.
  std::optional<TimePoint> deadline;  ///< Of the whole call.
  bool repeatable = true;
  std::size_t max_failures = SIZE_MAX;
  std::size_t admitted_bytes = 0;  ///< What `Admission` counts for the container.
  std::size_t prefix_bytes = 0;    ///< What `encode` puts in front of each key.
  std::optional<Error> refusal;    ///< Why the call ends before its first entry.

  // The source: first `entries`, then one of the two functions.
  std::vector<KeyValue> entries;
  UniqueFunction<Result<std::optional<KeyValue>>()> next;
  UniqueFunction<void()> ask;  ///< The answer goes to `BulkTable::on_supplied`.

  /// Returns the shard of a valid entry, under the current number of shards.
  UniqueFunction<Result<std::uint32_t>(const KeyValue&)> check;
  OperationKind kind{};  ///< Under which an invalid entry is counted.
  /// Encodes the entry at this index as a new operation.
  UniqueFunction<core::Request(const KeyValue&, std::uint64_t)> encode;

  std::function<bool()> is_abandoned;  ///< If set and true, the user's functions must not be called any more.
  std::function<void(const BulkProgress&)> progress;
  Result<std::optional<Entry>>* found = nullptr;  ///< Empty at first; receives the reads by index. `callback` owns it.
  BulkCallback callback;
};

/// One bulk call: reads its source ahead, makes a job of each entry, and decides what their results mean.
///
/// A key has one write in the scheduler. Of further ones only the latest is kept, and the others get its outcome.
/// An entry is queued again if the client's own queues did not let it through, or if an outage that is over has used up
/// its time. When a shard has stalled, its entries are skipped for one more timeout; when the cluster has, the call
/// stops.
class Bulk final : private JobSource {
 public:
  /// How far the source is read ahead of the entries that have ended.
  static constexpr std::size_t entries_ahead = 4096, bytes_ahead = std::size_t{8} << 20;

  struct Context {
    core::Session& session;
    Scheduler& scheduler;
    Submitter& submitter;
    const Clock& clock;
    std::pmr::memory_resource* memory;  ///< For the entries.
    std::function<void(std::uint64_t id)> request_step;
  };
  Bulk(BulkOrder order, const Context& context)
      : order_(std::move(order)), context_(context), entries_(context.memory) {}
  Bulk(const Bulk&) = delete;
  Bulk& operator=(const Bulk&) = delete;
  ~Bulk() = default;

  /// Takes one entry that needs no user code. False if there is none, or enough have been taken.
  [[nodiscard]] bool try_take(TimePoint now);
  /// The same, but may call the user's source.
  [[nodiscard]] bool try_pull(TimePoint now);
  void on_supplied(Result<std::vector<KeyValue>> entries);
  /// Calls the user if the numbers have changed.
  void report_progress();
  /// Starts nothing more, and cancels the running entries. The first reason counts.
  void stop(Error why, TimePoint now);
  /// Moves the entries to their new shards in the scheduler.
  void on_new_shard_count(TimePoint now);

  /// Whether every entry has succeeded, or is an operation of the session.
  [[nodiscard]] bool has_started_all() const;
  [[nodiscard]] bool done() const { return (source_ended_ || stopped_) && entries_.empty(); }
  [[nodiscard]] BulkOrder& order() { return order_; }
  [[nodiscard]] BulkResult take_result() { return tally_.take_result(); }

 private:
  struct Item;
  using Items = std::pmr::list<Item>;
  struct Item : Job {
    KeyValue entry;
    std::uint64_t index = 0;
    std::vector<std::uint64_t> superseded;  // earlier entries of the key, which get this one's outcome
    std::optional<core::OpId> operation;    // while it runs
    bool maybe_applied = false;             // by an operation before it was queued again
    Item* successor = nullptr;              // the next write of its key, which waits for this one to end
    Items::iterator self;
  };

  // JobSource
  void start(Job& job, Duration timeout, TimePoint now) override;
  void expire(Job& job, Stall stall, TimePoint now) override;

  [[nodiscard]] bool wants_more() const;
  [[nodiscard]] bool is_abandoned() const { return order_.is_abandoned && order_.is_abandoned(); }
  [[nodiscard]] bool writes() const { return order_.effect == core::Effect::write; }
  void end_source(std::optional<Error> error);
  void add(KeyValue entry, TimePoint now);
  void schedule(Item& item, TimePoint now);
  void supersede(Item& earlier, Item& later);
  [[nodiscard]] core::Callback callback_of(Item& item);
  void on_success(Item& item, std::size_t reply_bytes, TimePoint now);
  void on_error(Item& item, Error error, TimePoint now);
  [[nodiscard]] bool may_requeue(Item& item, const Error& error) const;
  void on_stall(Stall stall, std::uint32_t shard, Error error, TimePoint now);
  [[nodiscard]] Error explain_stall(std::uint32_t shard, TimePoint now) const;
  template <class Predicate>
  void skip_waiting(Predicate applies, TimePoint now);
  void skip(Item& item, TimePoint now);
  [[nodiscard]] static BulkTally::Indices take_indices(Item& item);
  void remove(Item& item, TimePoint now);
  void check_failures(TimePoint now);

  BulkOrder order_;
  const Context& context_;
  BulkTally tally_;
  Items entries_;                                               // the running ones are in the order of their starts
  std::unordered_map<std::string_view, Item*> keys_;            // the write of each key that is in the scheduler
  std::unordered_map<std::uint32_t, TimePoint> skipped_until_;  // by shard
  std::size_t position_ = 0;                                    // in `BulkOrder::entries`
  std::size_t held_ = 0, held_bytes_ = 0;                       // entries that were taken and have not ended
  BulkProgress reported_;
  bool is_asking_ = false, source_ended_ = false, stopped_ = false;
};

}  // namespace norikv::flow
