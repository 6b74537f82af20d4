#include "core/cluster/extra_connections.hpp"

#include <algorithm>
#include <utility>

namespace norikv::core {
namespace {

// One connection can fail by chance. Further ones would pile up at a frozen server, whose kernel accepts them.
constexpr int max_tries = 2;

}  // namespace

ExtraConnections::ExtraConnections(const ConnectionOptions& options, IsBusy is_busy)
    // The session has begun to count somewhat earlier than the transport, so the full `silence` would be too long.
    : least_silence_(options.silence / 2),
      // The rest of the time that the session gives a replacement is for the second try.
      connect_timeout_(std::max(options.connect_timeout, options.silence / 3 * 2)),
      is_busy_(std::move(is_busy)) {}

ExtraConnections::Stream ExtraConnections::on_watch(WatchId id, const std::string& address, const Metadata& metadata,
                                                    TimePoint now) {
  std::optional<TimePoint>& silent_since = nodes_[address].silent_since;
  const bool replaces_silent_stream = silent_since && now - *silent_since >= least_silence_;
  if (!silent_since) silent_since = now;
  Stream stream{id, address, metadata, replaces_silent_stream && try_extra(address)};
  streams_.emplace(id, Open{stream});
  return stream;
}

void ExtraConnections::on_view(WatchId id, TimePoint now) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  found->second.has_sent_view = true;
  nodes_.at(found->second.stream.address) = Node{.silent_since = now};
}

std::optional<ExtraConnections::Stream> ExtraConnections::on_end(WatchId id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return std::nullopt;
  auto& [stream, has_sent_view] = found->second;
  if (stream.is_extra && !has_sent_view) {
    stream.is_extra = try_extra(stream.address);
    return stream;
  }
  nodes_.at(stream.address).silent_since.reset();
  streams_.erase(found);
  return std::nullopt;
}

void ExtraConnections::retain(const std::vector<std::string>& addresses) {
  std::erase_if(nodes_, [&](const auto& node) { return !std::ranges::contains(addresses, node.first); });
  std::erase_if(streams_, [this](const auto& open) { return !nodes_.contains(open.second.stream.address); });
}

bool ExtraConnections::carries(WatchId id) const {
  const auto found = streams_.find(id);
  return found != streams_.end() && found->second.stream.is_extra;
}

bool ExtraConnections::is_draining(WatchId id) const {
  const std::string& address = streams_.at(id).stream.address;
  const auto is_successor = [&](const auto& open) { return open.first != id && open.second.stream.address == address; };
  const auto successor = std::ranges::find_if(streams_, is_successor);
  if (successor == streams_.end()) return true;
  // Even after all calls were reset, buffers on the way can hold their replies.
  return successor->second.has_sent_view && !is_busy_(address);
}

bool ExtraConnections::try_extra(const std::string& address) {
  int& tries = nodes_.at(address).tries;
  if (tries == max_tries || !is_busy_(address)) return false;
  ++tries;
  return true;
}

}  // namespace norikv::core
