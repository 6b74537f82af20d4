#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "simulation/agenda.hpp"
#include "simulation/guarantees/effects.hpp"
#include "simulation/guarantees/linearizability.hpp"
#include "simulation/guarantees/observed.hpp"
#include "simulation/scenario.hpp"
#include "simulation/trace.hpp"

namespace norikv::simulation {

/// The history of each key, built from the results of all clients' operations.
///
/// Each history must be linearizable: there is an order of its operations, each at a moment between its start and its
/// end, which explains what every user has seen. The anomalies that the manual documents are allowed:
///
/// - If another client writes between the comparison and a conditional write, which is applied all the same, that write
///   counts as one without a condition. concurrent_writes.cpp decides whether it may succeed.
/// - If the server has forgotten an idempotency key and applies a repeated write again, that counts as two writes.
/// - A write that reuses the idempotency key of another write counts as no write. So does a remove, or a put with a
///   time to live, that is lost while the key is missing anyway.
/// - An expired value may exist again after the server was killed, also if a remove of it was lost.
class Histories {
 public:
  /// `kills`: when servers were killed that lose their times to live on restart.
  Histories(const Scenario& scenario, const Agenda& agenda, const std::vector<std::uint64_t>& kills,
            const Effects& effects)
      : scenario_(scenario), agenda_(agenda), kills_(kills), effects_(effects) {}

  void add(const ObservedOperation& operation);
  /// Throws if the history of a key is not linearizable, and writes that history to `trace`.
  void check(Trace& trace);

 private:
  struct History {
    std::vector<Access> told;             // according to the results that users received
    std::vector<Access> known;            // according to the servers: the writes that took effect, in order
    std::vector<std::string> operations;  // a description of each entry of `told`
  };
  void tell(const ObservedOperation& operation);
  void tell(const ObservedOperation& operation, const Access& access, bool happened);
  void tell_reads(const ObservedOperation& operation);
  void tell_kills(History& history) const;
  [[nodiscard]] static std::size_t first_violation(const std::vector<Access>& history);
  [[nodiscard]] std::optional<Access> write_of(const ObservedOperation& operation) const;
  [[nodiscard]] Access::Kind kind_of(const ObservedOperation& operation) const;
  [[nodiscard]] bool may_be_overtaken(const ObservedOperation& operation) const;
  [[nodiscard]] bool may_expire_unnoticed(const ObservedOperation& operation) const;
  [[nodiscard]] bool may_come_back(const ObservedOperation& operation) const;
  [[nodiscard]] bool is_restored(const ObservedOperation& operation, TimePoint before) const;
  [[nodiscard]] std::vector<Access> repeats_of(const ObservedOperation& operation, Access& first) const;

  const Scenario& scenario_;
  const Agenda& agenda_;
  const std::vector<std::uint64_t>& kills_;
  const Effects& effects_;
  std::vector<const ObservedOperation*> operations_;
  std::set<Value> expiring_;  // values with a time to live
  std::set<Value> repeated_;  // applied twice, so with two versions: a mismatch does not rule the value out
  std::map<std::string, History> histories_;
};

}  // namespace norikv::simulation
