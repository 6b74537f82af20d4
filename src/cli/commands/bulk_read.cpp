#include "cli/commands/bulk_read.hpp"

#include <atomic>
#include <deque>
#include <memory>
#include <ranges>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"

namespace norikv::cli {
namespace {

/// Keeps a few calls of `get_many` in flight, so that the server has work while the oldest is being finished.
class Batches {
 public:
  Batches(Client& client, const Target& target, const GetOptions& options, const ReadVisitor& visit, Work& work)
      : client_(client), target_(target), options_(options), visit_(visit), work_(work) {}

  void add(Record record) {
    bytes_ += record.value.size();
    gathered_.push_back(std::move(record));
    if (gathered_.size() < max_keys && bytes_ < max_value_size) return;
    start_batch();
    if (started_.size() == max_batches) finish_oldest();
  }

  void finish() {
    if (!gathered_.empty()) start_batch();
    while (!started_.empty()) finish_oldest();
  }

 private:
  // Together the default of `LimitOptions::in_flight_per_node`. They also bound the memory for the answers.
  static constexpr std::size_t max_keys = 256;
  static constexpr std::size_t max_batches = 4;

  using Results = std::vector<Result<std::optional<Entry>>>;
  struct Batch {
    std::vector<Record> records;
    Results results;
    std::atomic<bool> is_answered{false};
  };

  void start_batch() {
    const auto batch = started_.emplace_back(std::make_shared<Batch>());
    batch->records = std::exchange(gathered_, {});
    bytes_ = 0;
    client_.get_many(batch->records | std::views::transform(&Record::key), options_,
                     [batch, &stop = work_.stop()](Results results) {
                       batch->results = std::move(results);
                       batch->is_answered = true;
                       stop.wake();
                     });
  }

  void finish_oldest() {
    const Batch& batch = *started_.front();
    for (work_.check(); !batch.is_answered; work_.check()) work_.pause();
    for (std::size_t index = 0; index < batch.records.size(); ++index) {
      const auto& result = batch.results[index];
      if (!result) {
        Failure failure = client_failure(result.error(), target_);
        failure.message = fmt::format("can't read {}: {}", in_quotes(batch.records[index].key), failure.message);
        throw std::move(failure);
      }
      visit_(batch.records[index], *result);
    }
    started_.pop_front();
  }

  Client& client_;
  const Target& target_;
  const GetOptions& options_;
  const ReadVisitor& visit_;
  Work& work_;
  std::vector<Record> gathered_;
  std::size_t bytes_ = 0;
  std::deque<std::shared_ptr<Batch>> started_;
};

}  // namespace

Outcome<void> read_all(Client& client, const Target& target, const GetOptions& options, RecordSource& source,
                       const ReadVisitor& visit, Work& work) {
  Batches batches{client, target, options, visit, work};
  source.on_idle = [&batches] { batches.finish(); };
  Outcome<void> outcome = attempt([&] {
    while (std::optional<Record> record = source.next()) {
      batches.add(std::move(*record));
      work.check();
    }
    batches.finish();
  });
  source.on_idle = {};
  if (outcome || outcome.error().name != "input") return outcome;
  // The keys before the wrong line are answered. The exit code for wrong input promises that nothing was sent.
  outcome.error().exit_code = ExitCode::other;
  return attempt([&batches] { batches.finish(); }).and_then([&outcome] { return outcome; });
}

}  // namespace norikv::cli
