#pragma once

#include <bit>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <google/protobuf/arena.h>
#include <google/protobuf/io/coded_stream.h>

#include <norikv/types.hpp>

#include "norikv.pb.h"

// Helpers shared by all encoders and decoders. Includes protobuf, so only the .cpp files of this layer may include it.
namespace norikv::wire {

/// The low three bits of a tag, from the specification of protobuf's encoding. The other bits are the field's number.
enum class WireType : std::uint8_t { varint, fixed64, sized, group_start, group_end, fixed32 };

constexpr WireType type_of(std::uint32_t tag) { return static_cast<WireType>(tag & 7); }
constexpr int field_of(std::uint32_t tag) { return static_cast<int>(tag >> 3); }
constexpr std::uint32_t tag_of(int field, WireType type) {
  return static_cast<std::uint32_t>(field) << 3 | static_cast<std::uint32_t>(type);
}
constexpr std::uint32_t text_tag(int field) { return tag_of(field, WireType::sized); }
constexpr std::uint32_t number_tag(int field) { return tag_of(field, WireType::varint); }

/// Writes fields in protobuf's format straight into the string that is sent: a value is copied once, where a message
/// object would copy it twice. As in proto3 an empty field is left out. Fields are written in ascending order, which
/// makes the bytes equal to protobuf's own.
class FieldWriter {
 public:
  explicit FieldWriter(std::size_t capacity) { bytes_.reserve(capacity); }

  FieldWriter& number(std::uint32_t field, std::uint64_t value) {
    if (value != 0) {
      varint(field << 3 | 0);
      varint(value);
    }
    return *this;
  }
  FieldWriter& text(std::uint32_t field, std::string_view value) {
    if (!value.empty()) present(field, value);
    return *this;
  }
  /// Writes the field even if it is empty.
  FieldWriter& present(std::uint32_t field, std::string_view value) {
    varint(field << 3 | 2);
    varint(value.size());
    bytes_.append(value);
    return *this;
  }
  /// Writes a packed field of little-endian floats.
  FieldWriter& floats(std::uint32_t field, std::span<const float> numbers) {
    if (numbers.empty()) return *this;
    varint(field << 3 | 2);
    varint(numbers.size() * sizeof(std::uint32_t));
    for (const float number : numbers) {
      const auto bits = std::bit_cast<std::uint32_t>(number);
      for (unsigned shift = 0; shift < 32; shift += 8) bytes_.push_back(static_cast<char>(bits >> shift));
    }
    return *this;
  }
  [[nodiscard]] std::string take() { return std::move(bytes_); }

 private:
  void varint(std::uint64_t value) {
    for (; value >= 0x80; value >>= 7) bytes_.push_back(static_cast<char>(value | 0x80));
    bytes_.push_back(static_cast<char>(value));
  }

  std::string bytes_;
};

/// The maximum size in bytes of a numeric field, and of the tag and length of a string field.
inline constexpr std::size_t max_overhead = 11;

/// Reads the fields of a message in the order in which `FieldWriter` and protobuf write them. A read consumes nothing
/// unless the next field is the requested one. If `done` is true at the end, the result equals protobuf's; otherwise
/// protobuf has to parse the message.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] std::optional<std::uint64_t> number(std::uint32_t field) { return after(field << 3 | 0); }
  [[nodiscard]] std::optional<std::string_view> text(std::uint32_t field) {
    const std::string_view before = rest_;
    const std::optional<std::uint64_t> size = after(field << 3 | 2);
    if (size && *size <= rest_.size()) {
      const std::string_view found = rest_.substr(0, *size);
      rest_.remove_prefix(*size);
      return found;
    }
    rest_ = before;
    return std::nullopt;
  }
  [[nodiscard]] bool done() const { return rest_.empty(); }

 private:
  // Reads the varint that follows the one-byte `tag`.
  std::optional<std::uint64_t> after(std::uint32_t tag) {
    if (rest_.empty() || static_cast<unsigned char>(rest_.front()) != tag) return std::nullopt;
    constexpr std::size_t longest = 9;  // 63 bits; longer varints are left to protobuf
    std::uint64_t number = 0;
    for (std::size_t at = 0; at < longest && at + 1 < rest_.size(); ++at) {
      const auto byte = static_cast<unsigned char>(rest_[at + 1]);
      number |= std::uint64_t{byte & 0x7fu} << (7 * at);
      if (byte >= 0x80) continue;
      rest_.remove_prefix(at + 2);
      return number;
    }
    return std::nullopt;
  }

  std::string_view rest_;
};

/// Skips what follows a tag; the fields of a group have tags of their own. Returns false if it is malformed.
inline bool skip_value(google::protobuf::io::CodedInputStream& input, WireType type) {
  std::uint64_t number = 0;
  int size = 0;
  switch (type) {
    case WireType::varint:
      return input.ReadVarint64(&number);
    case WireType::fixed64:
      return input.Skip(8);
    case WireType::sized:
      return input.ReadVarintSizeAsInt(&size) && input.Skip(size);
    case WireType::group_start:
    case WireType::group_end:
      return true;
    case WireType::fixed32:
      return input.Skip(4);
  }
  return false;
}

/// Whether any of a message's own fields, unknown ones included, has a tag for which `odd` is true.
template <class Predicate>
bool any_field(std::string_view message, Predicate odd) {
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const std::uint8_t*>(message.data()),
                                               static_cast<int>(message.size()));
  int groups = 0;
  while (const std::uint32_t tag = input.ReadTag()) {
    if ((groups == 0 && odd(tag)) || !skip_value(input, type_of(tag))) return true;
    if (type_of(tag) == WireType::group_start) ++groups;
    if (type_of(tag) == WireType::group_end) --groups;
  }
  return false;
}

/// Allocates a message in the arena.
template <class Message>
Message& make(google::protobuf::Arena& arena) {
#if GOOGLE_PROTOBUF_VERSION >= 5026000  // protobuf 30 has no CreateMessage
  return *google::protobuf::Arena::Create<Message>(&arena);
#else
  return *google::protobuf::Arena::CreateMessage<Message>(&arena);
#endif
}

/// Parses a whole message. Returns an error text on failure. Unknown fields, e.g. of a newer server, are allowed.
template <class Message>
std::optional<std::string> parse(Message& message, std::string_view bytes, std::string_view name) {
  const auto failed = [&](std::string_view why) { return std::string(name).append(" ").append(why); };
  if (bytes.size() > std::numeric_limits<int>::max()) return failed("is larger than 2 GiB");
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return failed("does not parse");
  return std::nullopt;
}

inline Version from_proto(const v1::Version& version) { return {version.term(), version.index()}; }

}  // namespace norikv::wire
