#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "platform/sockets.hpp"
#include "wire/wire.hpp"

namespace norikv::transport::h2 {

/// The send buffer: copied bytes, interleaved with references to payloads, which are written without a copy and kept
/// alive until then. Pure.
class Output {
 public:
  // Up to this size a copy is cheaper than a reference and an extra part.
  static constexpr std::size_t cheap_copy = 4096;

  explicit Output(std::size_t largest_copied = cheap_copy) noexcept : largest_copied_(largest_copied) {}

  void append(std::string_view bytes) { bytes_.append(bytes); }
  /// A part of the payload; copied if it is not longer than `largest_copied`.
  void append(const wire::Payload& payload, std::string_view part);
  /// The buffer of copied bytes. Callers may append to it directly.
  [[nodiscard]] std::string& bytes() noexcept { return bytes_; }

  [[nodiscard]] std::size_t size() const noexcept { return bytes_.size() - bytes_taken_ + shared_size_; }
  [[nodiscard]] bool empty() const noexcept { return size() == 0; }

  /// Fills `to` with the next parts and returns their number. They are valid until the next `append` or `take`.
  [[nodiscard]] std::size_t parts(std::span<platform::Bytes> to) const;
  /// Consumes `count` bytes that have been written.
  void take(std::size_t count);
  /// Discards the content, and frees the buffer if a burst has made it large.
  void clear();

 private:
  struct Shared {
    std::size_t at;  // the offset in `bytes_` at which this part is inserted
    wire::Payload payload;
    std::string_view rest;
  };

  const std::size_t largest_copied_;
  std::string bytes_;
  std::size_t bytes_taken_ = 0;
  std::vector<Shared> shared_;
  std::size_t first_ = 0;        // index of the first unwritten entry of `shared_`
  std::size_t shared_size_ = 0;  // unwritten bytes in `shared_`
};

}  // namespace norikv::transport::h2
