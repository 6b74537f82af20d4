#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <set>
#include <vector>

#include <poll.h>

#include <norikv/testing/proxy.hpp>

#include "testing/faults/fault_book.hpp"
#include "testing/proxy/proxy_answers.hpp"
#include "testing/proxy/proxy_flow.hpp"

namespace norikv::testing {

/// Cuts each connection after `bytes` bytes in `direction`.
struct CutPlan {
  std::uint64_t bytes = 0;
  Direction direction{};
  Ending ending{};
  FaultBook::Hits hits;  ///< Also identifies the plan.
};

/// Ends each connection on which the client resets `resets` streams in a row.
struct ResetLimit {
  std::uint64_t resets = 0;
  FaultBook::Hits hits;  ///< Also identifies the limit.
};

/// Forwards bytes between a proxy's sockets and applies its faults. Single-threaded; never blocks.
class Relay {
 public:
  Relay(std::uint16_t port, std::uint16_t server);
  ~Relay();
  Relay(const Relay&) = delete;
  Relay& operator=(const Relay&) = delete;

  /// False if the port is taken.
  [[nodiscard]] bool listen();
  void refuse();
  void accept();

  /// Sets the server port for new connections.
  void set_server(std::uint16_t server) noexcept { server_ = server; }
  void cut_all(Ending ending);
  void add_cut(const CutPlan& plan);
  void remove_cut(const FaultBook::Hits& hits);
  void add_reset_limit(const ResetLimit& limit) { reset_limits_.push_back(limit); }
  void remove_reset_limit(const FaultBook::Hits& hits);
  void add_answer(const AnswerPlan& plan) { answers_.push_back(plan); }
  void remove_answer(const FaultBook::Hits& hits);

  void add_delay(Duration time) noexcept { conditions_.delay += time; }
  void remove_delay(Duration time) noexcept { conditions_.delay -= time; }
  void add_limit(std::uint64_t bytes_per_second);
  void remove_limit(std::uint64_t bytes_per_second);
  void hold() noexcept { conditions_.held = ++holds_ > 0; }
  void release() noexcept { conditions_.held = --holds_ > 0; }

  [[nodiscard]] Proxy::Counters counters() const;

  /// Appends the descriptors to poll, and returns the deadline of the poll.
  TimePoint prepare(std::vector<pollfd>& waiting, TimePoint now);
  /// Handles the results of the poll. `first` points to the first entry that `prepare` appended.
  void turn(const pollfd* first, TimePoint now);

 private:
  struct Side;
  struct Connection;

  void take_connections();
  void on_events(Connection& connection, const pollfd* events, TimePoint now);
  /// False if the connection broke.
  [[nodiscard]] bool read(Connection& connection, Direction direction, TimePoint now);
  [[nodiscard]] bool write(Connection& connection, Direction direction, TimePoint now);
  void check_resets(Connection& connection);
  void pass_end(Side& from, Side& to, const Flow& flow);
  void end(Connection& connection, Ending ending);

  const std::uint16_t port_;
  std::uint16_t server_;
  int listening_ = -1;
  int refusals_ = 0;
  int holds_ = 0;
  FlowConditions conditions_;
  std::multiset<std::uint64_t> limits_;
  std::vector<CutPlan> cuts_;
  std::vector<ResetLimit> reset_limits_;
  std::vector<AnswerPlan> answers_;
  std::list<Connection> connections_;
  std::vector<int> forgotten_;  ///< Sockets kept open so that their peers get neither FIN nor RST.
  std::size_t prepared_ = 0;    ///< How many of the first `connections_` the last `prepare` covered.
  Proxy::Counters counters_;
};

}  // namespace norikv::testing
