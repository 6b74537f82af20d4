#pragma once

#include <cstdint>
#include <string>

#include "core/operations/request.hpp"

namespace norikv::core {

/// Decodes the body of an OK reply.
[[nodiscard]] wire::Decoded<Success> decode_success(wire::Method method, std::uint32_t shard, std::string&& body);

}  // namespace norikv::core
