#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <norikv/types.hpp>

#include "wire/wire.hpp"

namespace norikv::core {

/// A request for one of the client's own keys. It belongs to no operation, and goes to one node, once.
struct OwnRequest {
  wire::Method method = wire::Method::get;
  std::string key;
  std::string value{};
  std::optional<Version> if_match{};
  std::string idempotency_key{};
  /// It is repeated after this time, which only has to exceed a round trip. A read that may open a shard gets longer.
  Duration timeout = std::chrono::seconds{2};

  [[nodiscard]] std::string encode() const {
    if (method == wire::Method::put) return wire::encode(wire::PutRequest{key, value, 0, idempotency_key, if_match});
    return method == wire::Method::get ? wire::encode_get(key) : wire::encode(wire::RemoveRequest{key});
  }
};

/// How an `OwnRequest` has ended.
struct OwnAnswer {
  enum class Status : std::uint8_t {
    ok,
    denied,     ///< The client lacks the permission.
    rejected,   ///< Another refusal that a repetition would not cure. It may apply to all keys, as for a wrong token.
    refused,    ///< The shard has failed it.
    unreached,  ///< It has failed on its way, or there was no answer. A write may have been applied.
    unsent,     ///< There was no connection, or no current token. That says nothing about the key.
  };
  Status status = Status::unreached;
  std::optional<Entry> entry{};  ///< Of a read.
  Version version{};             ///< Of a write.
  bool is_flushing = false;      ///< The shard has `refused` it because of a slow flush.
};

}  // namespace norikv::core
