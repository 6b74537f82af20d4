#pragma once

#include <cstdint>

namespace grpc {
class ByteBuffer;
class ClientContext;
class Status;
}  // namespace grpc

// A workaround for a use after free in gRPC. When one of its filters rejects an answer, it cancels the stream without
// holding a reference to the call ("finish_cancel" in promise_based_filter.cc). That step writes to the call, possibly
// after gRPC has reported the call as done and the client has destroyed its context.
//
// The crash was reproduced with gRPC 1.71 and 1.83, and 1.62 and 1.86.1 have the same code. 1.51 was never seen to
// fail, but all versions take this path.
//
// gRPC does not report the end of that step, so this is a grace period and not a proof. A thread that is delayed for
// longer can still crash, and a flood of rejected answers that reaches a limit shortens the period.
namespace norikv::transport {

/// Call it when gRPC reports a call as done. If the answer was a proxy's page, was too large or could not be
/// decompressed, this keeps gRPC's part of the call, and so its connection, for another 0.5 to 1 s. The arguments may
/// be destroyed at once. [any thread]
void keep_if_rejected(grpc::ClientContext& context, const grpc::Status& status, const grpc::ByteBuffer& request);

/// How many calls this process has kept so far. [any thread]
[[nodiscard]] std::uint64_t calls_kept() noexcept;

}  // namespace norikv::transport
