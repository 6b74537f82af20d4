#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/error.hpp>
#include <norikv/options.hpp>

#include "core/transport.hpp"
#include "loop/event_loop.hpp"

// The transports of this build, which the Meson options grpc and h2 select.
namespace norikv::client {

/// make_grpc_transport or make_h2_transport.
using TransportMaker = std::unique_ptr<core::Transport> (*)(loop::EventLoop&, core::TransportSink&,
                                                            const ConnectionOptions&, const std::vector<std::string>&,
                                                            const std::optional<core::TlsMaterial>&);

/// Null if this build has no such transport, and for `automatic`.
[[nodiscard]] TransportMaker transport_maker(TransportKind kind) noexcept;

/// Initialises the transport's library if needed. Returns an error if this process can't use it. [any thread]
[[nodiscard]] std::optional<Error> prepare_transport(TransportKind kind);

}  // namespace norikv::client
