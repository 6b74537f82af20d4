#include "wire/wire.hpp"

#include <array>
#include <chrono>
#include <cstring>
#include <utility>

#include "norikv.pb.h"
#include "wire/codec.hpp"

namespace norikv::wire {
namespace {

namespace pb = norikv::v1;
std::string encode_version(Version version) {
  return FieldWriter(0)  // nearly always fits in the small-string buffer
      .number(pb::Version::kTermFieldNumber, version.term)
      .number(pb::Version::kIndexFieldNumber, version.index)
      .take();
}

// Fast path: nearly all replies have the same layout and are read without a message object. The `plain_...` functions
// return nullopt if protobuf has to parse the reply.

std::optional<Version> plain_version(std::string_view bytes) {
  FieldReader reader(bytes);
  const std::uint64_t term = reader.number(pb::Version::kTermFieldNumber).value_or(0);
  const std::uint64_t index = reader.number(pb::Version::kIndexFieldNumber).value_or(0);
  if (!reader.done()) return std::nullopt;
  return Version{term, index};
}

/// Reads a version that must be the only remaining field.
std::optional<Version> plain_version(FieldReader reader, std::uint32_t field) {
  const std::optional<std::string_view> bytes = reader.text(field);
  return bytes && reader.done() ? plain_version(*bytes) : std::nullopt;
}

/// Reuses the reply's buffer for the value.
std::optional<Entry> plain_entry(std::string& reply) {
  FieldReader reader(reply);
  const std::string_view value = reader.text(pb::GetResponse::kValueFieldNumber).value_or(std::string_view{});
  const std::optional<Version> version = plain_version(reader, pb::GetResponse::kVersionFieldNumber);
  if (!version) return std::nullopt;
  const std::size_t size = value.size();
  if (size > 0) std::memmove(reply.data(), value.data(), size);
  reply.resize(size);
  return Entry{std::move(reply), *version};
}

/// Decodes a reply that only reports the written version.
template <class Message>
Decoded<Version> decode_written(FieldReader reader, std::string_view reply, std::string_view name) {
  if (const auto version = plain_version(reader, Message::kVersionFieldNumber)) return *version;
  Message message;
  if (auto error = parse(message, reply, name)) return tl::make_unexpected(std::move(*error));
  if (!message.has_version()) return tl::make_unexpected(std::string(name).append(" lacks its version"));
  return from_proto(message.version());
}

/// Whether a reply without a value really is an empty value or a missing key (no field except `meta`). Protobuf skips
/// unknown fields and known ones of the wrong type, so a message of another type can parse.
bool has_only_expected_fields(const pb::GetResponse& message, std::string_view reply) {
  return !any_field(reply, [&](std::uint32_t tag) {
    if (!message.has_version()) return tag != text_tag(pb::GetResponse::kMetaFieldNumber);
    return field_of(tag) == pb::GetResponse::kValueFieldNumber && tag != text_tag(pb::GetResponse::kValueFieldNumber);
  });
}

bool ends_with_field(std::string_view message, std::string_view field) {
  if (!message.ends_with(field)) return false;
  // The bytes are a field of their own only if the message before them is complete.
  message.remove_suffix(field.size());
  return !any_field(message, [](std::uint32_t) { return false; });
}

Shard from_proto(pb::ShardInfo& info) {
  Shard shard{info.id(), {}};
  shard.replicas.reserve(static_cast<std::size_t>(info.replicas_size()));
  for (pb::ShardReplica& replica : *info.mutable_replicas()) {
    shard.replicas.push_back({std::move(*replica.mutable_node_id()), replica.leader()});
  }
  return shard;
}

}  // namespace

std::string_view path(Method method) noexcept {
  static constexpr std::array<std::string_view, method_count> paths{
      "/norikv.v1.Kv/Put",
      "/norikv.v1.Kv/Get",
      "/norikv.v1.Kv/Delete",
      "/norikv.v1.Meta/WatchCluster",
      "/norikv.v1.Vector/CreateIndex",
      "/norikv.v1.Vector/DropIndex",
      "/norikv.v1.Vector/Insert",
      "/norikv.v1.Vector/Delete",
      "/norikv.v1.Vector/Search",
      "/norikv.v1.Vector/Get",
      "/norikv.v1.Admin/SnapshotShard",
      "/norikv.v1.Admin/TransferShard",
  };
  return paths[static_cast<std::size_t>(method)];
}

std::string encode(const PutRequest& request) {
  using Fields = pb::PutRequest;
  // Capacity for the five fields and the two nested fields of the version.
  FieldWriter writer(request.key.size() + request.value.size() + request.idempotency_key.size() + 7 * max_overhead);
  writer.text(Fields::kKeyFieldNumber, request.key)
      .text(Fields::kValueFieldNumber, request.value)
      .number(Fields::kTtlMsFieldNumber, request.ttl_ms)
      .text(Fields::kIdempotencyKeyFieldNumber, request.idempotency_key);
  if (request.if_match) writer.present(Fields::kIfMatchFieldNumber, encode_version(*request.if_match));
  return writer.take();
}

std::string encode(const RemoveRequest& request) {
  FieldWriter writer(request.key.size() + request.idempotency_key.size() + 5 * max_overhead);
  writer.text(pb::DeleteRequest::kKeyFieldNumber, request.key)
      .text(pb::DeleteRequest::kIdempotencyKeyFieldNumber, request.idempotency_key);
  if (request.if_match) writer.present(pb::DeleteRequest::kIfMatchFieldNumber, encode_version(*request.if_match));
  return writer.take();
}

std::uint64_t ttl_in_milliseconds(const std::optional<Duration>& ttl) {
  if (!ttl || *ttl == Duration::max()) return 0;
  return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(*ttl).count());
}

std::string encode_get(std::string_view key) {
  constexpr std::size_t tag_and_length = 4;  // no more, so that a short key needs no allocation
  return FieldWriter(key.size() + tag_and_length).text(pb::GetRequest::kKeyFieldNumber, key).take();
}

std::string encode_get_of(std::string_view request) {
  // The key is field 1 of all three requests, and `FieldWriter` puts it first; an empty key is left out.
  constexpr char key_tag = pb::GetRequest::kKeyFieldNumber << 3 | 2;
  if (request.empty() || request.front() != key_tag) return {};
  std::size_t length = 0;
  std::size_t at = 1;
  for (unsigned shift = 0; at < request.size(); shift += 7) {
    const auto byte = static_cast<unsigned char>(request[at++]);
    length |= std::size_t{byte & 0x7fu} << shift;
    if (byte < 0x80) break;
  }
  return std::string{request.substr(0, at + length)};
}

std::string encode_consistency(std::string_view text, Method method) {
  std::uint32_t field = pb::GetRequest::kConsistencyFieldNumber;
  if (method == Method::vector_search) field = pb::VectorSearchRequest::kConsistencyFieldNumber;
  if (method == Method::vector_get) field = pb::VectorGetRequest::kConsistencyFieldNumber;
  return FieldWriter(text.size() + max_overhead).text(field, text).take();
}

std::string encode_idempotency_key(std::string_view text, Method method) {
  std::uint32_t field = pb::PutRequest::kIdempotencyKeyFieldNumber;
  if (method == Method::remove) field = pb::DeleteRequest::kIdempotencyKeyFieldNumber;
  return FieldWriter(text.size() + max_overhead).text(field, text).take();
}

Stored stored_by(std::string_view put) {
  FieldReader reader(put);
  const std::string_view key = reader.text(pb::PutRequest::kKeyFieldNumber).value_or(std::string_view{});
  const std::string_view value = reader.text(pb::PutRequest::kValueFieldNumber).value_or(std::string_view{});
  return {value, reader.number(pb::PutRequest::kTtlMsFieldNumber).value_or(0), key};
}

bool requires_absence(std::string_view put) { return ends_with_field(put, if_absent_field); }

std::string encode_watch() { return {}; }

std::string encode(const ShardRequest& request) {
  const std::string replica = FieldWriter(request.leader.size() + 2 * max_overhead)
                                  .text(pb::ShardReplica::kNodeIdFieldNumber, request.leader)
                                  .number(pb::ShardReplica::kLeaderFieldNumber, 1)
                                  .take();
  FieldWriter writer(replica.size() + 2 * max_overhead);
  writer.number(pb::ShardInfo::kIdFieldNumber, request.id);
  if (!request.leader.empty()) writer.present(pb::ShardInfo::kReplicasFieldNumber, replica);
  return writer.take();
}

Decoded<Version> decode_put(std::string_view reply) {
  return decode_written<pb::PutResponse>(FieldReader(reply), reply, "PutResponse");
}

Decoded<Version> decode_remove(std::string_view reply) {
  FieldReader reader(reply);
  static_cast<void>(reader.number(pb::DeleteResponse::kTombstonedFieldNumber));
  return decode_written<pb::DeleteResponse>(reader, reply, "DeleteResponse");
}

bool says_it_keeps_writes(std::string_view reply) { return ends_with_field(reply, keeps_writes_field); }

Decoded<std::optional<Entry>> decode_get(std::string reply) {
  if (std::optional<Entry> entry = plain_entry(reply)) return entry;
  pb::GetResponse message;
  if (auto error = parse(message, reply, "GetResponse")) return tl::make_unexpected(std::move(*error));
  if (!message.has_version() && !message.value().empty()) {
    return tl::make_unexpected("GetResponse has a value but lacks its version");
  }
  if (message.value().empty() && !has_only_expected_fields(message, reply)) {
    return tl::make_unexpected("GetResponse holds neither a value nor a missing key");
  }
  if (!message.has_version()) return std::nullopt;
  return Entry{std::move(*message.mutable_value()), from_proto(message.version())};
}

Decoded<Shard> decode_shard(std::string_view reply) {
  pb::ShardInfo message;
  if (auto error = parse(message, reply, "ShardInfo")) return tl::make_unexpected(std::move(*error));
  if (message.replicas().empty()) return tl::make_unexpected("ShardInfo lacks its replicas");
  return from_proto(message);
}

}  // namespace norikv::wire
