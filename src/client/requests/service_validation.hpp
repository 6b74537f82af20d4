#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include <norikv/error.hpp>
#include <norikv/vectors.hpp>

// Pure validation of Vector and Admin arguments. Errors are `invalid_argument` and describe the problem, but never
// include a namespace, an id or a vector component.
namespace norikv::client {

[[nodiscard]] std::optional<Error> check_namespace(std::string_view name);
[[nodiscard]] std::optional<Error> check_vector_id(std::string_view id);
[[nodiscard]] std::optional<Error> check_index(const VectorIndex& index);
/// `what` names it: "vector" or "query".
[[nodiscard]] std::optional<Error> check_vector(std::string_view what, std::span<const float> vector);
[[nodiscard]] std::optional<Error> check_k(std::uint32_t k);

[[nodiscard]] std::optional<Error> check_shard(std::uint32_t shard, std::uint32_t total_shards);
[[nodiscard]] std::optional<Error> check_node_id(std::string_view node_id);

}  // namespace norikv::client
