#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/options.hpp>

#include "core/transport.hpp"
#include "loop/event_loop.hpp"

namespace norikv::transport {

/// Creates the transport that runs HTTP/2 on the loop itself. It connects to `addresses` (the nodes as configured) on
/// first use, with TLS if `tls` is set. [loop thread, or before the loop runs]
///
/// It speaks gRPC's protocol, and needs no other thread to be woken. Each node has a `Line`, which owns its
/// `Connection`s. The proxy tunnel, OpenSSL and nghttp2 are layers of a connection that only turn bytes into other
/// bytes.
///
/// - It works in batches. In each iteration of the loop it first reads all sockets (`Pump`). The client then processes
///   the replies and runs the callbacks, and the requests that these start are written together, which saves system
///   calls.
/// - A request is certainly unsent until its headers are written. After that its outcome is unknown, unless the server
///   says in a GOAWAY frame that it has not processed it.
/// - A peer counts as connected only when its SETTINGS have arrived. So an error can tell a server that expects TLS or
///   a certificate from one that failed later.
/// - Its advantage over the gRPC transport is smallest for large puts. One thread fills the socket and then waits,
///   while gRPC's threads can overlap that work.
///
/// `loop`, `sink` and the transport itself must stay alive until the `done` callback of `close` has run.
[[nodiscard]] std::unique_ptr<core::Transport> make_h2_transport(loop::EventLoop& loop, core::TransportSink& sink,
                                                                 const ConnectionOptions& options,
                                                                 const std::vector<std::string>& addresses,
                                                                 const std::optional<core::TlsMaterial>& tls = {});

}  // namespace norikv::transport
