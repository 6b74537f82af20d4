#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <norikv/types.hpp>

#include "core/transport.hpp"
#include "simulation/guarantees/linearizability.hpp"
#include "testing/model/cluster_model.hpp"
#include "testing/model/vector_model.hpp"
#include "wire/wire.hpp"

// The server's side of the wire: requests are decoded and replies encoded with the generated code, not with the
// client's.
namespace norikv::simulation {

/// The namespace of all vectors.
inline constexpr std::string_view vectors_name = "vectors";

/// A request as a server reads it.
struct ServerRequest {
  wire::Method method{};
  testing::Write write;     ///< For a put or remove of a key or vector. Its key is set for gets too.
  std::string consistency;  ///< Of a get.
  std::uint32_t shard = 0;  ///< Of a snapshot.
};

/// Converts between a value and its stored text. Invalid text yields a value that is never written.
[[nodiscard]] std::string text_of(Value value);
[[nodiscard]] Value value_of(std::string_view text);
/// The value of a get's result, or `missing`.
[[nodiscard]] Value value_of(const std::optional<Entry>& entry);

/// The same for vectors, which have one dimension here.
[[nodiscard]] std::vector<float> vector_of(Value value);
[[nodiscard]] Value value_of(const std::optional<std::vector<float>>& vector);

/// The trace context that names an operation of a client, and the operation that a request's metadata names.
[[nodiscard]] std::string trace_of(std::uint64_t operation);
[[nodiscard]] std::optional<std::uint64_t> traced_in(const core::Metadata& metadata);

/// Whether the call is for one of the keys that a client writes for itself.
[[nodiscard]] bool is_for_own_key(const core::Call& call);

/// The time to live as the server applies it: rounded up to whole milliseconds, because 0 means no expiry.
[[nodiscard]] std::chrono::milliseconds kept_for(Duration ttl);

/// None if it does not parse.
[[nodiscard]] std::optional<ServerRequest> decode_request(wire::Method method, std::string_view bytes);

[[nodiscard]] std::string encode_put_response(Version version);
[[nodiscard]] std::string encode_remove_response(Version version);
[[nodiscard]] std::string encode_get_response(const std::optional<Entry>& entry);
[[nodiscard]] std::string encode_snapshot_response(const wire::Shard& shard);
/// Returns the encoded reply of the Vector service's model.
[[nodiscard]] testing::Answer<std::string> ask_vectors(testing::VectorModel& model,
                                                       const testing::VectorModel::Arrival& arrival,
                                                       wire::Method method, std::string_view request);
/// Returns the view after encoding and decoding it.
[[nodiscard]] wire::View through_wire(const wire::View& view);

}  // namespace norikv::simulation
