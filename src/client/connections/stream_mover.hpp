#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/transport.hpp"

namespace norikv::client {

/// Moves topology streams off connections that are being replaced (GOAWAY), which they would otherwise keep open for
/// ever. Stands between the session and the transport, and translates the ids of streams. No clock or I/O. [loop
/// thread]
///
/// To the session the end of a stream is a possible restart of the node. So a successor runs beside the old stream and
/// takes over unnoticed only if both come from the same process: the old one has delivered after the successor's first
/// view, and both have reached the same epoch. In every other case the session sees the stream end.
class StreamMover {
 public:
  explicit StreamMover(core::Transport& transport) : transport_(transport) {}

  // From the session, with its ids.
  void watch(core::WatchId id, const std::string& address, const core::Metadata& metadata);
  /// The end of a cancelled stream is not passed on.
  void cancel(core::WatchId id);
  /// Takes the current token from a call, because the one that opened a stream may have expired.
  void on_call(const core::Metadata& metadata);

  // From the transport, with its ids. The result is for the session, if there is one.
  [[nodiscard]] std::optional<core::WatchId> on_view(core::WatchId id, std::uint64_t epoch, TimePoint now);
  [[nodiscard]] std::optional<core::StreamEnd> on_end(core::StreamEnd end);

 private:
  struct Successor {
    core::WatchId id{};
    std::optional<std::uint64_t> epoch{};
    bool overlapped = false;  // the old stream has delivered after this one's first view
  };
  struct Stream {
    core::WatchId known_as{};  // to the session
    std::string address;
    core::WatchId current{};
    std::uint64_t epoch = 0;
    std::optional<Successor> successor{};
    int tries = 0;
    TimePoint next_try{};
    std::optional<core::StreamEnd> failure{};  // why it could not move; `current` is then cancelled
  };

  [[nodiscard]] std::vector<Stream>::iterator find(core::WatchId id);
  [[nodiscard]] core::WatchId open(const std::string& address);
  void try_to_move(Stream& stream, TimePoint now);
  void drop_successor(Stream& stream);
  void give_up(Stream& stream, core::StreamEnd why);

  core::Transport& transport_;
  std::vector<Stream> streams_;  // one for each node
  core::Metadata metadata_;      // the same for all streams
  std::uint64_t next_id_ = 1;
};

}  // namespace norikv::client
