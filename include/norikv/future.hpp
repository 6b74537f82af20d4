#pragma once

#include <cstddef>
#include <cstdint>
#include <future>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/admin.hpp>
#include <norikv/client.hpp>
#include <norikv/detail/failed.hpp>
#include <norikv/vectors.hpp>

/// The operations of a client with a `std::future` in the place of the callback:
/// `std::future<Result<Written>> written = future::put(client, "key", "value");`.
///
/// Wait for the futures on any thread except the loop's, where waiting would deadlock. As
/// long as the loop runs every future becomes ready: with `closed` if the client closes first, with `cancelled` if the
/// operation's scope ends. Destroying a future does not cancel the operation.
///
/// With `TransportKind::grpc`, do not wait in a handler of your own gRPC callback server either. Such a handler
/// occupies a thread that must deliver the client's replies, so the operation can time out.
namespace norikv::future {
namespace detail {

/// A callback that fulfils a promise, even if it is destroyed without being called.
template <class Outcome>
class Fulfil {
 public:
  Fulfil(std::promise<Outcome> promise, std::size_t keys) noexcept : promise_(std::move(promise)), keys_(keys) {}
  Fulfil(Fulfil&& other) noexcept
      : promise_(std::move(other.promise_)), keys_(other.keys_), pending_(std::exchange(other.pending_, false)) {}
  Fulfil& operator=(Fulfil&&) = delete;
  ~Fulfil() {
    if (pending_) (*this)(norikv::detail::discarded<Outcome>(keys_));
  }
  void operator()(Outcome&& outcome) {
    pending_ = false;
    promise_.set_value(std::move(outcome));
  }

 private:
  std::promise<Outcome> promise_;
  std::size_t keys_;
  bool pending_ = true;
};

/// `submit(callback)` begins the operation. `keys`: how many results a `get_many` has.
template <class Outcome, class Submit>
[[nodiscard]] std::future<Outcome> of(Submit submit, std::size_t keys = 1) {
  std::promise<Outcome> promise;
  std::future<Outcome> future = promise.get_future();
  submit(Fulfil<Outcome>{std::move(promise), keys});
  return future;
}

}  // namespace detail

/// `Client::connect` for a client with its own loop and thread. The search runs in `std::async`, so destroying this
/// future waits for it; end the scope in `how` first.
[[nodiscard]] inline std::future<Result<Client>> connect(ClientOptions options, ConnectOptions how = {}) {
  return std::async(std::launch::async, [options = std::move(options), how = std::move(how)]() mutable {
    return Client::find_total_shards(options, how).and_then([&](std::uint32_t shards) {
      options.total_shards = shards;
      return Client::create(std::move(options));
    });
  });
}

[[nodiscard]] inline std::future<Result<Written>> put(Client& client, std::string_view key, std::string_view value,
                                                      PutOptions options = {}) {
  return detail::of<Result<Written>>(
      [&](auto callback) { client.put(key, value, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<std::optional<Entry>>> get(Client& client, std::string_view key,
                                                                   GetOptions options = {}) {
  return detail::of<Result<std::optional<Entry>>>(
      [&](auto callback) { client.get(key, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<std::vector<Result<std::optional<Entry>>>> get_many(Client& client, const Keys& keys,
                                                                                     GetOptions options = {}) {
  return detail::of<std::vector<Result<std::optional<Entry>>>>(
      [&](auto callback) { client.get_many(keys, std::move(options), std::move(callback)); }, keys.size());
}

/// Two texts in braces would be taken for the ends of one key. Use `get_many` or `remove_many`.
void get(Client&, norikv::detail::TwoTexts, GetOptions = {}) = delete;
void remove(Client&, norikv::detail::TwoTexts, RemoveOptions = {}) = delete;

[[nodiscard]] inline std::future<Result<Removed>> remove(Client& client, std::string_view key,
                                                         RemoveOptions options = {}) {
  return detail::of<Result<Removed>>(
      [&](auto callback) { client.remove(key, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<BulkResult> put_many(Client& client, EntrySource entries, BulkOptions options = {}) {
  return detail::of<BulkResult>(
      [&](auto callback) { client.put_many(std::move(entries), std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<BulkResult> remove_many(Client& client, KeySource keys, BulkOptions options = {}) {
  return detail::of<BulkResult>(
      [&](auto callback) { client.remove_many(std::move(keys), std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<Updated>> update(Client& client, std::string_view key, UpdateOptions options,
                                                         UpdateFunction function) {
  return detail::of<Result<Updated>>(
      [&](auto callback) { client.update(key, std::move(options), std::move(function), std::move(callback)); });
}
[[nodiscard]] inline std::future<Result<Updated>> update(Client& client, std::string_view key,
                                                         UpdateFunction function) {
  return update(client, key, {}, std::move(function));
}

[[nodiscard]] inline std::future<Result<void>> wait_ready(Client& client, ReadyOptions options = {}) {
  return detail::of<Result<void>>([&](auto callback) { client.wait_ready(std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<void>> when_room(Client& client, std::size_t operations, ScopeOptions options) {
  return detail::of<Result<void>>(
      [&](auto callback) { client.when_room(operations, std::move(options), std::move(callback)); });
}
[[nodiscard]] inline std::future<Result<void>> when_room(Client& client, std::size_t operations) {
  return when_room(client, operations, {});
}

/// Succeeds unless its scope ends.
[[nodiscard]] inline std::future<Result<void>> drain(Client& client, ScopeOptions options) {
  return detail::of<Result<void>>([&](auto callback) {
    client.drain(std::move(options), [callback = std::move(callback)]() mutable { callback({}); });
  });
}
[[nodiscard]] inline std::future<Result<void>> drain(Client& client) { return drain(client, {}); }

/// Always succeeds.
[[nodiscard]] inline std::future<Result<void>> close(Client& client, CloseOptions options = {}) {
  return detail::of<Result<void>>(
      [&](auto callback) { client.close(options, [callback = std::move(callback)]() mutable { callback({}); }); });
}

// --- `Client::vectors()` ---

[[nodiscard]] inline std::future<Result<IndexCreated>> create_index(const Vectors& vectors, std::string_view name,
                                                                    VectorIndex index,
                                                                    VectorWriteOptions options = {}) {
  return detail::of<Result<IndexCreated>>(
      [&](auto callback) { vectors.create_index(name, index, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<IndexDropped>> drop_index(const Vectors& vectors, std::string_view name,
                                                                  VectorWriteOptions options = {}) {
  return detail::of<Result<IndexDropped>>(
      [&](auto callback) { vectors.drop_index(name, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<VectorInserted>> insert(const Vectors& vectors, std::string_view name,
                                                                std::string_view id, std::span<const float> vector,
                                                                VectorWriteOptions options = {}) {
  return detail::of<Result<VectorInserted>>(
      [&](auto callback) { vectors.insert(name, id, vector, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<VectorRemoved>> remove(const Vectors& vectors, std::string_view name,
                                                               std::string_view id, VectorWriteOptions options = {}) {
  return detail::of<Result<VectorRemoved>>(
      [&](auto callback) { vectors.remove(name, id, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<VectorMatches>> search(const Vectors& vectors, std::string_view name,
                                                               std::span<const float> query, std::uint32_t k,
                                                               VectorSearchOptions options = {}) {
  return detail::of<Result<VectorMatches>>(
      [&](auto callback) { vectors.search(name, query, k, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<std::optional<std::vector<float>>>> get(const Vectors& vectors,
                                                                                std::string_view name,
                                                                                std::string_view id,
                                                                                VectorGetOptions options = {}) {
  return detail::of<Result<std::optional<std::vector<float>>>>(
      [&](auto callback) { vectors.get(name, id, std::move(options), std::move(callback)); });
}

// --- `Client::admin()` ---

[[nodiscard]] inline std::future<Result<ShardInfo>> snapshot_shard(const Admin& admin, std::uint32_t shard,
                                                                   AdminOptions options = {}) {
  return detail::of<Result<ShardInfo>>(
      [&](auto callback) { admin.snapshot_shard(shard, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline std::future<Result<ShardInfo>> transfer_shard(const Admin& admin, std::uint32_t shard,
                                                                   std::string_view node_id,
                                                                   AdminOptions options = {}) {
  return detail::of<Result<ShardInfo>>(
      [&](auto callback) { admin.transfer_shard(shard, node_id, std::move(options), std::move(callback)); });
}

}  // namespace norikv::future
