#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "transport/h2/connection.hpp"
#include "transport/h2/dial_plan.hpp"
#include "transport/h2/lookup.hpp"
#include "util/random.hpp"

namespace norikv::transport::h2 {

/// Receives the events of a line. Called from libuv callbacks and from the line's methods.
class LineOwner {
 public:
  virtual void on_buffered(Exchange& exchange) = 0;
  /// Precedes `on_end` of the exchange that has got this answer.
  virtual void on_outdated_answer(core::OutdatedAnswer answer) = 0;
  /// The exchange has left the line.
  virtual void on_end(Exchange& exchange, Outcome&& outcome) = 0;
  /// The owner must call `flush` on this connection in this loop iteration.
  virtual void on_output(Connection& connection) = 0;
  /// `Line::works` or `Line::outage` may have changed.
  virtual void on_connectivity() = 0;

 protected:
  ~LineOwner() = default;
};

/// A channel to one node: at most one connection for new requests, opened on demand, plus draining connections.
/// Requests queue here until there is a connection with a free stream. Owned by the transport. [loop thread]
///
/// `DialPlan` schedules the node's addresses. The first attempt that receives the peer's SETTINGS wins and the others
/// are closed, so another program that listens on one address does not displace a slow node on another. While a look-up
/// is pending, the addresses of the previous one are dialled. When all attempts have failed, requests fail immediately
/// for a backoff period. If a working connection is lost, the next request reconnects. `tcp::SilenceDetector` decides
/// when to dial a replacement for a silent connection, and when to switch to it.
class Line final : private ConnectionOwner, private LookupOwner {
 public:
  Line(Shared& shared, LineOwner& owner, std::string name, Duration connect_timeout);

  void submit(Exchange& exchange, TimePoint now);
  /// Removes an exchange that has not ended.
  void take_back(Exchange& exchange);

  /// `Shared::awaits_security` has become false.
  void on_security();
  /// Whether new requests may go to an outdated connection: the current one, or one that is being made.
  [[nodiscard]] bool is_outdated() const noexcept;
  /// Marks the line for removal once its requests have finished. It gets no new ones.
  void retire() noexcept { retired_ = true; }
  /// Whether new requests go to this connection.
  [[nodiscard]] bool uses(const Connection& connection) const noexcept {
    return !retired_ && current_.get() == &connection;
  }
  /// Closes connections that are no longer needed. Returns true if the line itself can be destroyed.
  [[nodiscard]] bool tidy();
  /// Closes all connections and abandons the look-up. The line must have no exchanges.
  void drop();

  /// Whether it has a connection whose peer responds.
  [[nodiscard]] bool works() const noexcept { return current_ != nullptr && !current_->is_unresponsive(); }
  /// See `core::ExtraConnections::IsBusy`.
  [[nodiscard]] bool is_busy() const noexcept;
  /// Why it does not work; none if it has not failed to connect since its last connection.
  [[nodiscard]] std::optional<core::Outage> outage() const;
  /// Another line has reached the node, so the failure of this one is outdated.
  void forget_failure() noexcept { has_failed_ = false; }
  /// See `Transport::reconnect`.
  void reconnect(TimePoint now);
  /// See `Transport::start_over`.
  void start_over();

  /// The error message for a request that times out while it is queued.
  [[nodiscard]] std::string timeout_message() const;

  /// Adds the counters of the connections that carry requests.
  void add_traffic(core::LinkTraffic& sum, TimePoint now) const;

  /// Reads the connections that carry requests, without waiting for the loop to poll them.
  void read();

  [[nodiscard]] std::optional<TimePoint> next_deadline() const noexcept;
  void advance_to(TimePoint now);

 private:
  using Connections = std::vector<std::unique_ptr<Connection>>;

  // ConnectionOwner
  void on_room(Connection& connection) override;
  void on_draining(Connection& connection) override;
  void on_down(Connection& connection, const std::string& why) override;
  void on_silent(Connection& connection) override;
  void on_responsive(Connection& connection) override;
  void on_output(Connection& connection) override { owner_.on_output(connection); }
  void on_buffered(Exchange& exchange) override { owner_.on_buffered(exchange); }
  void on_outdated_answer(core::OutdatedAnswer answer) override { owner_.on_outdated_answer(std::move(answer)); }
  void on_end(Exchange& exchange, Outcome&& outcome) override;
  // LookupOwner
  void on_lookup(std::vector<Endpoint> found, std::string error) override;

  /// Where connections go first: the proxy, or the node.
  [[nodiscard]] const util::Address& first_hop() const noexcept;
  void begin();
  void dial_next();
  void attempt_failed(Dialled dialled, const std::string& why);
  /// There is no connection, and none is being made.
  [[nodiscard]] bool idle() const noexcept { return !dialling_ && current_ == nullptr; }
  /// Whether another connection is needed.
  [[nodiscard]] bool wanted() const noexcept {
    return !waiting_.empty() || current_ != nullptr || ((has_failed_ || starts_over_) && !retired_);
  }
  /// After the loss of `current_`: switches to a ready replacement, or reconnects if requests are queued.
  void replace_current();
  /// When to dial the next address in parallel with the current attempts.
  [[nodiscard]] std::optional<TimePoint> next_dial() const noexcept;
  void choose(Connections::iterator greeted);
  void discard(std::unique_ptr<Connection> connection);
  void give_up(const std::string& why);
  void fail(Exchange& exchange);

  Shared& shared_;
  LineOwner& owner_;
  const std::string name_;
  const util::Address address_;
  const ProxyChoice proxy_;
  const Duration connect_timeout_;
  bool retired_ = false;
  bool has_failed_ = false;   // the last attempts to connect have all failed
  bool starts_over_ = false;  // until the attempt after `start_over` has ended

  bool postponed_ = false;  // `begin` waits for `on_security`
  bool dialling_ = false;   // from `begin` until a connection is chosen or all attempts have failed
  DialPlan plan_;           // has the addresses of the last look-up
  std::unique_ptr<Lookup> lookup_;
  Connections trying_;                    // attempts; with a `current_` only while that is silent
  std::string failures_;                  // the errors of failed attempts
  Dialled dialled_ = Dialled::no_answer;  // the furthest that a failed attempt has come
  std::unique_ptr<Connection> current_;
  Connections draining_;
  Queue waiting_;

  Duration keepalive_;  // doubled whenever the node reports too many pings
  Duration pause_{0};   // the last backoff
  TimePoint next_attempt_{};
  Outcome last_failure_;  // for the requests that come during the backoff
  util::Random random_;
};

}  // namespace norikv::transport::h2
