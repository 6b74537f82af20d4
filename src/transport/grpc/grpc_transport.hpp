#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/options.hpp>

#include "core/transport.hpp"
#include "loop/event_loop.hpp"

namespace norikv::transport {

/// Creates the gRPC transport. It connects to `addresses` (the nodes as configured) on first use, with TLS if `tls` is
/// set. [loop thread, or before the loop runs]
///
/// `loop`, `sink` and the transport itself must stay alive until the `done` callback of `close` has run.
[[nodiscard]] std::unique_ptr<core::Transport> make_grpc_transport(loop::EventLoop& loop, core::TransportSink& sink,
                                                                   const ConnectionOptions& options,
                                                                   const std::vector<std::string>& addresses,
                                                                   const std::optional<core::TlsMaterial>& tls = {});

}  // namespace norikv::transport
