#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <tl/expected.hpp>

namespace norikv::transport::h2 {

/// How a server compresses messages, as its header `grpc-encoding` says.
enum class Encoding : std::uint8_t { identity, gzip, deflate, other };
[[nodiscard]] Encoding encoding_of(std::string_view name) noexcept;

enum class InflateError : std::uint8_t {
  not_encoded,  ///< The message is flagged as compressed, but the server specified no encoding.
  unknown,      ///< The encoding is not supported.
  broken,
  too_large,
};

/// Decompresses a message. Fails if the result exceeds `limit` bytes.
[[nodiscard]] tl::expected<std::string, InflateError> inflated(std::string_view bytes, Encoding encoding,
                                                               std::size_t limit);

}  // namespace norikv::transport::h2
