#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include <norikv/client.hpp>

#include "batch/schedule.hpp"
#include "client/draft.hpp"
#include "client/scope_state.hpp"
#include "core/operations/operations.hpp"

namespace norikv::detail {

/// One `put_many`, `remove_many` or `get_many`. Built on the user's thread, then owned by `BulkCalls`.
struct BulkCall {
  /// The options of each entry; their type selects the operation.
  using Each = std::variant<GetOptions, PutOptions, RemoveOptions>;
  BulkCall(Each options, const ClientOptions& client, std::size_t max_failures);
  [[nodiscard]] bool reads() const { return std::holds_alternative<GetOptions>(each); }

  Each each;
  batch::Schedule schedule;
  std::uint64_t id = 0;
  std::size_t bytes = 0;  ///< What its container counts against the limit.
  std::shared_ptr<const TraceContext> trace;

  // The source: first `entries`, then one of the functions.
  std::vector<KeyValue> entries;
  std::size_t position = 0;
  UniqueFunction<std::optional<KeyValue>()> next;
  UniqueFunction<void(Supply<KeyValue>)> ask;
  bool asking = false;

  std::function<void(const BulkProgress&)> progress;
  std::uint64_t reported = 0;
  BulkCallback callback;
  ScopeMember* member = nullptr;                  ///< Owned by `callback`.
  Result<std::optional<Entry>>* found = nullptr;  ///< The results of a `get_many`, owned by `callback`.

  std::map<std::uint64_t, core::OpId> running;  ///< By index.
  core::Operations::Hold hold{};
  std::optional<TimePoint> wake;
  bool step_is_due = false;
};

/// Carries out what the schedules of the bulk calls decide. Sources, progress and callbacks run in `step`, which is a
/// delivery of the session. Owned by `ClientCore`. [loop thread]
class BulkCalls {
 public:
  explicit BulkCalls(ClientCore& client);

  /// [any thread] Returns the id of the call. `ids`: how many consecutive ones it needs.
  std::uint64_t submit(std::unique_ptr<BulkCall> call, std::uint64_t ids);
  /// False if the id is not that of a call.
  [[nodiscard]] bool try_cancel(std::uint64_t id);
  /// The calls may go on until then.
  void close(TimePoint grace_ends);
  void advance_to(TimePoint time);
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;

 private:
  class Answer;

  [[nodiscard]] bool try_admit(BulkCall& call);
  void release(const BulkCall& call);
  void start(std::unique_ptr<BulkCall> owned);
  void request_step(BulkCall& call);
  void step(BulkCall& call);
  [[nodiscard]] bool try_take(BulkCall& call);
  [[nodiscard]] bool try_pull(BulkCall& call);
  void add(BulkCall& call, KeyValue entry);
  void on_answer(std::uint64_t id, Result<std::vector<KeyValue>> answer);
  [[nodiscard]] bool try_start_entry(BulkCall& call);
  [[nodiscard]] core::Callback callback_of(BulkCall& call, std::uint64_t index);
  void stop(BulkCall& call, Error why);
  void cancel_running(BulkCall& call);
  void wake_waiting();
  void wake_at(BulkCall& call, std::optional<TimePoint> time);
  void finish(BulkCall& call);

  ClientCore& client_;
  std::atomic<std::size_t> pending_{0};  // calls whose callback has not run; any thread
  std::atomic<std::size_t> bytes_to_read_{0}, bytes_to_write_{0};
  std::unordered_map<std::uint64_t, std::unique_ptr<BulkCall>> calls_;
  std::size_t reading_ = 0;  // of `calls_`
  batch::Turns turns_;       // of those that write
  std::set<std::pair<TimePoint, std::uint64_t>> wakes_;
  std::optional<TimePoint> grace_ends_;
};

}  // namespace norikv::detail
