#include "transport/grpc/call_batch.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <span>

#include "transport/grpc/calls.hpp"
#include "transport/grpc/channels.hpp"
#include "transport/grpc/sockets.hpp"

namespace norikv::transport {
namespace {

// Starting so many calls takes one or two milliseconds, which bounds how long a call waits for others.
constexpr std::size_t largest_batch = 128;
// For fewer calls, the system calls of a cork cost as much as the packets that it saves.
constexpr std::size_t fewest_corked = 3;
// Up to so many calls always leave together, as with the transport h2.
constexpr std::size_t max_undivided = 16;

}  // namespace

void CallBatch::add(UnaryCall& call) {
  calls_.push_back(&call);
  if (calls_.size() == largest_batch) start_all();
}

void CallBatch::start_all() {
  while (!calls_.empty()) {
    const Link* const link = calls_.front()->link().get();
    const auto is_of_link = [link](const UnaryCall* call) { return call->link().get() == link; };
    of_link_.clear();
    std::ranges::copy_if(calls_, std::back_inserter(of_link_), is_of_link);
    std::erase_if(calls_, is_of_link);
    start_of_link();
  }
}

void CallBatch::start_of_link() {
  Link& link = *of_link_.front()->link();
  // At most half of the calls in flight leave together, so that client and server work at the same time.
  const std::size_t most = std::max(max_undivided, link.waiting / 2);
  for (std::span<UnaryCall*> rest{of_link_}; !rest.empty();) {
    const std::size_t count = std::min(most, rest.size());
    std::optional<ChannelSockets::Cork> cork;
    if (count >= fewest_corked) cork.emplace(link.sockets());
    for (UnaryCall* call : rest.first(count)) link.start(*call, loop_);
    rest = rest.subspan(count);
  }
}

}  // namespace norikv::transport
