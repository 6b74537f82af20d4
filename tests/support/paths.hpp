#pragma once

#include <string>

namespace norikv::tests {

/// The folder `tests/data`.
[[nodiscard]] std::string data_folder();
/// The path of the descriptor set that protoc compiles from norikv.proto.
[[nodiscard]] std::string proto_descriptors();

}  // namespace norikv::tests
