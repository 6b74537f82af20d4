#include "cli/commands/bulk_write.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <ranges>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"

namespace norikv::cli {
namespace {

/// Hands entries from the main thread, which may block while it reads them, to a bulk call on the client's thread.
class Feed {
 public:
  explicit Feed(const Stop& stop) : stop_(stop) {}

  // --- the main thread ---

  void push(Record record) {
    std::unique_lock lock(mutex_);
    bytes_ += record.key.size() + record.value.size();
    entries_.emplace_back(std::move(record.key), std::move(record.value));
    answer(std::move(lock));
  }
  void finish() {
    std::unique_lock lock(mutex_);
    finished_ = true;
    answer(std::move(lock));
  }
  /// The client holds more entries ahead of its writes, so this only has to cover the time of one answer.
  [[nodiscard]] bool is_full() const {
    const std::lock_guard lock(mutex_);
    return entries_.size() >= 1024 || bytes_ >= max_value_size;
  }

  // --- the client's thread ---

  void ask(Supply<KeyValue> supply) {
    std::unique_lock lock(mutex_);
    asking_ = std::move(supply);
    answer(std::move(lock));
    stop_.wake();
  }
  void on_result(BulkResult given) {
    result = std::move(given);
    has_result = true;
    stop_.wake();
  }

  std::atomic<std::uint64_t> succeeded{0};
  std::atomic<bool> has_result{false};
  BulkResult result;

 private:
  void answer(std::unique_lock<std::mutex> lock) {
    if (!asking_ || (entries_.empty() && !finished_)) return;
    Supply<KeyValue> supply = std::exchange(asking_, {});
    std::vector<KeyValue> entries = std::exchange(entries_, {});
    bytes_ = 0;
    lock.unlock();
    supply(std::move(entries));
  }

  const Stop& stop_;
  mutable std::mutex mutex_;
  std::vector<KeyValue> entries_;
  std::size_t bytes_ = 0;
  bool finished_ = false;
  Supply<KeyValue> asking_;
};

Operation start_call(Client& client, Write write, BulkOptions options, const std::shared_ptr<Feed>& feed) {
  options.progress = [feed](const BulkProgress& progress) { feed->succeeded = progress.succeeded; };
  const auto on_result = [feed](BulkResult result) { feed->on_result(std::move(result)); };
  if (write == Write::put) {
    const auto ask = [feed](Supply<KeyValue> supply) { feed->ask(std::move(supply)); };
    return client.put_many(ask, std::move(options), on_result);
  }
  const auto ask = [feed](Supply<std::string> supply) {
    feed->ask([supply = std::move(supply)](Result<std::vector<KeyValue>> entries) mutable {
      if (!entries) return supply(tl::make_unexpected(std::move(entries.error())));
      supply(*entries | std::views::keys | std::views::as_rvalue | std::ranges::to<std::vector>());
    });
  };
  return client.remove_many(ask, std::move(options), on_result);
}

Failure bulk_failure(Error error, const Target& target) {
  const bool maybe_applied = std::exchange(error.maybe_applied, false);  // the advice for one key does not fit
  Failure failure = client_failure(std::move(error), target);
  failure.error->maybe_applied = maybe_applied;
  return failure;
}

/// The error is that of one entry, so it does not tell whether others have failed without effect.
void report_unknown_outcomes(const BulkResult& result, Failure& failure) {
  const auto is_unknown = [](const BulkResult::Failed& entry) { return entry.error.maybe_applied; };
  const auto first = std::ranges::find_if(result.failed, is_unknown);
  if (first == result.failed.end()) return;
  const auto count = static_cast<std::uint64_t>(std::ranges::count_if(result.failed, is_unknown));
  failure.message +=
      fmt::format("; {} may have been applied (first key: {})", counted(count, "failed write"), printable(first->key));
  if (failure.error) failure.error->maybe_applied = true;
}

/// The client reports a collision only for writes that it has not confirmed, and can't tell which of them is lost.
void report_collisions(Write write, Outcome<void>& outcome) {
  const std::string message =
      fmt::format("the server has lost writes that it acknowledged: {}",
                  write == Write::put ? "run `norikv verify` to find the missing entries" : "repeat the command");
  if (outcome) {
    outcome = tl::unexpected(Failure{ExitCode::other, std::string{to_string(WarningKind::write_collision)}, message});
  } else {
    outcome.error().exit_code = ExitCode::other;
    outcome.error().message += "; " + message;
  }
}

}  // namespace

WriteReport write_all(Client& client, const Target& target, Write write, BulkOptions options, RecordSource& source,
                      Work& work) {
  const auto feed = std::make_shared<Feed>(work.stop());
  work.start(write == Write::put ? "storing" : "removing",
             [feed, total = source.total] { return progress_of(feed->succeeded, total); });
  const Operation call = start_call(client, write, std::move(options), feed);
  const auto check = [&] {
    work.check();
    if (feed->has_result) throw bulk_failure(feed->result.error(), target);  // before its source has ended
  };
  source.on_idle = check;
  Outcome<void> outcome = attempt([&] {
    while (std::optional<Record> record = source.next()) {
      feed->push(std::move(*record));
      for (check(); feed->is_full(); check()) work.pause();
    }
  });
  source.on_idle = {};
  if (!work.stop().requested()) feed->finish();
  while (!feed->has_result) {
    if (work.stop().requested()) call.cancel();
    work.pause();
  }
  const BulkResult& result = feed->result;
  if (outcome && !result)
    outcome = tl::unexpected(work.stop().requested() ? interruption() : bulk_failure(result.error(), target));
  if (!outcome && !result.stopped) report_unknown_outcomes(result, outcome.error());
  // The exit code for wrong input promises that nothing was sent.
  if (!outcome && outcome.error().exit_code == ExitCode::usage && result.taken > 0)
    outcome.error().exit_code = ExitCode::other;
  const bool has_lost_writes = client.stats().write_collisions > 0;
  if (has_lost_writes) report_collisions(write, outcome);
  return {std::move(feed->result), std::move(outcome), has_lost_writes};
}

}  // namespace norikv::cli
