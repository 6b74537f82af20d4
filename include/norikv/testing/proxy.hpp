#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/testing/faults.hpp>
#include <norikv/types.hpp>

namespace norikv::testing {

/// How a connection ends.
enum class Ending : std::uint8_t {
  /// Orderly close: bytes already forwarded arrive; bytes still buffered in the proxy (`delay`, `throttle`, `hold`) are
  /// dropped.
  fin,
  rst,  ///< Reset.
  /// Black hole: neither side is notified or receives anything, not even a reset, as when a NAT gateway or load
  /// balancer drops the connection's state. Lasts until the proxy is destroyed. This needs no privilege. Where
  /// `Isolation::silent` drops no packets, TCP still acknowledges the bytes, but nobody reads them.
  forgotten,
};

/// Which way bytes go.
enum class Direction : std::uint8_t { to_client, to_server };

/// Which requests a proxy answers itself. It does not read their headers, so new topology streams count too.
/// Requests for the client's own keys, and the reads with which it finds the number of shards, do not count.
struct Interception {
  /// `before_applied`: the server never sees the request.
  /// `after_applied`: the request is forwarded, and the proxy answers when the server does.
  Moment moment = Moment::before_applied;
  std::uint64_t skip = 0;                ///< Number of requests to let through first.
  std::optional<std::uint64_t> times{};  ///< Number of requests to hit; none = all until healed.
};

/// A TCP proxy for tests: on 127.0.0.1, in front of any server on 127.0.0.1. It forwards bytes, and parses only
/// plaintext HTTP/2 frame headers.
///
/// Give the client the proxy's address instead of the server's. A server that advertises its own address in hints or
/// views can make the client bypass the proxy; `Cluster::isolate` and the other cluster faults act on the node itself.
/// [any thread] Destroying the proxy closes all its connections. A fault heals when the returned object is destroyed;
/// that object may outlive the proxy.
class Proxy {
 public:
  /// Starts in front of `server`, such as "127.0.0.1:7447", which need not be running yet. `port` 0 = any free one.
  /// Error: `invalid_argument` for any other kind of address, `unavailable` if the port is taken.
  [[nodiscard]] static NORIKV_EXPORT Result<Proxy> start(std::string_view server, std::uint16_t port = 0);
  NORIKV_EXPORT Proxy(Proxy&&) noexcept;
  NORIKV_EXPORT Proxy& operator=(Proxy&&) noexcept;
  NORIKV_EXPORT ~Proxy();

  /// "127.0.0.1:port": what a client dials.
  [[nodiscard]] NORIKV_EXPORT const std::string& address() const noexcept;

  /// Cuts all connections that are open now, on both sides.
  NORIKV_EXPORT void cut(Ending ending = Ending::rst);
  /// Cuts each current and future connection after exactly `bytes` more bytes have been delivered in this direction.
  /// `hits()` counts connections.
  [[nodiscard]] NORIKV_EXPORT Fault cut_after(std::uint64_t bytes, Direction direction, Ending ending = Ending::rst);
  /// Closes each connection on which the client resets `streams` streams (RST_STREAM) with no server frame in between.
  /// The client first gets GOAWAY with ENHANCE_YOUR_CALM. NoriKV has another rule: it allows 20 resets of streams that
  /// it has not accepted yet, whatever it sends meanwhile. So a client that passes here can still exceed that limit.
  /// Plaintext only. `hits()` counts connections.
  [[nodiscard]] NORIKV_EXPORT Fault cut_after_resets(std::uint64_t streams);
  /// Answers requests with an HTTP status and no `grpc-status`, like the error page of a reverse proxy. Plaintext only.
  /// Among such faults the oldest matching one wins.
  [[nodiscard]] NORIKV_EXPORT Fault reply_with(std::uint16_t http_status, Interception requests = {});
  /// The same with REFUSED_STREAM, which HAProxy sends even for a request that it has forwarded.
  [[nodiscard]] NORIKV_EXPORT Fault refuse_streams(Interception requests = {});
  /// Forwards new connections to another server and ends the open ones, like a host name that has moved to a new
  /// address. Error: `invalid_argument`, as in `start`.
  [[nodiscard]] NORIKV_EXPORT Result<void> redirect(std::string_view server, Ending ending = Ending::rst);
  /// Adds latency in both directions. Several delays add up.
  [[nodiscard]] NORIKV_EXPORT Fault delay(ClampedDuration time);
  /// Limits the bandwidth per connection and direction. The lowest active limit applies; 0 blocks all traffic.
  [[nodiscard]] NORIKV_EXPORT Fault throttle(std::uint64_t bytes_per_second);
  /// Accepts connections but forwards nothing. Held data is forwarded when the fault heals.
  [[nodiscard]] NORIKV_EXPORT Fault hold();
  /// New connections are refused. Those that are open stay; `cut` ends them.
  [[nodiscard]] NORIKV_EXPORT Fault refuse();

  struct Counters {
    std::uint64_t connections = 0;  ///< Accepted since the start.
    std::uint64_t open = 0;         ///< Currently open.
    std::uint64_t cut = 0;          ///< Ended by `cut`, `cut_after`, `cut_after_resets` and `redirect`.
    std::uint64_t unreachable = 0;  ///< Ended because the server did not accept.
    std::uint64_t to_client = 0;    ///< Bytes forwarded.
    std::uint64_t to_server = 0;
    std::uint64_t reset_streams = 0;  ///< RST_STREAM frames of clients, in plain text.
  };
  [[nodiscard]] NORIKV_EXPORT Counters counters() const;

 private:
  struct Impl;
  explicit Proxy(std::shared_ptr<Impl> impl) noexcept;
  std::shared_ptr<Impl> impl_;  ///< Faults hold weak references.
};

}  // namespace norikv::testing
