#include "client/connections/transports.hpp"

#include "util/make_error.hpp"
#ifdef NORIKV_WITH_GRPC
#include "transport/grpc/grpc_transport.hpp"
#include "transport/grpc/keeper.hpp"
#include "util/fork.hpp"
#endif
#ifdef NORIKV_WITH_H2
#include "transport/h2/h2_transport.hpp"
#endif

namespace norikv {

TransportKind default_transport() noexcept {
  return client::transport_maker(TransportKind::grpc) != nullptr ? TransportKind::grpc : TransportKind::h2;
}

namespace client {

TransportMaker transport_maker(TransportKind kind) noexcept {
#ifdef NORIKV_WITH_GRPC
  if (kind == TransportKind::grpc) return &transport::make_grpc_transport;
#endif
#ifdef NORIKV_WITH_H2
  if (kind == TransportKind::h2) return &transport::make_h2_transport;
#endif
  return nullptr;
}

std::optional<Error> prepare_transport([[maybe_unused]] TransportKind kind) {
#ifdef NORIKV_WITH_GRPC
  if (kind != TransportKind::grpc) return std::nullopt;
  if (!util::may_use_grpc()) {
    const bool has_h2 = transport_maker(TransportKind::h2) != nullptr;
    return util::make_error(ErrorCode::invalid_argument,
                            std::string{"gRPC does not work in the child of a process that has used it: "} +
                                (has_h2 ? "choose the transport h2, or " : "") + "fork before the first client");
  }
  if (const std::string missing = transport::start_grpc(); !missing.empty())
    return util::make_error(ErrorCode::unavailable, missing);
#endif
  return std::nullopt;
}

}  // namespace client
}  // namespace norikv
