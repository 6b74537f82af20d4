#pragma once

#include <google/protobuf/io/coded_stream.h>

#include <cstdint>
#include <string_view>

namespace norikv::tests {

/// The tag of a message's first field, as protobuf reads it. It can differ from the first byte, because protobuf
/// accepts padded varints: "90 00" is the tag 0x10.
inline std::uint32_t first_tag(std::string_view message) {
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const std::uint8_t*>(message.data()),
                                               static_cast<int>(message.size()));
  return input.ReadTag();
}

}  // namespace norikv::tests
