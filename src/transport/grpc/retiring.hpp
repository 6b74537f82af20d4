#pragma once

#include <memory>

#include <norikv/types.hpp>

namespace grpc {
class Channel;
}

namespace norikv::transport {

/// Destroys an unused channel. If it may be connecting, this happens in the background after the attempt has ended, up
/// to `longest_attempt` later: gRPC (e.g. 1.51) leaks the socket if the peer's SETTINGS arrive after the channel was
/// destroyed. [any thread]
void retire(std::shared_ptr<grpc::Channel> channel, Duration longest_attempt);

}  // namespace norikv::transport
