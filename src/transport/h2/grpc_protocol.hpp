#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/grpc_status.hpp"

// What gRPC adds to HTTP/2 (PROTOCOL-HTTP2 of gRPC), as pure functions.
namespace norikv::transport::h2 {

using Status = core::grpc_status::Code;

/// Every message is preceded by a compression flag and its length.
inline constexpr std::size_t prefix_size = 5;
[[nodiscard]] std::array<char, prefix_size> message_prefix(std::size_t message_size) noexcept;

/// Reassembles messages from a byte stream that may be split at any point.
class MessageReader {
 public:
  enum class Result : std::uint8_t { more, message, too_large, malformed };

  explicit MessageReader(std::size_t limit) noexcept : limit_(limit) {}

  /// Consumes `input` until a message is complete (`message`: call `take`, then continue) or the input is exhausted
  /// (`more`). Any other result is fatal for the stream.
  [[nodiscard]] Result read(std::string_view& input);
  [[nodiscard]] std::string take();
  /// Whether the message that `take` returns is compressed.
  [[nodiscard]] bool compressed() const noexcept { return compressed_; }
  /// Whether a message has been read partially.
  [[nodiscard]] bool amid_message() const noexcept { return prefix_filled_ > 0; }
  [[nodiscard]] std::size_t limit() const noexcept { return limit_; }
  void clear() noexcept;

 private:
  [[nodiscard]] Result begin_body();

  std::size_t limit_;
  std::array<char, prefix_size> prefix_{};
  std::size_t prefix_filled_ = 0;
  std::size_t body_size_ = 0;
  bool compressed_ = false;
  std::string body_;
};

/// Whether a metadata key has binary values, which are sent as base64.
[[nodiscard]] inline bool is_binary(std::string_view key) noexcept { return key.ends_with("-bin"); }

/// Decodes a `grpc-message` header. Invalid escapes are left unchanged.
[[nodiscard]] std::string percent_decoded(std::string_view text);

/// Parses a `grpc-status` header. Returns UNKNOWN if it is not a number.
[[nodiscard]] int parse_status(std::string_view text) noexcept;

/// The status of a stream that was reset with this HTTP/2 error code.
[[nodiscard]] int status_of_reset(std::uint32_t error_code) noexcept;

/// Whether a media type is gRPC's.
[[nodiscard]] bool is_grpc(std::string_view content_type) noexcept;

}  // namespace norikv::transport::h2
