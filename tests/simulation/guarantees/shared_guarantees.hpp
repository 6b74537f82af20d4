#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "simulation/agenda.hpp"
#include "simulation/guarantees/flow_checks.hpp"
#include "simulation/scenario.hpp"
#include "simulation/violation.hpp"

namespace norikv::simulation {

/// The number of shards that this field of a value of the lock has, if any.
[[nodiscard]] std::optional<std::uint32_t> recorded_in(const std::string& lock);

/// The guarantees of the shared scenario that hold in each of its situations, from what users and the server saw.
/// Checks run inside the clients' callbacks, which must not throw. So the first violation is stored.
///
/// - No shard is opened twice at once. The exceptions are an opening whose client has been frozen for more than a
///   second, a client that may not write, and a wrong hint that the open shards match.
/// - No opening is cancelled, unless its program is killed, or another request has opened the shard in the meantime.
/// - No client records a wrong number of shards, and one that may write never gives the lock up.
/// - A closed client leaves neither the lock nor a measuring key, unless there was a fault during its close or in the
///   2 s before.
/// - A shard has at most 64 measuring keys, and none unless a conditional write has used it.
class SharedGuarantees {
 public:
  struct Request {
    std::size_t client = 0;
    std::optional<std::uint64_t> operation;
    bool writes = false;
    std::string key, value;
    std::shared_ptr<ServerRecord> record;
  };

  /// What one client shows.
  class OfClient final : public FlowChecks {
   public:
    OfClient(SharedGuarantees& all, std::size_t client, bool may_write, std::optional<std::uint32_t> number)
        : all_(all), client_(client), may_write_(may_write), number_(number) {}

    /// Returns the number of the operation.
    std::uint64_t on_asked(OperationKind kind, std::string key, std::optional<std::size_t> bulk = {});

    [[nodiscard]] const std::deque<Asked>& asked() const override { return asked_; }
    std::shared_ptr<ServerRecord> on_call(const core::Call& call) override;
    void on_reply(const core::Reply&) override {}
    void on_topology(const TopologyEvent&) override {}
    void on_warning(const WarningEvent& event) override;
    void on_idle() override {}
    void fail(std::string check, std::string detail) override { all_.fail(std::move(check), std::move(detail)); }

   private:
    friend SharedGuarantees;
    SharedGuarantees& all_;
    const std::size_t client_;
    const bool may_write_;
    const std::optional<std::uint32_t> number_;  // of shards, as its user has given it
    std::deque<Asked> asked_;
    std::string owner_field_;               // of the values that it writes to the lock
    std::optional<std::size_t> warned_at_;  // how many restarts there had been
    bool was_killed_ = false;
    std::map<TimePoint, TimePoint> freezes_;  // from their beginning to their end
  };

  SharedGuarantees(const Scenario& scenario, const Agenda& agenda) : scenario_(scenario), agenda_(agenda) {}

  OfClient& add_client(bool may_write, std::optional<std::uint32_t> number) {
    return clients_.emplace_back(*this, clients_.size(), may_write, number);
  }
  /// The lock records this number, which the server had before a restart.
  void set_former_number(std::uint32_t shards) { former_number_ = shards; }
  void on_kill(std::size_t client) { clients_[client].was_killed_ = true; }
  void on_restart() { ++restarts_; }
  void on_freeze(std::size_t client, Duration time);
  /// The client was closed while the server was running, and its last requests have been served since.
  void check_lock_is_left(std::size_t client, const std::optional<std::string>& lock);
  /// The keys that the client has written to measure offsets.
  [[nodiscard]] std::set<std::string> measuring_keys(std::size_t client) const;
  void check_is_removed(std::size_t client, const std::string& key, const std::optional<std::string>& value);
  /// No shard is opened twice at once, and only a killed client cancels the opening of a closed shard.
  void check_openings();
  void fail(std::string check, std::string detail);

  [[nodiscard]] const std::optional<Violation>& violation() const { return violation_; }
  [[nodiscard]] const std::deque<Request>& requests() const { return requests_; }

 private:
  void check_own_write(const Request& write);
  [[nodiscard]] bool is_beside_updated_key(const std::string& key) const;
  [[nodiscard]] bool was_overtaken(const Request& opening) const;
  [[nodiscard]] bool may_overlap(const Request& first, const Request& second) const;
  [[nodiscard]] bool may_trust_wrong_hint(const Request& request) const;

  const Scenario& scenario_;
  const Agenda& agenda_;
  std::deque<OfClient> clients_;
  std::deque<Request> requests_;
  std::map<std::uint32_t, std::set<std::string>> measuring_keys_;  // by shard
  std::set<std::string> updated_keys_;
  std::optional<std::uint32_t> former_number_;
  std::size_t restarts_ = 0;
  std::optional<Violation> violation_;
};

}  // namespace norikv::simulation
