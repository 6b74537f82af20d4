#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "simulation/flow/host.hpp"
#include "simulation/guarantees/shared_guarantees.hpp"
#include "simulation/world.hpp"

namespace norikv::simulation {

/// One server and the programs that use it, each with one client. The situations of the shared scenario drive it.
class Deployment {
 public:
  /// What a program is told about the number of shards.
  enum class Number : std::uint8_t { none, hint, pinned, wrong_hint, wrong_pin };
  enum class Access : bool { reads, writes };

  struct Program {
    enum class State : std::uint8_t { running, closing, ended };
    Program(Deployment& deployment, std::size_t its_index, Scenario its_scenario);

    const std::size_t index;
    const Scenario scenario;
    SharedGuarantees::OfClient& checks;
    FlowHost host;
    State state = State::running;
    TimePoint closed_at{};
  };
  struct Outcome {
    std::uint64_t operation = 0;
    TimePoint began{};
    std::optional<Error> error{};
    std::string stored{};  ///< By an update.
  };
  using Then = std::function<void(const Outcome&)>;

  /// Adds its counts and its trace to the report, which must outlive it.
  Deployment(Scenario scenario, Tracing tracing, Report& report);
  Deployment(const Deployment&) = delete;
  Deployment& operator=(const Deployment&) = delete;
  ~Deployment();

  /// Gives the server a past: another offset in each shard, and perhaps a lock. Call it before any program starts.
  void add_history(Dice& dice);
  /// Gives the server only a lock that records this number of shards. Call it before any program starts.
  void add_record(std::uint32_t shards);
  /// What the lock recorded when the server was last started.
  [[nodiscard]] std::optional<std::uint32_t> record_at_start() const { return record_at_start_; }

  /// `timeout` replaces the default one.
  Program& start(Number number, Access access = Access::writes, std::optional<Duration> timeout = {});
  /// An update adds 1 to a plain number. Nothing happens if the program has ended.
  void submit(Program& program, OperationKind kind, const std::string& key, Then then);
  void put_many(Program& program, const std::vector<std::string>& keys, Then then);
  /// Runs one operation to its end, and fails the check unless it succeeds.
  void expect_success(Program& program, OperationKind kind, const std::string& key, const char* check);
  /// Runs one operation to its end.
  [[nodiscard]] Outcome run(Program& program, OperationKind kind, const std::string& key);
  /// Closes the client. The program ends as soon as that is done.
  void close(Program& program);

  void kill(Program& program);
  void freeze(Program& program, Duration time);
  /// Kills the server, and starts it again after this time.
  void restart_server(Duration down);
  /// When the last of the three faults above has ended, or will end.
  [[nodiscard]] TimePoint calm_since() const { return calm_since_; }

  /// Throws a violation if a check has failed, or if `done` is still false after `limit`.
  void await(Duration limit, const char* what, const std::function<bool()>& done);
  void pass(Duration time);
  /// Closes all clients, and makes the last checks.
  void finish();

  /// A key in this shard that begins with `prefix`.
  [[nodiscard]] std::string key_in(std::uint32_t shard, const std::string& prefix) const;
  [[nodiscard]] std::optional<std::string> stored(std::string_view key) { return servers_.stored(key); }
  [[nodiscard]] const Scenario& scenario() const { return scenario_; }
  [[nodiscard]] TimePoint now() const { return agenda_.now(); }
  [[nodiscard]] Agenda& agenda() { return agenda_; }
  [[nodiscard]] SharedGuarantees& guarantees() { return guarantees_; }
  [[nodiscard]] std::deque<Program>& programs() { return programs_; }

 private:
  [[nodiscard]] std::uint32_t some_wrong_number();
  void seed_lock(const std::string& fields);
  bool advance(TimePoint end);
  void tell(const Program& program, const Outcome& outcome, const Then& then);
  void end(Program& program);
  void check_what_is_left(const Program& program);

  const Scenario scenario_;
  Report& report_;
  Dice dice_{scenario_.seed, 3001};
  Agenda agenda_;
  Trace trace_;
  Servers servers_{scenario_, agenda_, trace_};
  SharedGuarantees guarantees_{scenario_, agenda_};
  std::deque<Program> programs_;
  TimePoint calm_since_{};
  std::optional<std::uint32_t> record_at_start_;
};

}  // namespace norikv::simulation
