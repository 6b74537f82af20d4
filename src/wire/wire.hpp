#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/admin.hpp>
#include <norikv/error.hpp>
#include <norikv/types.hpp>

// Pure functions that encode requests and decode replies. Only this layer uses protobuf, and it does not expose it.
namespace norikv::wire {

/// The methods this client calls.
enum class Method : std::uint8_t {
  put,
  get,
  remove,
  watch_cluster,
  vector_create_index,
  vector_drop_index,
  vector_insert,
  vector_remove,
  vector_search,
  vector_get,
  snapshot_shard,
  transfer_shard,
};
inline constexpr std::size_t method_count = 12;

/// Whether the method belongs to the Vector service.
[[nodiscard]] constexpr bool is_vector(Method method) noexcept {
  return method >= Method::vector_create_index && method <= Method::vector_get;
}
/// Whether the method belongs to the Admin service.
[[nodiscard]] constexpr bool is_admin(Method method) noexcept { return method >= Method::snapshot_shard; }

/// The HTTP/2 path, such as "/norikv.v1.Kv/Put". The view stays valid forever.
[[nodiscard]] std::string_view path(Method method) noexcept;

/// One encoded request, shared between the attempts of an operation and the transport that still sends it.
using Payload = std::shared_ptr<const std::string>;

struct PutRequest {
  std::string_view key{};
  std::string_view value{};
  std::uint64_t ttl_ms = 0;  ///< 0 = no expiry
  std::string_view idempotency_key{};
  std::optional<Version> if_match{};
};

struct RemoveRequest {
  std::string_view key{};
  std::string_view idempotency_key{};
  std::optional<Version> if_match{};
};

/// An Admin request, sent as a ShardInfo: snapshot a shard, or transfer it to `leader` (a node id; empty = none).
struct ShardRequest {
  std::uint32_t id = 0;
  std::string_view leader{};
};

/// Converts a TTL to the protocol's milliseconds. Rounds up, because 0 means no expiry.
[[nodiscard]] std::uint64_t ttl_in_milliseconds(const std::optional<Duration>& ttl);

[[nodiscard]] std::string encode(const PutRequest& request);
[[nodiscard]] std::string encode(const RemoveRequest& request);
[[nodiscard]] std::string encode(const ShardRequest& request);
/// A GetRequest without its consistency, which depends on the node: append `encode_consistency` to it.
[[nodiscard]] std::string encode_get(std::string_view key);
/// The GetRequest for the key of an encoded put, get or remove (their key is the same field): a probe for the shard's
/// leader.
[[nodiscard]] std::string encode_get_of(std::string_view request);
/// The field to append to an encoded GetRequest, VectorSearchRequest or VectorGetRequest; empty for an empty text.
[[nodiscard]] std::string encode_consistency(std::string_view text, Method method = Method::get);
/// The field to append to an encoded put or remove to override its idempotency key (the last occurrence wins).
[[nodiscard]] std::string encode_idempotency_key(std::string_view text, Method method);

/// Appended to a put, this says that its key must be missing. It is the field 1000 with the value 1, which is not part
/// of the protocol: NoriKV 0.1.0 skips it, and only the test cluster checks it.
inline constexpr std::string_view if_absent_field = "\xc0\x3e\x01";
[[nodiscard]] bool requires_absence(std::string_view put);

/// The value, TTL and key of an encoded put. The views point into the request.
struct Stored {
  std::string_view value{};
  std::uint64_t ttl_ms = 0;
  std::string_view key{};
};
[[nodiscard]] Stored stored_by(std::string_view put);

/// The request of WatchCluster: an empty ClusterView.
[[nodiscard]] std::string encode_watch();

// Decoding is strict: a reply that does not parse, or lacks a field that the server always sends, yields an error text.
// A GetResponse without a version means a missing key only if it has no field except `meta`.
template <class T>
using Decoded = tl::expected<T, std::string>;

[[nodiscard]] Decoded<Version> decode_put(std::string_view reply);
/// The entry reuses the reply's buffer for its value.
[[nodiscard]] Decoded<std::optional<Entry>> decode_get(std::string reply);
[[nodiscard]] Decoded<Version> decode_remove(std::string_view reply);

/// Appended to the acknowledgement of a write, this says that the server stores every write that it acknowledges. It is
/// the field 1000 with the value 1, which is not part of the protocol: only the test cluster sends it.
inline constexpr std::string_view keeps_writes_field = "\xc0\x3e\x01";
[[nodiscard]] bool says_it_keeps_writes(std::string_view reply);

struct Node {
  std::string id;
  std::string address;
  std::string role;
};

using Replica = ShardReplica;
using Shard = ShardInfo;

/// A node's view of the cluster, as it was sent.
struct View {
  std::uint64_t epoch = 0;
  std::vector<Node> nodes;
  std::vector<Shard> shards;
};

/// Decodes a reply of the Admin service. Requires at least one replica, because the server always lists the leader.
[[nodiscard]] Decoded<Shard> decode_shard(std::string_view reply);

}  // namespace norikv::wire
