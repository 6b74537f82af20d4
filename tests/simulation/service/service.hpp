#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "simulation/flow/host.hpp"
#include "simulation/world.hpp"

namespace norikv::simulation {

/// Operations whose results are judged together.
struct Work {
  std::string name;
  TimePoint began{};
  Duration took{};  ///< Until its latest callback.
  std::size_t pending = 0, failed = 0;
  std::size_t timed_out_at_opening = 0;  ///< Of those that have failed.
  std::size_t unconfirmed = 0;           ///< Single puts with an unknown outcome, which do not count as failed.
  std::string first_error{};
};

/// A program with one client from a URL, and its cluster. A script starts work, lets time pass and changes the
/// conditions. The guarantees of the flow scenario apply throughout.
class Service {
 public:
  /// It adds its trace and its numbers to `report` when it is destroyed.
  Service(FlowScenario scenario, Tracing tracing, Report& report);
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  ~Service();

  /// Lets the client find the shards and their leaders, and measure its link.
  void warm_up();
  /// Closes the client, and runs the final checks of the guarantees.
  void close();

  // Each operation and entry has a new key.
  [[nodiscard]] Work& new_work(std::string name);
  void start(Work& work, OperationKind kind, std::size_t count = 1);
  void start_bulk(Work& work, OperationKind kind, std::size_t entries);
  void start_snapshot(Work& work, std::uint32_t shard);
  /// Starts operations at this rate for `time`, whether or not the earlier ones have ended.
  void start_steadily(Work& work, OperationKind kind, int per_second, Duration time);
  /// Keeps so many gets pending while `other` is.
  void read_beside(Work& work, std::size_t readers, const Work& other);

  void pass(Duration time);
  void await(const Work& work);
  /// Waits for the work, and throws a violation of `check` if a part of it has failed.
  void expect_success(const Work& work, const char* check);

  [[nodiscard]] TimePoint now() const { return agenda_.now(); }
  [[nodiscard]] const FlowScenario& scenario() const { return scenario_; }
  [[nodiscard]] const FlowGuarantees& guarantees() const { return guarantees_; }
  [[nodiscard]] bool has_uncertain_openings() { return host_.session().shard_knowledge().has_uncertain_openings(); }
  [[nodiscard]] Servers& servers() { return servers_; }
  [[nodiscard]] Network& network() { return host_.network(); }
  [[nodiscard]] Trace& trace() { return trace_; }

 private:
  void submit(Work& work, OperationKind kind, const Work* repeat_during);
  enum class Call : std::uint8_t { single, bulk };
  void on_end(Work& work, const Error* error, Call call = Call::single);
  void throw_violation() const;
  [[nodiscard]] std::string new_key() { return "key" + std::to_string(++keys_); }

  const FlowScenario scenario_;
  Report& report_;
  Agenda agenda_;
  Trace trace_;
  Servers servers_{scenario_, agenda_, trace_};
  FlowGuarantees guarantees_{scenario_, agenda_};
  std::deque<Work> works_;
  FlowHost host_;
  std::uint64_t keys_ = scenario_.seed;
};

[[noreturn]] inline void fail_property(const char* check, std::string detail) {
  throw Violation{Violation::Kind::property, check, std::move(detail)};
}

}  // namespace norikv::simulation
