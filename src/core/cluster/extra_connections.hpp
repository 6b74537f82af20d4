#pragma once

#include <functional>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include <norikv/options.hpp>

#include "core/transport.hpp"

namespace norikv::core {

/// Decides which topology streams get a connection of their own. Each transport has one, and tells it about all of its
/// streams. No clock or I/O. [loop thread]
///
/// On a slow link, views wait behind the large replies on their connection, so a healthy node would become down. The
/// replacement of a silent stream therefore gets an extra connection while the usual one is busy. That connection
/// carries nothing else, is closed with its stream, and neither begins nor ends an outage.
///
/// If the stream ends there before its first view, it is opened again unnoticed, finally on the usual connection. The
/// session would otherwise count the silence of a frozen node from the beginning.
class ExtraConnections {
 public:
  /// Whether replies may be on their way on the usual connection of this node's stream. That includes the replies to
  /// calls that have ended, but whose resets are postponed. A connection on which nothing at all arrives is not busy.
  using IsBusy = std::function<bool(const std::string& address)>;

  ExtraConnections(const ConnectionOptions& options, IsBusy is_busy);

  /// A stream for the transport to open.
  struct Stream {
    WatchId id{};
    std::string address;
    Metadata metadata{};
    bool is_extra = false;  ///< It gets a new connection.
  };
  [[nodiscard]] Stream on_watch(WatchId id, const std::string& address, const Metadata& metadata, TimePoint now);
  void on_view(WatchId id, TimePoint now);
  void on_cancel(WatchId id) { streams_.erase(id); }
  /// If it returns a stream, the transport opens that instead of reporting the end.
  [[nodiscard]] std::optional<Stream> on_end(WatchId id);
  /// Forgets all other nodes and their streams.
  void retain(const std::vector<std::string>& addresses);

  /// Whether the stream is on an extra connection.
  [[nodiscard]] bool carries(WatchId id) const;
  /// `Transport::is_draining` for such a stream. It makes `StreamMover` open a successor on the usual connection at
  /// once, which takes over when its views arrive in time, however many calls are pending. The mover gives up after a
  /// few more tries, so none is counted while the successor may be waiting behind replies.
  [[nodiscard]] bool is_draining(WatchId id) const;

  /// For an extra connection. Its handshake shares the full link, so it gets enough time to repeat a lost packet.
  [[nodiscard]] Duration connect_timeout() const noexcept { return connect_timeout_; }

 private:
  struct Node {
    std::optional<TimePoint> silent_since;  // the last view, or the opening of the first stream since one has ended
    int tries = 0;                          // extra connections since the last view
  };
  struct Open {
    Stream stream;
    bool has_sent_view = false;
  };

  [[nodiscard]] bool try_extra(const std::string& address);

  const Duration least_silence_;
  const Duration connect_timeout_;
  const IsBusy is_busy_;
  std::unordered_map<std::string, Node> nodes_;
  std::unordered_map<WatchId, Open> streams_;  // without cancelled ones
};

}  // namespace norikv::core
