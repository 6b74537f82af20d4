#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "testing/model/refusal.hpp"

// The error responses of the server's Vector service, with their exact texts.
namespace norikv::testing {

// The checks that need no state.
[[nodiscard]] Answer<void> check_namespace(std::string_view name);
[[nodiscard]] Answer<void> check_vector_id(std::string_view id);
[[nodiscard]] Answer<void> check_vector(std::size_t dimensions);
[[nodiscard]] Answer<void> check_dimensions(std::uint32_t dimensions);
[[nodiscard]] Answer<void> check_k(std::uint32_t k);

[[nodiscard]] Refusal distance_not_specified();
/// A follower rejects writes and reads with different codes and texts. `leader`: a replica's id; empty = none.
[[nodiscard]] Refusal vector_write_not_leader(std::string leader);
[[nodiscard]] Refusal vector_read_not_leader(std::string leader);
/// A storage error. `failure` is a prefix such as "Failed to search: ".
[[nodiscard]] Refusal vector_failure(std::string_view failure, std::string_view why);
/// The server does not implement vector reads yet. `what` is "search" or "get".
[[nodiscard]] Refusal vectors_not_implemented(std::string_view failure, std::string_view what);

}  // namespace norikv::testing
