#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace norikv::testing {

inline constexpr std::string_view http2_preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Parses the frame headers in one direction of an HTTP/2 connection, and skips the payloads.
class FrameHeaders {
 public:
  static constexpr std::size_t size = 9;

  struct Header {
    int type = 0;
    std::uint32_t stream = 0;
    int flags = 0;
  };

  /// Consumes `bytes` up to the end of the next header. Returns false if more bytes are needed.
  [[nodiscard]] bool next(std::string_view& bytes, Header& header);
  /// Bytes remaining in the current header or payload; 0 between frames.
  [[nodiscard]] std::size_t rest() const noexcept { return begun_.empty() ? payload_ : size - begun_.size(); }
  /// Bytes of an incomplete header that were consumed.
  [[nodiscard]] std::size_t begun() const noexcept { return begun_.size(); }

 private:
  std::string begun_;        ///< A partially received header.
  std::size_t payload_ = 0;  ///< What is left of the last frame's payload.
};

/// Observes the frames of a plaintext HTTP/2 connection and ignores any other protocol. Does no I/O.
class Http2Watch {
 public:
  /// How many RST_STREAM frames are among these bytes.
  std::uint64_t from_client(std::string_view bytes);
  void from_server(std::string_view bytes);

  /// Streams that the client has reset since the server's last frame.
  [[nodiscard]] std::uint64_t resets_in_a_row() const noexcept { return resets_in_a_row_; }
  /// Bytes remaining in the server's current frame.
  [[nodiscard]] std::size_t rest_of_frame() const noexcept { return server_.rest(); }
  /// A GOAWAY frame with ENHANCE_YOUR_CALM and the highest stream id that the client has used.
  [[nodiscard]] std::string goaway_frame() const;

 private:
  std::size_t preface_read_ = 0;
  bool is_http2_ = true;  ///< The bytes so far match the HTTP/2 preface.
  FrameHeaders client_;
  FrameHeaders server_;
  std::uint32_t last_stream_ = 0;
  std::uint64_t resets_in_a_row_ = 0;
};

}  // namespace norikv::testing
