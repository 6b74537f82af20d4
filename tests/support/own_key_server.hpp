#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/transport.hpp"
#include "norikv.pb.h"
#include "util/own_keys.hpp"
#include "wire/wire.hpp"

namespace norikv::test {

/// Answers a client's requests for its own keys, as a server does on which no other client uses those keys. A test can
/// then run the client that users get, and still see only the requests of its own operations.
///
/// The reads with which the holder of the lock opens further shards are denied, because only the test knows its shards.
class OwnKeyServer {
 public:
  /// The reply to deliver at once; none if the request is for another key.
  [[nodiscard]] std::optional<core::Reply> answer(const core::Call& call) {
    if (!call.payload->contains(util::own_key_prefix)) return std::nullopt;
    v1::GetRequest named;  // All requests have their key in the same field.
    if (!named.ParseFromString(wire::encode_get_of(*call.payload)) || !named.key().starts_with(util::own_key_prefix))
      return std::nullopt;
    core::Reply reply;
    reply.id = call.id;
    if (named.key().starts_with(util::opening_key_prefix)) {
      reply.status = core::grpc_status::permission_denied;
      reply.message = "not this key";
    } else if (call.method == wire::Method::put) {
      reply.body = put(named.key(), std::string{wire::stored_by(*call.payload).value});
    } else if (call.method == wire::Method::remove) {
      reply.body = remove(named.key());
    } else {
      reply.body = entries_[named.key()].SerializeAsString();
    }
    return reply;
  }

  /// By how much the index of an entry exceeds that of its write's acknowledgement. A measurement finds this offset.
  std::int64_t offset = 0;

 private:
  std::string put(const std::string& key, const std::string& value) {
    v1::PutResponse written;
    written.mutable_version()->set_index(++last_index_);
    entries_[key].set_value(value);
    entries_[key].mutable_version()->set_index(last_index_ + static_cast<std::uint64_t>(offset));
    return written.SerializeAsString();
  }
  std::string remove(const std::string& key) {
    entries_.erase(key);
    v1::DeleteResponse removed;
    removed.set_tombstoned(true);
    removed.mutable_version()->set_index(++last_index_);
    return removed.SerializeAsString();
  }

  std::map<std::string, v1::GetResponse> entries_;
  std::uint64_t last_index_ = std::uint64_t{1} << 32U;  // so that a negative offset leaves a positive index
};

}  // namespace norikv::test
