#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "simulation/flow/host.hpp"

namespace norikv::simulation {

/// The users of the flow scenario: series of bulk calls, writers of busy keys, and a producer that follows `has_room`.
class FlowUsers {
 public:
  FlowUsers(const FlowScenario& scenario, Agenda& agenda, Trace& trace, FlowHost& host, FlowGuarantees& guarantees)
      : scenario_(scenario), agenda_(agenda), trace_(trace), host_(host), guarantees_(guarantees) {}

  void start();
  /// Each bulk call must end within about one timeout from now, or from its start.
  void on_dead_cluster(bool is_frozen);
  void close(Duration grace);
  /// Whether all users have finished.
  [[nodiscard]] bool done() const { return active_ == 0; }

 private:
  /// Bulk calls that follow each other on the same keys.
  struct Series {
    std::string prefix;
    std::size_t keys = 0;
    std::size_t left = 0;
    bool has_written = false;
  };
  struct Feed;

  void later(Duration delay, Step step);
  void start_bulk(Series series);
  void add_source(flow::BulkOrder& order, std::size_t bulk);
  [[nodiscard]] Result<std::optional<KeyValue>> next_entry(Feed& feed);
  void use_busy_keys(std::size_t left);
  void produce(OperationKind kind, std::size_t left);
  void submit(OperationKind kind, std::string key, Duration timeout);

  const FlowScenario& scenario_;
  Agenda& agenda_;
  Trace& trace_;
  FlowHost& host_;
  FlowGuarantees& guarantees_;
  Dice dice_{scenario_.seed, 1001};
  std::size_t active_ = 0;            // the steps that are scheduled, and the callbacks that are outstanding
  std::optional<Duration> patience_;  // how long a bulk call may last, once the cluster is dead
};

}  // namespace norikv::simulation
