#include "client/connections/stream_mover.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace norikv::client {
namespace {

// Under load nginx replaces a connection many times a second. Views trigger the tries: servers repeat them every
// second.
constexpr Duration between_tries = std::chrono::seconds{1};
// A successor can fail by chance, as when it meets the next GOAWAY.
constexpr int max_tries = 4;

}  // namespace

void StreamMover::watch(core::WatchId id, const std::string& address, const core::Metadata& metadata) {
  metadata_ = metadata;
  streams_.push_back({id, address, open(address)});
}

void StreamMover::cancel(core::WatchId id) {
  const auto stream = std::ranges::find(streams_, id, &Stream::known_as);
  if (stream == streams_.end()) return;
  drop_successor(*stream);
  transport_.cancel(stream->current);
  streams_.erase(stream);
}

void StreamMover::on_call(const core::Metadata& metadata) {
  for (auto& [key, value] : metadata_) {
    const auto newer = std::ranges::find(metadata, key, &core::Metadata::value_type::first);
    if (newer != metadata.end()) value = newer->second;
  }
}

std::optional<core::WatchId> StreamMover::on_view(core::WatchId id, std::uint64_t epoch, TimePoint now) {
  const auto stream = find(id);
  if (stream == streams_.end() || stream->failure) return std::nullopt;
  std::optional<Successor>& successor = stream->successor;
  const bool is_current = id == stream->current;
  if (is_current) {
    stream->epoch = epoch;
    if (successor && successor->epoch) successor->overlapped = true;
  } else {
    successor->epoch = epoch;
  }
  if (successor && successor->overlapped && successor->epoch == stream->epoch) {
    transport_.cancel(std::exchange(stream->current, successor->id));
    successor.reset();
    stream->tries = 0;
  } else if (is_current && now >= stream->next_try && transport_.is_draining(id)) {
    try_to_move(*stream, now);
  }
  return is_current ? std::optional{stream->known_as} : std::nullopt;
}

std::optional<core::StreamEnd> StreamMover::on_end(core::StreamEnd end) {
  const auto stream = find(end.id);
  if (stream == streams_.end()) return std::nullopt;
  if (end.id != stream->current) {
    stream->successor.reset();
    // Only the session can get another token.
    if (end.status == core::grpc_status::unauthenticated || stream->tries == max_tries)
      give_up(*stream, std::move(end));
    return std::nullopt;
  }
  drop_successor(*stream);
  if (stream->failure) end = std::move(*stream->failure);
  end.id = stream->known_as;
  streams_.erase(stream);
  return end;
}

std::vector<StreamMover::Stream>::iterator StreamMover::find(core::WatchId id) {
  return std::ranges::find_if(streams_, [id](const Stream& stream) {
    return stream.current == id || (stream.successor && stream.successor->id == id);
  });
}

core::WatchId StreamMover::open(const std::string& address) {
  const core::WatchId id{next_id_++};
  transport_.watch(id, address, metadata_);
  return id;
}

void StreamMover::try_to_move(Stream& stream, TimePoint now) {
  if (stream.tries == max_tries) {
    return give_up(stream, {{},
                            core::grpc_status::unavailable,
                            "The connection is being replaced, and the new one does not deliver the same views"});
  }
  ++stream.tries;
  stream.next_try = now + between_tries;
  if (!stream.successor) stream.successor = Successor{open(stream.address)};
}

void StreamMover::drop_successor(Stream& stream) {
  if (stream.successor) transport_.cancel(stream.successor->id);
  stream.successor.reset();
}

void StreamMover::give_up(Stream& stream, core::StreamEnd why) {
  drop_successor(stream);
  stream.failure = std::move(why);
  transport_.cancel(stream.current);
}

}  // namespace norikv::client
