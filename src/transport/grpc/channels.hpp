#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/options.hpp>

#include "core/transport.hpp"
#include "loop/event_loop.hpp"
#include "transport/grpc/connect_failure.hpp"
#include "transport/grpc/sockets.hpp"
#include "transport/tcp/resets.hpp"
#include "transport/tcp/silence.hpp"

namespace grpc {
class Alarm;
class Channel;
class ChannelArguments;
class ChannelCredentials;
}  // namespace grpc

namespace norikv::transport {

/// A node's address as a gRPC target: `ipv4:///1.2.3.4:7447`, `ipv6:///%5B::1%5D:7447`, `dns:///host:7447`,
/// `unix:///path`.
///
/// The form differs from gRPC's peer string of a connection (`ipv4:1.2.3.4:7447`), which helps to recognize a failed
/// call that never had a connection: its peer is still the target.
[[nodiscard]] std::string grpc_target(std::string_view address);

/// Security settings, shared by all connections that use them. Immutable.
class Security {
 public:
  /// Plain text.
  Security() = default;
  explicit Security(const core::TlsMaterial& material);

  /// Creates them on first use, which with TLS can parse all certificates. [any thread]
  [[nodiscard]] const std::shared_ptr<grpc::ChannelCredentials>& credentials() const;
  [[nodiscard]] bool tls() const noexcept { return facts_.tls; }
  /// Empty = the dialled host.
  [[nodiscard]] const std::string& server_name() const noexcept { return facts_.server_name; }
  /// The current facts for explaining a connection failure.
  [[nodiscard]] SecurityFacts facts() const;

 private:
  core::TlsMaterial material_;
  SecurityFacts facts_;
  mutable std::once_flag created_;
  mutable std::shared_ptr<grpc::ChannelCredentials> credentials_;
};

/// A channel, which has one connection, and the state of that connection. Its calls share ownership, so they can finish
/// after the node has been removed. [loop thread]
class Link {
 public:
  static constexpr Duration usual_lookup = std::chrono::seconds{2};

  /// `lookup_time` is the timeout of name resolution.
  Link(std::string_view address, const ConnectionOptions& options, std::shared_ptr<const Security> security,
       Duration lookup_time = usual_lookup);
  ~Link();
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  /// With TLS it is null until the first call starts.
  [[nodiscard]] const std::shared_ptr<grpc::Channel>& channel() const noexcept { return channel_; }
  [[nodiscard]] const std::shared_ptr<const Security>& security() const noexcept { return security_; }
  [[nodiscard]] const std::string& address() const noexcept { return address_; }
  /// Whether it connects to an HTTP proxy instead of the node.
  [[nodiscard]] bool has_proxy() const noexcept { return has_proxy_; }
  [[nodiscard]] ChannelSockets& sockets() const noexcept { return *sockets_; }
  [[nodiscard]] bool connected() const;
  /// The calls in flight, including those that were abandoned but not reset yet.
  [[nodiscard]] std::size_t awaited_replies() const noexcept { return waiting + resets.postponed(); }
  /// An upper bound for the number of the socket that a call which starts now will use, among those of this link.
  [[nodiscard]] std::uint64_t socket_of_next_call() const;
  /// Whether new calls no longer use the connection on that socket. gRPC reports no GOAWAY, but after one the channel
  /// is not connected, or has opened another socket.
  [[nodiscard]] bool has_left(std::uint64_t socket) const { return !connected() || sockets_->opened() > socket; }
  /// The statistics of its TCP connection, if it has one. If the kernel's are not available, only answers and topology
  /// messages count as data. A Unix socket has no statistics, so no reset is postponed on it.
  [[nodiscard]] std::optional<tcp::Traffic> traffic(TimePoint now) const;
  /// Whether it wants a connection and has none: it is looking up the name, dialling, or pausing after a failure.
  [[nodiscard]] bool connecting() const;
  /// Whether it is `connecting`, but has opened no socket for longer than any pause should take, counted from the first
  /// call that saw this. gRPC's pauses follow the wall clock, so setting that back prolongs them.
  [[nodiscard]] bool check_stuck(TimePoint now);
  /// Whether its address is a name that has to be looked up.
  [[nodiscard]] bool named() const { return grpc_target(address_).starts_with("dns:"); }

  /// Starts a call that shares ownership of this link. Parsing a bundle of certificates takes 50 ms. gRPC 1.51 does it
  /// when a channel leaves its idle state, 1.83 when the credentials are created. So with TLS one of gRPC's threads
  /// does both first, and the calls wait in order.
  template <class Call>
  void start(Call& call, loop::EventLoop& loop) {
    if (postponed_.empty() && !try_connect_elsewhere(loop)) return call.start();
    postponed_.emplace_back([&call] { call.start(); });
  }

  const TimePoint made = std::chrono::steady_clock::now();
  const Duration lookup_time;
  TimePoint looked_up = made;  ///< When its name was last looked up by a new channel.
  tcp::SilenceDetector silence;
  tcp::TrafficEstimate estimate;
  tcp::ResetSchedule resets;
  std::size_t reads_while_postponing = 0;  ///< Reads that began while resets were postponed.
  std::size_t waiting = 0;                 ///< Calls in flight, without abandoned ones.
  std::shared_ptr<Link> replacement;       ///< A working link to the same node, while this one is silent.

 private:
  [[nodiscard]] bool try_connect_elsewhere(loop::EventLoop& loop);
  [[nodiscard]] std::shared_ptr<grpc::Channel> create_channel() const;

  const std::string address_;
  const std::shared_ptr<const Security> security_;
  const std::shared_ptr<ChannelSockets> sockets_ = std::make_shared<ChannelSockets>();
  const Duration longest_attempt_;
  std::optional<TimePoint> stalled_since_;
  std::uint64_t stalled_sockets_ = 0;  // how many had been opened then
  bool has_proxy_ = false;
  std::unique_ptr<grpc::ChannelArguments> arguments_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<grpc::Alarm> connect_;
  std::vector<loop::Task> postponed_;
};

/// The channels to one node, each with a connection of its own. [loop thread]
class NodeChannels {
 public:
  NodeChannels(std::string_view address, const ConnectionOptions& options, std::shared_ptr<const Security> security);

  /// Replaces `link`, if it is still in use, with a new link that resolves the name again, with a longer timeout.
  void renew(const Link& link);
  /// Replaces `link` with `other`, if `link` is still in use.
  void replace(const Link& link, std::shared_ptr<Link> other);

  /// A channel's credentials are fixed, so each link is replaced when it needs a new connection.
  void secure_new(std::shared_ptr<const Security> security);
  /// Replaces the links that have older credentials, also if they are connected.
  void replace_outdated();

  /// The link for the next call, round-robin.
  [[nodiscard]] const std::shared_ptr<Link>& next(TimePoint now);
  /// The usual link for the topology stream.
  [[nodiscard]] const std::shared_ptr<Link>& first(TimePoint now) { return usable(links_.front(), now); }
  [[nodiscard]] const std::vector<std::shared_ptr<Link>>& all() const noexcept { return links_; }

 private:
  /// Replaces the link first if it can't connect any more.
  const std::shared_ptr<Link>& usable(std::shared_ptr<Link>& link, TimePoint now);

  ConnectionOptions options_;
  std::shared_ptr<const Security> security_;
  std::vector<std::shared_ptr<Link>> links_;
  std::size_t next_ = 0;
};

}  // namespace norikv::transport
