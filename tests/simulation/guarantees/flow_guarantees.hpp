#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <norikv/bulk.hpp>

#include "core/transport.hpp"
#include "simulation/agenda.hpp"
#include "simulation/flow/scenario.hpp"
#include "simulation/guarantees/flow_checks.hpp"
#include "simulation/violation.hpp"

namespace norikv::simulation {

/// A value lists the numbers of its authors, each followed by a comma. Dots may follow, to make it large.
[[nodiscard]] Authors authors_of(std::string_view value);

/// The error of a source that fails. No server of a healthy cluster causes it.
inline constexpr ErrorCode source_failure = ErrorCode::permission_denied;

/// The guarantees of the flow scenario, from what users and servers saw. Operations are numbered in the order in which
/// they were asked for. A key is written either by single operations, or by one bulk call at a time.
///
/// Each result is compared with what the servers have applied. With the checks in flow/, these properties hold too:
///
/// - On a healthy cluster each entry succeeds, and is sent about once. Only an entry that is not repeatable may fail,
///   if the server loses it and the read-back comes too late to prove that. Any entry may time out if its request needs
///   more than a minute on a slow link.
/// - On a dead cluster a bulk call ends within 1.5 timeouts, plus `connection.silence` if the nodes are frozen.
/// - The entries of a key keep their order, and a call reads only a bounded number of entries ahead.
/// - The client opens no shard twice on a cluster that is healthy or restarts once, whatever its hint. On a healthy
///   cluster it cancels no opening before its close.
/// - No error has the cause `concurrent_write`, because each key has one writer.
///
/// Most checks run inside the client's callbacks, which must not throw. So the first violation is stored.
class FlowGuarantees final : public FlowChecks {
 public:
  FlowGuarantees(const FlowScenario& scenario, Agenda& agenda) : scenario_(scenario), agenda_(agenda) {}

  // --- what users see ---

  std::uint64_t on_single(Asked asked, Duration timeout);
  void on_result(std::uint64_t number, const Error* error, Authors found = {});

  struct Bulk {
    std::uint64_t first = 0, count = 0;  ///< The numbers of its entries.
    std::size_t max_failures = 0;
    std::uint64_t supplied = 0;     ///< The entries that the source has handed over.
    std::set<ErrorCode> excuses{};  ///< Why the user expects it to stop early.
    BulkProgress progress{};
    bool ended = false;
  };
  std::size_t on_bulk(std::vector<Asked> entries, std::size_t max_failures);
  /// A source that is a function has handed over further entries.
  void on_supplied(std::size_t bulk, std::uint64_t entries);
  void on_progress(std::size_t bulk, BulkProgress progress);
  /// The user has given the bulk call a reason to stop with `code`, and if there is a time, to end by then.
  void expect_stop(std::size_t bulk, ErrorCode code, std::optional<TimePoint> by);
  void on_result(std::size_t bulk, const BulkResult& result, const std::vector<Result<std::optional<Entry>>>& found);
  void on_idle() override;

  // --- what the network and the servers see ---

  std::shared_ptr<ServerRecord> on_call(const core::Call& call) override;
  void on_reply(const core::Reply& reply) override;

  void at_end();

  // The number of shards (shard_number.cpp).
  void on_topology(const TopologyEvent& event) override;
  void on_warning(const WarningEvent& event) override;
  void fail(std::string check, std::string detail) override;

  [[nodiscard]] const std::optional<Violation>& violation() const { return violation_; }
  [[nodiscard]] const std::deque<Asked>& asked() const override { return asked_; }
  [[nodiscard]] const std::deque<Bulk>& bulks() const { return bulks_; }
  [[nodiscard]] std::size_t requests() const { return requests_; }

 private:
  struct Write {
    std::uint64_t number = 0;  // of the operation that its trace context names
    Authors value;
    std::shared_ptr<ServerRecord> record;
  };
  using Writes = std::vector<Write>;
  struct InFlight {
    std::uint64_t number = 0;  // of its operation
    bool writes = false;
    std::shared_ptr<ServerRecord> record;
    bool with_wrong_number = false;  // it was sent before the client had corrected a number that it trusted
  };

  void fail(std::string check, std::uint64_t number, const std::string& detail);
  void check_cause(std::uint64_t number, const Error& error);
  void check_lists(const Bulk& bulk, const BulkResult& result);
  void check_success(std::size_t number, const BulkResult& result);
  void check_applied(const Writes& applied);
  void check_stored(std::uint64_t number, const Writes& applied);
  [[nodiscard]] bool may_replace(std::uint64_t later, std::uint64_t number) const;

  const FlowScenario& scenario_;
  Agenda& agenda_;
  bool is_warned_of_shards_ = false;
  std::optional<Violation> violation_;
  std::size_t requests_ = 0;
  std::deque<Asked> asked_;
  std::deque<Bulk> bulks_;
  std::set<std::pair<TimePoint, std::uint64_t>> single_deadlines_;  // of the pending ones
  std::map<std::size_t, TimePoint> bulk_deadlines_;
  std::map<std::string, Writes> writes_;  // by key
  std::map<core::CallId, InFlight> in_flight_;
  std::set<std::uint64_t> given_up_;               // the entries whose call with a value the client has given up
  std::map<std::size_t, std::size_t> sent_again_;  // by bulk call: how often such a value was then sent again
};

}  // namespace norikv::simulation
