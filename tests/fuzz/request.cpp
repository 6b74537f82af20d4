#include <string>

#include "fuzz/property.hpp"
#include "fuzz/quiet_protobuf.hpp"
#include "norikv.pb.h"
#include "wire/wire.hpp"

// Encoded requests, which the client sometimes parses again. Input: a byte for the TTL, a line with the idempotency
// key, a line with the key, then the value.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace norikv;
  using norikv::fuzz::require;
  if (size == 0) return 0;
  wire::PutRequest put;
  put.ttl_ms = std::uint64_t{data[0]} << (data[0] % 31);  // ten years are less than 2^39 ms
  std::string_view rest = fuzz::text_of(data + 1, size - 1);
  put.idempotency_key = fuzz::take_until('\n', rest);
  put.key = fuzz::take_until('\n', rest);
  put.value = rest;
  if (data[0] % 2 == 0) put.if_match = Version{put.ttl_ms, data[0]};

  const std::string bytes = wire::encode(put);
  require(bytes.size() < size + 100);
  const wire::Stored stored = wire::stored_by(bytes);
  require(stored.value == put.value && stored.ttl_ms == put.ttl_ms);
  require(wire::encode_get_of(bytes) == wire::encode_get(put.key));
  require(wire::encode_get_of(wire::encode(wire::RemoveRequest{put.key, put.idempotency_key, put.if_match})) ==
          wire::encode_get(put.key));

  v1::PutRequest message;
  const std::string renamed = bytes + wire::encode_idempotency_key("other", wire::Method::put);
  if (!message.ParseFromString(renamed)) return 0;  // the idempotency key is not UTF-8; the client rejects that
  require(message.key() == put.key && message.value() == put.value && message.ttl_ms() == put.ttl_ms);
  require(message.idempotency_key() == "other" && message.has_if_match() == put.if_match.has_value());
  return 0;
}
