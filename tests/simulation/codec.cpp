#include "simulation/codec.hpp"

#include <charconv>

#include <fmt/format.h>

#include "testing/server/messages.hpp"
#include "util/own_keys.hpp"
#include "wire/whole_view.hpp"

namespace norikv::simulation {

using testing::from_proto;
using testing::to_proto;

namespace {

template <class Message>
std::optional<Message> parse(std::string_view bytes) {
  Message message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return std::nullopt;
  return message;
}

template <class Request>
testing::Answer<std::string> ask(testing::VectorModel& model, const testing::VectorModel::Arrival& arrival,
                                 std::string_view bytes) {
  return model.handle(arrival, parse<Request>(bytes).value()).map([](const auto& response) {
    return response.SerializeAsString();
  });
}

}  // namespace

std::string text_of(Value value) { return "v" + std::to_string(value); }

Value value_of(std::string_view text) {
  Value value = 0;
  const char* const end = text.data() + text.size();
  if (text.empty() || std::from_chars(text.data() + 1, end, value).ptr != end) return UINT64_MAX;
  return value;
}

Value value_of(const std::optional<Entry>& entry) { return entry ? value_of(entry->value) : missing; }

std::vector<float> vector_of(Value value) { return {static_cast<float>(value)}; }

Value value_of(const std::optional<std::vector<float>>& vector) {
  return vector ? static_cast<Value>(vector->at(0)) : missing;
}

std::string trace_of(std::uint64_t operation) { return fmt::format("00-{:032x}-{:016x}-00", 1, operation + 1); }

std::optional<std::uint64_t> traced_in(const core::Metadata& metadata) {
  for (const auto& [key, value] : metadata) {
    if (key != "traceparent" || value.size() != trace_of(0).size()) continue;
    std::uint64_t operation = 0;
    const char* const digits = value.data() + value.size() - 19;
    if (std::from_chars(digits, digits + 16, operation, 16).ec == std::errc{}) return operation - 1;
  }
  return std::nullopt;
}

bool is_for_own_key(const core::Call& call) {
  // The search spares most requests the decoding.
  if (call.payload->find(util::own_key_prefix) == std::string::npos) return false;
  return decode_request(call.method, *call.payload + call.suffix).value().write.key.starts_with(util::own_key_prefix);
}

std::chrono::milliseconds kept_for(Duration ttl) {
  const auto whole = std::chrono::duration_cast<std::chrono::milliseconds>(ttl);
  return whole < ttl ? whole + std::chrono::milliseconds{1} : whole;
}

std::optional<ServerRequest> decode_request(wire::Method method, std::string_view bytes) {
  ServerRequest request;
  request.method = method;
  if (method == wire::Method::get) {
    const auto get = parse<v1::GetRequest>(bytes);
    if (!get) return std::nullopt;
    request.write.key = get->key();
    request.consistency = get->consistency();
  } else if (method == wire::Method::put) {
    const auto put = parse<v1::PutRequest>(bytes);
    if (!put) return std::nullopt;
    request.write = {testing::WriteKind::put, put->key(), put->value(), {}, put->idempotency_key()};
    if (put->ttl_ms() > 0) request.write.ttl = std::chrono::milliseconds{put->ttl_ms()};
    if (put->has_if_match()) request.write.if_match = from_proto(put->if_match());
    request.write.if_absent = wire::requires_absence(bytes);
  } else if (method == wire::Method::vector_get) {
    const auto get = parse<v1::VectorGetRequest>(bytes);
    if (!get) return std::nullopt;
    request.write.key = get->id();
    request.consistency = get->consistency();
  } else if (method == wire::Method::vector_insert) {
    const auto insert = parse<v1::VectorInsertRequest>(bytes);
    if (!insert || insert->vector_size() != 1) return std::nullopt;
    request.write = {testing::WriteKind::put, insert->id(), text_of(static_cast<Value>(insert->vector(0))), {}, {}};
  } else if (method == wire::Method::vector_remove) {
    const auto remove = parse<v1::VectorDeleteRequest>(bytes);
    if (!remove) return std::nullopt;
    request.write = {testing::WriteKind::remove, remove->id(), {}, {}, {}};
  } else if (method == wire::Method::snapshot_shard) {
    const auto shard = parse<v1::ShardInfo>(bytes);
    if (!shard) return std::nullopt;
    request.shard = shard->id();
  } else {
    const auto remove = parse<v1::DeleteRequest>(bytes);
    if (!remove) return std::nullopt;
    request.write = {testing::WriteKind::remove, remove->key(), {}, {}, remove->idempotency_key()};
    if (remove->has_if_match()) request.write.if_match = from_proto(remove->if_match());
  }
  return request;
}

std::string encode_put_response(Version version) {
  v1::PutResponse response;
  to_proto(version, *response.mutable_version());
  return response.SerializeAsString();
}

std::string encode_remove_response(Version version) {
  v1::DeleteResponse response;
  response.set_tombstoned(true);
  to_proto(version, *response.mutable_version());
  return response.SerializeAsString();
}

std::string encode_get_response(const std::optional<Entry>& entry) {
  v1::GetResponse response;
  if (entry) {
    response.set_value(entry->value);
    to_proto(entry->version, *response.mutable_version());
  }
  return response.SerializeAsString();
}

std::string encode_snapshot_response(const wire::Shard& shard) {
  v1::ShardInfo response;
  to_proto(shard, response);
  return response.SerializeAsString();
}

testing::Answer<std::string> ask_vectors(testing::VectorModel& model, const testing::VectorModel::Arrival& arrival,
                                         wire::Method method, std::string_view request) {
  switch (method) {
    case wire::Method::vector_create_index:
      return ask<v1::CreateVectorIndexRequest>(model, arrival, request);
    case wire::Method::vector_insert:
      return ask<v1::VectorInsertRequest>(model, arrival, request);
    case wire::Method::vector_remove:
      return ask<v1::VectorDeleteRequest>(model, arrival, request);
    default:
      return ask<v1::VectorGetRequest>(model, arrival, request);
  }
}

wire::View through_wire(const wire::View& view) {
  return test::decode_view(to_proto(view).SerializeAsString()).value();
}

}  // namespace norikv::simulation
