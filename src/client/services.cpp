#include <utility>

#include <norikv/admin.hpp>
#include <norikv/vectors.hpp>

#include "client/client_core.hpp"
#include "client/requests/validation.hpp"
#include "util/make_error.hpp"

// The public API of the Vector and Admin services: forwards to ClientCore while it exists.
namespace norikv {
namespace {

/// Submits the draft that `make` returns; without a core the callback gets `closed`.
template <class Callback, class Make>
std::uint64_t submit_to(const std::shared_ptr<detail::ClientCore>& core, Callback& callback, Make make) {
  if (core != nullptr) return core->submit(make(core->drafts()), std::move(callback));
  if (callback) callback(tl::make_unexpected(util::make_error(ErrorCode::closed, "the client was destroyed")));
  return 0;
}

std::uint32_t known_shards(const detail::ClientCore& core) {
  return static_cast<std::uint32_t>(core.cluster()->shards.size());
}

}  // namespace

Operation Vectors::create_index(std::string_view name, VectorIndex index, VectorWriteOptions options,
                                IndexCreatedCallback callback) const {
  const auto core = core_.lock();
  return {core, submit_to(core, callback,
                          [&](const client::Drafts& drafts) { return drafts.create_index(name, index, options); })};
}

Operation Vectors::create_index(std::string_view name, VectorIndex index, IndexCreatedCallback callback) const {
  return create_index(name, index, {}, std::move(callback));
}

Operation Vectors::drop_index(std::string_view name, VectorWriteOptions options, IndexDroppedCallback callback) const {
  const auto core = core_.lock();
  return {core,
          submit_to(core, callback, [&](const client::Drafts& drafts) { return drafts.drop_index(name, options); })};
}

Operation Vectors::drop_index(std::string_view name, IndexDroppedCallback callback) const {
  return drop_index(name, {}, std::move(callback));
}

Operation Vectors::insert(std::string_view name, std::string_view id, std::span<const float> vector,
                          VectorWriteOptions options, VectorInsertedCallback callback) const {
  const auto core = core_.lock();
  return {core, submit_to(core, callback, [&](const client::Drafts& drafts) {
            return drafts.insert_vector(name, id, vector, options);
          })};
}

Operation Vectors::insert(std::string_view name, std::string_view id, std::span<const float> vector,
                          VectorInsertedCallback callback) const {
  return insert(name, id, vector, {}, std::move(callback));
}

Operation Vectors::remove(std::string_view name, std::string_view id, VectorWriteOptions options,
                          VectorRemovedCallback callback) const {
  const auto core = core_.lock();
  return {core, submit_to(core, callback,
                          [&](const client::Drafts& drafts) { return drafts.remove_vector(name, id, options); })};
}

Operation Vectors::remove(std::string_view name, std::string_view id, VectorRemovedCallback callback) const {
  return remove(name, id, {}, std::move(callback));
}

Operation Vectors::search(std::string_view name, std::span<const float> query, std::uint32_t k,
                          VectorSearchOptions options, VectorSearchCallback callback) const {
  const auto core = core_.lock();
  return {core, submit_to(core, callback, [&](const client::Drafts& drafts) {
            return drafts.search_vectors(name, query, k, options);
          })};
}

Operation Vectors::search(std::string_view name, std::span<const float> query, std::uint32_t k,
                          VectorSearchCallback callback) const {
  return search(name, query, k, {}, std::move(callback));
}

Operation Vectors::get(std::string_view name, std::string_view id, VectorGetOptions options,
                       VectorGetCallback callback) const {
  const auto core = core_.lock();
  return {core, submit_to(core, callback,
                          [&](const client::Drafts& drafts) { return drafts.get_vector(name, id, options); })};
}

Operation Vectors::get(std::string_view name, std::string_view id, VectorGetCallback callback) const {
  return get(name, id, {}, std::move(callback));
}

Operation Admin::snapshot_shard(std::uint32_t shard, AdminOptions options, ShardInfoCallback callback) const {
  const auto core = core_.lock();
  return {core, submit_to(core, callback, [&](const client::Drafts& drafts) {
            return drafts.snapshot_shard(shard, known_shards(*core), options);
          })};
}

Operation Admin::snapshot_shard(std::uint32_t shard, ShardInfoCallback callback) const {
  return snapshot_shard(shard, {}, std::move(callback));
}

Operation Admin::transfer_shard(std::uint32_t shard, std::string_view node_id, AdminOptions options,
                                ShardInfoCallback callback) const {
  const auto core = core_.lock();
  return {core, submit_to(core, callback, [&](const client::Drafts& drafts) {
            return drafts.transfer_shard(shard, known_shards(*core), node_id, options);
          })};
}

Operation Admin::transfer_shard(std::uint32_t shard, std::string_view node_id, ShardInfoCallback callback) const {
  return transfer_shard(shard, node_id, {}, std::move(callback));
}

}  // namespace norikv
