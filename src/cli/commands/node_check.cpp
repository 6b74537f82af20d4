#include "cli/commands/node_check.hpp"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <optional>
#include <ranges>
#include <utility>

#include <norikv/observer.hpp>

#include "cli/commands/connect.hpp"

namespace norikv::cli {

/// The results of the reads, written by the client's thread.
class NodeCheck::Reads : public Observer {
 public:
  struct Result {
    std::uint32_t answers = 0;
    std::optional<Duration> round_trip{};  // of the latest answer
    std::optional<Error> error{};          // of the latest read, if it had no answer
  };

  /// Returns false if a read is already in flight.
  bool start() {
    const std::lock_guard lock(mutex_);
    if (std::exchange(under_way_, true)) return false;
    answered_ = false;
    return true;
  }

  /// NOT_LEADER counts as an answer, although the client retries the read until its timeout.
  void on_attempt_end(const AttemptEnd& end) override {
    if (end.error && *end.error != ErrorCode::not_leader) return;
    const std::lock_guard lock(mutex_);
    answered_ = true;
    ++result_.answers;
    result_.round_trip = end.duration;
    result_.error.reset();
  }

  void finish(std::optional<Error> error) {
    const std::lock_guard lock(mutex_);
    under_way_ = false;
    if (answered_) return;
    result_.round_trip.reset();
    result_.error = std::move(error);
  }

  [[nodiscard]] Result result() const {
    const std::lock_guard lock(mutex_);
    return result_;
  }

 private:
  mutable std::mutex mutex_;
  bool under_way_ = false;
  bool answered_ = false;
  Result result_;
};

NodeCheck::NodeCheck(std::string address, Duration timeout, std::shared_ptr<Reads> reads, Client client)
    : address_(std::move(address)), timeout_(timeout), reads_(std::move(reads)), client_(std::move(client)) {}

Outcome<NodeCheck> NodeCheck::start(const Target& target) {
  auto reads = std::make_shared<Reads>();
  ClientOptions options = target.base;
  options.observer = reads;
  // The report is about the given number. A wrong one does no harm, because only shard 0 is read.
  options.pin_shards = target.shards.has_value();
  Outcome<Client> client = connect(target, std::move(options));
  if (!client) return tl::unexpected(std::move(client.error()));
  // If one read gets no answer, there is time for another.
  return NodeCheck{target.nodes.front(), target.timeout / 2, std::move(reads), std::move(*client)};
}

void NodeCheck::read() {
  if (!reads_->start()) return;
  GetOptions options;
  options.timeout = timeout_;
  client_.get(key_of_shard_0, options, [reads = reads_](const Result<std::optional<Entry>>& found) {
    reads->finish(found ? std::nullopt : std::optional{found.error()});
  });
}

bool NodeCheck::complete() const {
  return reads_->result().answers > 1 && client_.cluster()->nodes.front().shards_complete;
}

NodeReport NodeCheck::report() const {
  Reads::Result result = reads_->result();
  const std::shared_ptr<const ClusterView> view = client_.cluster();
  return {address_, view, result.round_trip, std::move(result.error),
          client_.stats().shard_count_mismatches > 0 && view->nodes.front().highest_shard >= view->total_shards};
}

Outcome<Checks> start_checks(const Target& target) {
  const Outcome<Target> all_nodes = with_reusable_token(target);
  if (!all_nodes) return tl::unexpected(all_nodes.error());
  // Only a client for the whole list can say which entry is wrong.
  const auto refusal_of_list = [&all_nodes] { return tl::unexpected(connect(*all_nodes).error()); };
  Target one_node = *all_nodes;
  Checks checks;
  for (const std::string& node : target.nodes) {
    if (std::ranges::count(target.nodes, node) > 1) return refusal_of_list();
    one_node.nodes = {node};
    Outcome<NodeCheck> check = NodeCheck::start(one_node);
    if (!check && check.error().error && check.error().error->option == "ClientOptions::nodes")
      return refusal_of_list();
    if (!check) return tl::unexpected(std::move(check.error()));
    checks.push_back(std::move(*check));
  }
  return checks;
}

std::vector<NodeReport> reports_of(const Checks& checks) {
  return checks | std::views::transform(&NodeCheck::report) | std::ranges::to<std::vector>();
}

}  // namespace norikv::cli
