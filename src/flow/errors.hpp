#pragma once

#include <norikv/error.hpp>

#include "flow/admission.hpp"
#include "util/make_error.hpp"

// The errors of work that has not reached the session.
namespace norikv::flow {

[[nodiscard]] inline Error error_of(Admission::Full what) {
  switch (what) {
    case Admission::Full::node:
      return util::make_error(ErrorCode::overloaded,
                              "too many operations wait for the node that leads this shard (the limit per node)");
    case Admission::Full::node_bytes:
      return util::make_error(
          ErrorCode::overloaded,
          "the operations for the node that leads this shard hold half of the client's byte limit, which is "
          "the limit per node");
    case Admission::Full::client:
      break;
  }
  return util::make_error(ErrorCode::overloaded, "the client is full: wait until it has room, or raise its limits");
}

[[nodiscard]] inline Error was_closed() { return util::make_error(ErrorCode::closed, "the client was closed"); }

}  // namespace norikv::flow
