#pragma once

#include <cstdint>
#include <string>

#include "core/operations/request.hpp"

namespace norikv::core {

/// What the message of a successful answer says.
[[nodiscard]] wire::Decoded<Success> decode_success(wire::Method method, std::uint32_t shard, std::string&& body);

}  // namespace norikv::core
