#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include <norikv/admin.hpp>
#include <norikv/client.hpp>
#include <norikv/vectors.hpp>

#include "core/operations/request.hpp"
#include "wire/vectors.hpp"

namespace norikv::client {

/// A user's call, checked, and not yet admitted or encoded: a full client refuses it without copying its value. It
/// refers to the arguments of the call, and must not outlive them.
struct Draft {
  struct Get {
    std::string_view key;
  };
  /// `monostate`: an update, whose message depends on what it reads.
  using Message = std::variant<std::monostate, Get, wire::PutRequest, wire::RemoveRequest, wire::CreateIndexRequest,
                               wire::DropIndexRequest, wire::InsertRequest, wire::RemoveVectorRequest,
                               wire::SearchRequest, wire::GetVectorRequest, wire::ShardRequest>;

  core::Request request;
  Message message;
  ScopeRef scope;
  std::optional<Error> invalid;
  std::string_view key;  ///< As the server stores it, with `ClientOptions::key_prefix`.
  /// Holds `key` if there is a prefix. It is on the heap so that views of it survive a move of the draft.
  std::unique_ptr<const std::string> prefixed_key;

  /// Keeps the first error.
  void check(std::optional<Error>&& error) {
    if (error && !invalid) invalid = std::move(error);
  }
  /// An automatic idempotency key is drawn here, once for all attempts.
  [[nodiscard]] std::string encode() const;
};

/// Builds the draft of each kind of operation, for a call that is made at `now`.
class Drafts {
 public:
  Drafts(const ClientOptions& options, TimePoint now) : client_(options), now_(now) {}

  [[nodiscard]] Draft get(std::string_view key, const GetOptions& options) const;
  [[nodiscard]] Draft put(std::string_view key, std::string_view value, const PutOptions& options) const;
  [[nodiscard]] Draft remove(std::string_view key, const RemoveOptions& options) const;
  /// The caller sets `Conditional::update`.
  [[nodiscard]] Draft update(std::string_view key, const UpdateOptions& options, const UpdateFunction& function) const;

  [[nodiscard]] Draft create_index(std::string_view name, const VectorIndex& index,
                                   const VectorWriteOptions& options) const;
  [[nodiscard]] Draft drop_index(std::string_view name, const VectorWriteOptions& options) const;
  [[nodiscard]] Draft insert_vector(std::string_view name, std::string_view id, std::span<const float> vector,
                                    const VectorWriteOptions& options) const;
  [[nodiscard]] Draft remove_vector(std::string_view name, std::string_view id,
                                    const VectorWriteOptions& options) const;
  [[nodiscard]] Draft search_vectors(std::string_view name, std::span<const float> query, std::uint32_t k,
                                     const VectorSearchOptions& options) const;
  [[nodiscard]] Draft get_vector(std::string_view name, std::string_view id, const VectorGetOptions& options) const;

  // `shards`: how many the client knows of, which can be more than it was configured with.
  [[nodiscard]] Draft snapshot_shard(std::uint32_t shard, std::uint32_t shards, const AdminOptions& options) const;
  [[nodiscard]] Draft transfer_shard(std::uint32_t shard, std::uint32_t shards, std::string_view node_id,
                                     const AdminOptions& options) const;

 private:
  [[nodiscard]] Draft of_key(wire::Method method, std::string_view key) const;
  void set_idempotency(Draft& draft, std::string_view field, const IdempotencyKey& key) const;
  /// Call it after the condition and the idempotency key are set.
  void set_repeatable(Draft& draft, std::string_view field, std::optional<bool> repeatable) const;
  /// Sets what all operations have: scope and deadline.
  template <class Options>
  void finish(Draft& draft, const Options& options) const;
  void finish_vector_write(Draft& draft, std::uint64_t hash, const VectorWriteOptions& options) const;

  const ClientOptions& client_;
  TimePoint now_;
};

}  // namespace norikv::client
