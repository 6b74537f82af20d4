#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/options.hpp>

#include "loop/event_loop.hpp"
#include "transport/h2/session.hpp"
#include "transport/h2/socket.hpp"
#include "transport/h2/tls.hpp"
#include "transport/h2/tunnel.hpp"
#include "transport/tcp/silence.hpp"

namespace norikv::transport::h2 {

class Connection;

/// State shared by all connections of a transport. Outlives them.
struct Shared {
  loop::EventLoop& events;
  const ConnectionOptions& options;
  std::shared_ptr<const Security> security;  ///< For new connections.
  bool awaits_security = false;              ///< A newer one is being loaded, so no line begins to connect.
  LostHandles lost{};
  std::string input{};  ///< Buffer for socket reads.
  std::string plain{};  ///< Decrypted input.
  /// Output to encrypt. Contiguous, so that it needs few TLS records.
  Output to_secure{std::string::npos};
  /// Closed connections. They are destroyed later, when none of their methods can be on the stack.
  std::vector<std::unique_ptr<Connection>> discarded{};
};

/// Receives the events of a connection. Called from libuv callbacks, `flush` and `advance_to`.
class ConnectionOwner {
 public:
  /// The connection can accept requests, for the first time or again.
  virtual void on_room(Connection& connection) = 0;
  /// The peer accepts no new requests on the connection; those in flight continue.
  virtual void on_draining(Connection& connection) = 0;
  /// The connection has closed. Its exchanges have already ended.
  virtual void on_down(Connection& connection, const std::string& why) = 0;
  /// The peer is silent. The owner must dial a replacement, then call `on_replacement_ready` or
  /// `on_replacement_failed`.
  virtual void on_silent(Connection& connection) = 0;
  /// The peer responds again, so the replacement is not needed.
  virtual void on_responsive(Connection& connection) = 0;
  /// The connection has output, or an earlier deadline. The owner must call `flush` and `next_deadline` in this loop
  /// iteration.
  virtual void on_output(Connection& connection) = 0;
  virtual void on_buffered(Exchange& exchange) = 0;
  /// Precedes `on_end` of the exchange that has got this answer.
  virtual void on_outdated_answer(core::OutdatedAnswer answer) = 0;
  /// The exchange has left the connection.
  virtual void on_end(Exchange& exchange, Outcome&& outcome) = 0;

 protected:
  ~ConnectionOwner() = default;
};

/// How the peer has answered the TCP handshake. A later enumerator says more about the node.
enum class Dialled : std::uint8_t { no_answer, refused, accepted };

/// One connection, from dialling to close: socket, proxy tunnel, TLS and HTTP/2 session. Owned by a `Line`. Must not be
/// destroyed inside its own callbacks. [loop thread]
class Connection final : private SocketOwner, private SessionListener {
 public:
  Connection(Shared& shared, ConnectionOwner& owner, const std::string& name, const util::Address& address,
             const Proxy* proxy, const Duration& keepalive);

  /// Starts connecting to the node or its proxy; call once. Returns an error text on immediate failure. Otherwise
  /// returns an empty string, and reports the result to the owner.
  [[nodiscard]] std::string start(const Endpoint& endpoint, Duration connect_timeout, TimePoint now);

  [[nodiscard]] bool has_room() const noexcept {
    return state_ == State::open && session_.has_room() && opened_while_blocked_ < max_while_blocked;
  }
  [[nodiscard]] bool dead() const noexcept { return state_ == State::dead; }
  /// Whether the TCP handshake is still in progress.
  [[nodiscard]] bool connecting() const noexcept { return state_ == State::connecting; }
  [[nodiscard]] Dialled dialled() const noexcept { return dialled_; }
  /// Whether no request or stream is in flight.
  [[nodiscard]] bool unused() const noexcept { return exchanges_.empty(); }
  /// The calls in flight, including those that were abandoned but not reset yet.
  [[nodiscard]] std::size_t awaited_replies() const noexcept {
    return exchanges_.calls() + session_.postponed_resets();
  }
  /// Whether it has older TLS material than new connections get, including material that is still being loaded.
  [[nodiscard]] bool is_outdated() const noexcept { return shared_.awaits_security || security_ != shared_.security; }
  /// Whether at least one request was started on it.
  [[nodiscard]] bool carried() const noexcept { return carried_; }

  /// Starts a request; requires `has_room`. Returns false if the connection can open no more streams.
  [[nodiscard]] bool open(Exchange& exchange, TimePoint now);
  /// A request is queued for a free stream. A silent connection never frees one, so the request counts as unanswered.
  void on_queued(TimePoint now) noexcept { silence_.on_request(now); }
  /// See `tcp::SilenceDetector::end_backoff`.
  void end_backoff(TimePoint now) noexcept { silence_.end_backoff(now); }
  /// Removes an exchange that has not ended.
  void abandon(Exchange& exchange);
  /// Releases the flow-control window for the consumed bytes of a topology stream.
  void release_window(Exchange& exchange);

  [[nodiscard]] bool is_unresponsive() const noexcept { return silence_.is_unresponsive(); }
  [[nodiscard]] bool has_missed_ping() const noexcept { return silence_.has_missed_ping(); }
  /// Whether the peer ended it because of our PINGs.
  [[nodiscard]] bool pinged_too_often() const noexcept;
  /// The replacement for this silent connection has received the peer's SETTINGS.
  void on_replacement_ready(TimePoint now) noexcept { silence_.on_replacement_ready(now); }
  /// The replacement has failed. `queued` calls are waiting for a free stream on this connection.
  void on_replacement_failed(TimePoint now, std::size_t queued) noexcept {
    silence_.on_replacement_failed(now, exchanges_.calls() + queued);
  }

  /// The number of requests that were opened since the last `flush`.
  [[nodiscard]] std::size_t unflushed() const noexcept { return unflushed_; }
  /// Reads what has arrived, without waiting for the loop to poll the socket. The connection must have been open.
  void read() { on_readable(); }
  /// Writes pending output with as few system calls as possible.
  void flush();
  /// Closes the connection without notifying the owner. It must have no exchanges.
  void drop();

  [[nodiscard]] std::optional<tcp::Traffic> traffic(TimePoint now) const noexcept { return socket_.traffic(now); }
  [[nodiscard]] std::optional<TimePoint> next_deadline() const noexcept;
  void advance_to(TimePoint now);

  /// Whether it is in the owner's list of connections to flush.
  bool listed = false;

 private:
  enum class State : std::uint8_t { connecting, tunnelling, securing, greeting, open, dead };

  // SocketOwner
  void on_connected() override;
  void on_readable() override;
  void on_writable() override;
  void on_socket_error(int error) override;
  void on_broken() override;
  // SessionListener
  void on_greeting() override;
  void on_goaway() override;
  void on_buffered(Exchange& exchange) override;
  void on_end(Exchange& exchange, Outcome&& outcome) override;

  void begin_handshake();
  void take(std::string_view bytes);
  void take_plain(std::string_view bytes);
  void make_output();
  /// As `Socket::write`.
  [[nodiscard]] std::ptrdiff_t write_some();
  void lose(std::string why);
  /// Like `lose`, but with a TCP reset, so that unsent data can't reach the peer later.
  void lose_and_reset(std::string why);
  void watch_silence(TimePoint now);
  [[nodiscard]] TimePoint next_ping() const noexcept;
  void notify_room();
  void lose_on_close(std::string_view how);
  [[nodiscard]] bool greeted() const noexcept { return state_ == State::open; }

  Shared& shared_;
  ConnectionOwner& owner_;
  const std::string& name_;  // the node, as it was configured
  const util::Address& address_;
  const std::shared_ptr<const Security> security_;
  const Proxy* const proxy_;   // null: none
  const Duration& keepalive_;  // the interval of PINGs to the node; 0 = none
  std::string authority_;
  State state_ = State::connecting;
  Dialled dialled_ = Dialled::no_answer;
  Socket socket_;
  Tunnel tunnel_;
  std::unique_ptr<TlsStream> tls_;
  Session session_;
  Output out_;  // to the socket
  Queue exchanges_;
  bool blocked_ = false;  // waiting for the socket to become writable
  // Limit of requests opened while blocked. If the peer hangs they stay queued in nghttp2, where a timeout does not
  // free them but queues a reset. Beyond this limit (the default for requests in flight per node) they wait in `Line`.
  static constexpr std::size_t max_while_blocked = 1024;
  std::size_t opened_while_blocked_ = 0;
  std::size_t unflushed_ = 0;
  bool broken_ = false;  // the socket has failed; only buffered input remains
  bool had_room_ = false;
  bool carried_ = false;

  // The connect timeout is counted in parts, one after the other. The handshake needs the loop, so a loop that is
  // blocked must not use up more than one of them.
  static constexpr int connect_timeout_parts = 4;
  Duration connect_timeout_{};
  int parts_left_ = connect_timeout_parts;
  TimePoint part_ends_{};
  tcp::SilenceDetector silence_;
  TimePoint heard_{};                     // when data was last received
  std::optional<TimePoint> ping_ends_{};  // deadline of the outstanding PING
};

}  // namespace norikv::transport::h2
