#include <norikv/detail/queue.hpp>

#include <utility>

#include "client/client_core.hpp"
#include "client/refusals.hpp"

// `Queue` forwards to `flow::OperationQueue`.
namespace norikv::detail {

Queue::Queue(const Client& client) : core_(client.core()) {}

Queue::Id Queue::add(const Work& work, Start start) {
  if (core_->is_closing()) return start(0, tl::make_unexpected(closed())), 0;
  return core_->with_flow([&](flow::Flow& flow) { return flow.queue().add(work, std::move(start), now()); });
}

void Queue::flush() {
  core_->with_flow([](flow::Flow& flow) { return flow.run(now()); });
}

void Queue::finish(Id id, const Error* error, std::size_t reply_bytes) {
  core_->with_flow([&](flow::Flow& flow) { return flow.queue().finish(id, error, reply_bytes, now()), 0; });
}

void Queue::cancel(Id id) {
  core_->with_flow([&](flow::Flow& flow) {
    return flow.queue().try_fail(id, client::make_error(ErrorCode::cancelled, "the call was aborted"), now());
  });
}

std::size_t Queue::waiting() const { return core_->queued(); }

}  // namespace norikv::detail
