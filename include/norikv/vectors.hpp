#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/client.hpp>
#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/options.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

namespace norikv {

/// The server's limits: namespace and vector id in bytes, and number of dimensions. Larger or empty values are rejected
/// before anything is sent.
inline constexpr std::size_t max_namespace_size = 256;
inline constexpr std::size_t max_vector_id_size = 512;
inline constexpr std::size_t max_dimensions = 4096;

/// How an index measures the distance of two vectors.
enum class Distance : std::uint8_t { euclidean, cosine, inner_product };

/// The name of a distance: "euclidean", "cosine", "inner_product".
[[nodiscard]] constexpr std::string_view to_string(Distance distance) noexcept {
  switch (distance) {
    case Distance::euclidean:
      return "euclidean";
    case Distance::cosine:
      return "cosine";
    case Distance::inner_product:
      return "inner_product";
  }
  return "unknown";
}

/// How an index finds the nearest vectors.
enum class IndexType : std::uint8_t {
  brute_force,  ///< Compares with every vector: exact.
  hnsw,         ///< Searches a neighbour graph: approximate, and fast on large sets.
};

/// The name of a type: "brute_force", "hnsw".
[[nodiscard]] constexpr std::string_view to_string(IndexType type) noexcept {
  switch (type) {
    case IndexType::brute_force:
      return "brute_force";
    case IndexType::hnsw:
      return "hnsw";
  }
  return "unknown";
}

/// Parameters of an index. Each namespace has one index.
struct VectorIndex {
  std::uint32_t dimensions = 0;  ///< Of each of its vectors, 1 to `max_dimensions`.
  Distance distance = Distance::euclidean;
  IndexType type = IndexType::hnsw;
};

/// A create_index that was acknowledged. In this and the following results the flag is what the server answered.
struct IndexCreated {
  bool created = false;
};

/// A drop_index that was acknowledged.
struct IndexDropped {
  bool dropped = false;
};

/// An insert that was acknowledged.
struct VectorInserted {
  bool inserted = false;
  /// Position in the log that stores vectors, not a key's version. Repeating an idempotency key returns a newer one.
  Version version;
};

/// A remove that was acknowledged.
struct VectorRemoved {
  bool removed = false;
};

/// One vector that a search found.
struct VectorMatch {
  std::string id;
  float distance = 0;         ///< By the index's `Distance`, as the server measures it.
  std::vector<float> vector;  ///< Empty unless `VectorSearchOptions::include_vectors` was set.
};

/// What a search found.
struct VectorMatches {
  std::vector<VectorMatch> matches;  ///< At most `k`, in the server's order: nearest first.
  Duration search_time{};            ///< As reported by the server.
};

/// Options of vector writes: `create_index`, `drop_index`, `insert`, `remove`.
struct VectorWriteOptions {
  std::optional<Duration> timeout{};    ///< Overrides ClientOptions::timeout. Must be positive.
  std::optional<TimePoint> deadline{};  ///< Absolute deadline; the earlier of deadline and timeout applies.
  IdempotencyKey idempotency_key{};     ///< Text or `automatic`. Tracked separately from those of key-value writes.
  ScopeRef scope{};                     ///< Ending this scope cancels the operation.
};

/// Options of one `search`.
struct VectorSearchOptions {
  std::optional<Duration> timeout{};    ///< Overrides ClientOptions::timeout. Must be positive.
  std::optional<TimePoint> deadline{};  ///< Absolute deadline; the earlier of deadline and timeout applies.
  Consistency consistency = Consistency::lease;
  /// Sent verbatim instead of `consistency`, for servers with custom levels.
  std::optional<std::string> consistency_text{};
  bool include_vectors = false;  ///< Whether each match includes its vector.
  ScopeRef scope{};              ///< Ending this scope cancels the operation.
};

/// Options of one `get`.
struct VectorGetOptions {
  std::optional<Duration> timeout{};    ///< Overrides ClientOptions::timeout. Must be positive.
  std::optional<TimePoint> deadline{};  ///< Absolute deadline; the earlier of deadline and timeout applies.
  Consistency consistency = Consistency::lease;
  /// Sent verbatim instead of `consistency`, for servers with custom levels.
  std::optional<std::string> consistency_text{};
  ScopeRef scope{};  ///< Ending this scope cancels the operation.
};

using IndexCreatedCallback = UniqueFunction<void(Result<IndexCreated>)>;
using IndexDroppedCallback = UniqueFunction<void(Result<IndexDropped>)>;
using VectorInsertedCallback = UniqueFunction<void(Result<VectorInserted>)>;
using VectorRemovedCallback = UniqueFunction<void(Result<VectorRemoved>)>;
using VectorSearchCallback = UniqueFunction<void(Result<VectorMatches>)>;
using VectorGetCallback = UniqueFunction<void(Result<std::optional<std::vector<float>>>)>;

/// Handle to the cluster's Vector service, returned by `Client::vectors()`. Cheap to copy, and may outlive the client:
/// calls then fail with `closed`.
///
/// The rules are those of `Client`: any thread may call, each callback runs exactly once on the loop's thread,
/// arguments are copied before the call returns, one timeout covers all attempts, and a write's error says whether it
/// may have been applied.
///
/// NoriKV 0.1.0 does not serve vectors: every call fails with `not_supported`, without retries.
///
/// Names and ids must be UTF-8, and vector components finite. A call that violates this or the limits above fails with
/// `invalid_argument`, and nothing is sent. An unknown namespace, a duplicate namespace or a dimension mismatch gives
/// `server_error`, if the server reports it.
///
/// Order: one client's vector writes take effect in submission order across all namespaces (`WriteOptions`),
/// independently of key-value writes. With more than one write in flight per shard, only writes to the same vector are
/// ordered. Searches and gets do not wait for writes.
///
/// The client can't confirm a vector write: the service in NoriKV's source acknowledges writes that it discards, and
/// can't read vectors. So an acknowledged write fails with `aborted` and `Error::maybe_applied`, unless the client does
/// not confirm writes to that server (`WriteOptions::confirm`). A test cluster that stores vectors says so, and needs
/// no option.
class Vectors {
 public:
  /// Creates the index of a namespace. Result: the server's flag.
  NORIKV_EXPORT Operation create_index(std::string_view name, VectorIndex index, VectorWriteOptions options,
                                       IndexCreatedCallback callback) const;
  NORIKV_EXPORT Operation create_index(std::string_view name, VectorIndex index, IndexCreatedCallback callback) const;

  /// Drops the index of a namespace with all its vectors. Result: the server's flag.
  NORIKV_EXPORT Operation drop_index(std::string_view name, VectorWriteOptions options,
                                     IndexDroppedCallback callback) const;
  NORIKV_EXPORT Operation drop_index(std::string_view name, IndexDroppedCallback callback) const;

  /// Stores a vector under an id, replacing any existing one. Result: the version, and the server's flag.
  NORIKV_EXPORT Operation insert(std::string_view name, std::string_view id, std::span<const float> vector,
                                 VectorWriteOptions options, VectorInsertedCallback callback) const;
  NORIKV_EXPORT Operation insert(std::string_view name, std::string_view id, std::span<const float> vector,
                                 VectorInsertedCallback callback) const;

  /// Removes the vector of an id. Result: the server's flag.
  NORIKV_EXPORT Operation remove(std::string_view name, std::string_view id, VectorWriteOptions options,
                                 VectorRemovedCallback callback) const;
  NORIKV_EXPORT Operation remove(std::string_view name, std::string_view id, VectorRemovedCallback callback) const;

  /// Finds the `k` vectors that are nearest to `query`; `k` is positive. Result: the matches, possibly none.
  NORIKV_EXPORT Operation search(std::string_view name, std::span<const float> query, std::uint32_t k,
                                 VectorSearchOptions options, VectorSearchCallback callback) const;
  NORIKV_EXPORT Operation search(std::string_view name, std::span<const float> query, std::uint32_t k,
                                 VectorSearchCallback callback) const;

  /// Reads the vector with this id. An unknown id succeeds with `std::nullopt`.
  NORIKV_EXPORT Operation get(std::string_view name, std::string_view id, VectorGetOptions options,
                              VectorGetCallback callback) const;
  NORIKV_EXPORT Operation get(std::string_view name, std::string_view id, VectorGetCallback callback) const;

 private:
  friend class Client;
  explicit Vectors(std::weak_ptr<detail::ClientCore> core) noexcept : core_(std::move(core)) {}
  std::weak_ptr<detail::ClientCore> core_;
};

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const VectorIndex& index);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const IndexCreated& index);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const IndexDropped& index);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const VectorInserted& vector);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const VectorRemoved& vector);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const VectorMatch& match);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const VectorMatches& found);
}  // namespace detail

}  // namespace norikv
