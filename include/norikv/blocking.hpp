#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/admin.hpp>
#include <norikv/client.hpp>
#include <norikv/detail/failed.hpp>
#include <norikv/future.hpp>
#include <norikv/vectors.hpp>

/// A client whose calls wait for their results, for scripts, tests and tools.
///
/// Call it from any thread except the loop's, where waiting would deadlock. On the loop's thread (in callbacks and
/// update functions too) every call fails with `invalid_argument`, and nothing is sent.
///
/// With `TransportKind::grpc`, do not call it in a handler of your own gRPC callback server either. Such a handler
/// occupies a thread that must deliver the client's replies, so the call can time out.
namespace norikv::blocking {
namespace detail {

template <class Start>
[[nodiscard]] auto wait(const norikv::Client& client, Start start, std::size_t keys = 1) {
  using Outcome = decltype(start().get());
  if (!client.on_loop_thread()) return start().get();
  return norikv::detail::refused<Outcome>(
      "a blocking call on the loop's thread would deadlock; use the callback API there", keys);
}

}  // namespace detail

class Client;  // without this, `friend class Client` means norikv::Client in Microsoft's dialect

/// Blocking version of `norikv::Vectors`, returned by `Client::vectors()`. The client must outlive it.
class Vectors {
 public:
  [[nodiscard]] Result<IndexCreated> create_index(std::string_view name, VectorIndex index,
                                                  VectorWriteOptions options = {}) const {
    return detail::wait(*client_,
                        [&] { return future::create_index(client_->vectors(), name, index, std::move(options)); });
  }
  [[nodiscard]] Result<IndexDropped> drop_index(std::string_view name, VectorWriteOptions options = {}) const {
    return detail::wait(*client_, [&] { return future::drop_index(client_->vectors(), name, std::move(options)); });
  }
  [[nodiscard]] Result<VectorInserted> insert(std::string_view name, std::string_view id, std::span<const float> vector,
                                              VectorWriteOptions options = {}) const {
    return detail::wait(*client_,
                        [&] { return future::insert(client_->vectors(), name, id, vector, std::move(options)); });
  }
  [[nodiscard]] Result<VectorRemoved> remove(std::string_view name, std::string_view id,
                                             VectorWriteOptions options = {}) const {
    return detail::wait(*client_, [&] { return future::remove(client_->vectors(), name, id, std::move(options)); });
  }
  [[nodiscard]] Result<VectorMatches> search(std::string_view name, std::span<const float> query, std::uint32_t k,
                                             VectorSearchOptions options = {}) const {
    return detail::wait(*client_,
                        [&] { return future::search(client_->vectors(), name, query, k, std::move(options)); });
  }
  [[nodiscard]] Result<std::optional<std::vector<float>>> get(std::string_view name, std::string_view id,
                                                              VectorGetOptions options = {}) const {
    return detail::wait(*client_, [&] { return future::get(client_->vectors(), name, id, std::move(options)); });
  }

 private:
  friend class Client;
  explicit Vectors(norikv::Client& client) noexcept : client_(&client) {}
  norikv::Client* client_;
};

/// Blocking version of `norikv::Admin`, returned by `Client::admin()`. The client must outlive it.
class Admin {
 public:
  [[nodiscard]] Result<ShardInfo> snapshot_shard(std::uint32_t shard, AdminOptions options = {}) const {
    return detail::wait(*client_, [&] { return future::snapshot_shard(client_->admin(), shard, std::move(options)); });
  }
  [[nodiscard]] Result<ShardInfo> transfer_shard(std::uint32_t shard, std::string_view node_id,
                                                 AdminOptions options = {}) const {
    return detail::wait(*client_,
                        [&] { return future::transfer_shard(client_->admin(), shard, node_id, std::move(options)); });
  }

 private:
  friend class Client;
  explicit Admin(norikv::Client& client) noexcept : client_(&client) {}
  norikv::Client* client_;
};

/// Blocking version of `norikv::Client`, with the same results and errors. A moved-from object may only be destroyed or
/// assigned to.
class Client {
 public:
  /// Creates and owns a client that runs its own loop thread. Errors: as `norikv::Client::create`.
  [[nodiscard]] static Result<Client> create(ClientOptions options) {
    return owning(norikv::Client::create(std::move(options)));
  }
  /// `create` with the options of a URL: see `options_from_url` in norikv/url.hpp.
  [[nodiscard]] static Result<Client> from_url(UrlText url) { return owning(norikv::Client::from_url(url)); }
  /// `create` with the number of shards that `norikv::Client::find_total_shards` finds.
  [[nodiscard]] static Result<Client> connect(ClientOptions options, const ConnectOptions& how = {}) {
    Result<std::uint32_t> shards = norikv::Client::find_total_shards(options, how);
    if (!shards) return tl::make_unexpected(std::move(shards.error()));
    options.total_shards = *shards;
    return create(std::move(options));
  }
  /// Wraps `client`, which must outlive this object. Its loop must run on another thread; calls block for as long as
  /// the loop is not running.
  explicit Client(norikv::Client& client) noexcept : client_(&client) {}

  /// The underlying client, for methods that have no blocking version.
  [[nodiscard]] norikv::Client& client() const noexcept { return *client_; }
  [[nodiscard]] Vectors vectors() const noexcept { return Vectors{*client_}; }
  [[nodiscard]] Admin admin() const noexcept { return Admin{*client_}; }

  [[nodiscard]] Result<Written> put(std::string_view key, std::string_view value, PutOptions options = {}) {
    return detail::wait(*client_, [&] { return future::put(*client_, key, value, std::move(options)); });
  }
  [[nodiscard]] Result<std::optional<Entry>> get(std::string_view key, GetOptions options = {}) {
    return detail::wait(*client_, [&] { return future::get(*client_, key, std::move(options)); });
  }
  [[nodiscard]] std::vector<Result<std::optional<Entry>>> get_many(const Keys& keys, GetOptions options = {}) {
    return detail::wait(
        *client_, [&] { return future::get_many(*client_, keys, std::move(options)); }, keys.size());
  }
  [[nodiscard]] Result<Removed> remove(std::string_view key, RemoveOptions options = {}) {
    return detail::wait(*client_, [&] { return future::remove(*client_, key, std::move(options)); });
  }
  /// Two texts in braces would be taken for the ends of one key. Use `get_many` or `remove_many`.
  void get(norikv::detail::TwoTexts, GetOptions = {}) = delete;
  void remove(norikv::detail::TwoTexts, RemoveOptions = {}) = delete;
  [[nodiscard]] BulkResult put_many(EntrySource entries, BulkOptions options = {}) {
    return detail::wait(*client_, [&] { return future::put_many(*client_, std::move(entries), std::move(options)); });
  }
  [[nodiscard]] BulkResult remove_many(KeySource keys, BulkOptions options = {}) {
    return detail::wait(*client_, [&] { return future::remove_many(*client_, std::move(keys), std::move(options)); });
  }
  [[nodiscard]] Result<Updated> update(std::string_view key, UpdateOptions options, UpdateFunction function) {
    return detail::wait(*client_,
                        [&] { return future::update(*client_, key, std::move(options), std::move(function)); });
  }
  [[nodiscard]] Result<Updated> update(std::string_view key, UpdateFunction function) {
    return update(key, {}, std::move(function));
  }
  [[nodiscard]] Result<void> wait_ready(ReadyOptions options = {}) {
    return detail::wait(*client_, [&] { return future::wait_ready(*client_, std::move(options)); });
  }
  [[nodiscard]] Result<void> when_room(std::size_t operations, ScopeOptions options) {
    return detail::wait(*client_, [&] { return future::when_room(*client_, operations, std::move(options)); });
  }
  [[nodiscard]] Result<void> when_room(std::size_t operations) { return when_room(operations, {}); }
  [[nodiscard]] Result<void> drain(ScopeOptions options) {
    return detail::wait(*client_, [&] { return future::drain(*client_, std::move(options)); });
  }
  [[nodiscard]] Result<void> drain() { return drain({}); }
  [[nodiscard]] Result<void> close(CloseOptions options = {}) {
    return detail::wait(*client_, [&] { return future::close(*client_, options); });
  }

 private:
  Client() noexcept = default;
  static Result<Client> owning(Result<norikv::Client> made) {
    if (!made) return tl::make_unexpected(std::move(made.error()));
    Client client;
    client.owned_ = std::make_unique<norikv::Client>(std::move(*made));
    client.client_ = client.owned_.get();
    return client;
  }

  std::unique_ptr<norikv::Client> owned_;
  norikv::Client* client_ = nullptr;
};

}  // namespace norikv::blocking
