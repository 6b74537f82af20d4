#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/admin.hpp>
#include <norikv/client.hpp>
#include <norikv/coro_awaitable.hpp>
#include <norikv/coro_combinators.hpp>
#include <norikv/coro_events.hpp>
#include <norikv/coro_task.hpp>
#include <norikv/detail/loan.hpp>
#include <norikv/vectors.hpp>

/// Coroutine API: `Result<Written> written = co_await coro::put(client, "key", "value");`. Arguments, results and
/// errors are the same as in the callback API.
///
/// - An operation starts when it is awaited. The call that creates it has already copied its keys, values and vectors,
///   except those of a `Source` that is read later.
/// - It can be awaited once: a second `co_await` of a variable does not compile, and ends with `invalid_argument` if
///   `std::move` makes it compile.
/// - The coroutine resumes on the loop's thread. If the client has closed, it resumes immediately with `closed`.
/// - Destroying the coroutine while it waits cancels the operation, as `Operation::cancel` does. It has to be done on
///   the loop's thread, or while the loop does not run. The operation's source, `progress` or update function is
///   destroyed before the coroutine's variables, so it may refer to them.
/// - `when_all` and `when_any` run several operations and tasks concurrently.
/// - When the scope in an operation's options ends, the coroutine resumes with `cancelled`. To end a coroutine
///   with its object, keep its `Task` as a member. Catch exceptions inside such a task, because nobody awaits it.
/// - Check every result. Clang warns if you drop that of a `co_await`, but g++ 16 does not.
///
/// Any coroutine type that accepts standard awaitables works. With g++ 16, a type other than `Task` has two limits:
/// - Do not write `co_await` in the head of a range-based `for`, because that is miscompiled from C++23 on. Store the
///   result in a variable first.
/// - If the type starts at once, call the coroutine on the client's loop thread. The call still writes to the frame
///   after the coroutine has suspended, which is a data race if another thread resumes it. `Task` and `spawn` are safe
///   on every thread.
namespace norikv::coro {

/// Await it on the loop's thread, or while the loop does not run. Cancelled like `wait_ready`.
[[nodiscard]] inline auto connect(uv_loop_s* loop, ClientOptions options, ConnectOptions how = {}) {
  return detail::operation<Result<Client>>([loop, options = std::move(options), how = std::move(how),
                                            scope = std::optional<Scope>{}](auto callback) mutable {
    if (!how.scope) how.scope = scope.emplace();
    Client::connect(loop, std::move(options), how, std::move(callback));
    return Operation{};
  });
}

[[nodiscard]] inline auto put(Client& client, std::string_view key, std::string_view value, PutOptions options = {}) {
  return detail::operation<Result<Written>>([&client, key = std::string{key}, value = std::string{value},
                                             options = std::move(options)](auto callback) mutable {
    return client.put(key, value, std::move(options), std::move(callback));
  });
}

[[nodiscard]] inline auto get(Client& client, std::string_view key, GetOptions options = {}) {
  return detail::operation<Result<std::optional<Entry>>>(
      [&client, key = std::string{key}, options = std::move(options)](auto callback) mutable {
        return client.get(key, std::move(options), std::move(callback));
      });
}

/// Yields one result per key.
[[nodiscard]] inline auto get_many(Client& client, const Keys& keys, GetOptions options = {}) {
  return detail::operation<std::vector<Result<std::optional<Entry>>>>(
      [&client, keys = std::vector<std::string>(keys.begin(), keys.end()), options = std::move(options)](
          auto callback) mutable { return client.get_many(keys, std::move(options), std::move(callback)); },
      keys.size());
}

/// Two texts in braces would be taken for the ends of one key. Use `get_many` or `remove_many`.
void get(Client&, norikv::detail::TwoTexts, GetOptions = {}) = delete;
void remove(Client&, norikv::detail::TwoTexts, RemoveOptions = {}) = delete;

[[nodiscard]] inline auto remove(Client& client, std::string_view key, RemoveOptions options = {}) {
  return detail::operation<Result<Removed>>(
      [&client, key = std::string{key}, options = std::move(options)](auto callback) mutable {
        return client.remove(key, std::move(options), std::move(callback));
      });
}

[[nodiscard]] inline auto put_many(Client& client, EntrySource entries, BulkOptions options = {}) {
  std::array loans{norikv::detail::Loan::of(entries), norikv::detail::Loan::of(options)};
  return detail::operation<BulkResult>([&client, entries = std::move(entries), options = std::move(options),
                                        loans = std::move(loans)](auto callback) mutable {
    return client.put_many(std::move(entries), std::move(options), std::move(callback));
  });
}

[[nodiscard]] inline auto remove_many(Client& client, KeySource keys, BulkOptions options = {}) {
  std::array loans{norikv::detail::Loan::of(keys), norikv::detail::Loan::of(options)};
  return detail::operation<BulkResult>(
      [&client, keys = std::move(keys), options = std::move(options), loans = std::move(loans)](auto callback) mutable {
        return client.remove_many(std::move(keys), std::move(options), std::move(callback));
      });
}

[[nodiscard]] inline auto update(Client& client, std::string_view key, UpdateOptions options, UpdateFunction function) {
  auto loan = norikv::detail::Loan::of(function);
  return detail::operation<Result<Updated>>([&client, key = std::string{key}, options = std::move(options),
                                             function = std::move(function),
                                             loan = std::move(loan)](auto callback) mutable {
    return client.update(key, std::move(options), std::move(function), std::move(callback));
  });
}
[[nodiscard]] inline auto update(Client& client, std::string_view key, UpdateFunction function) {
  return update(client, key, {}, std::move(function));
}

/// Destroying the coroutine cancels the wait, unless the options name a scope: then only ending that scope does. It
/// allocates more than its callback version, because it needs a scope for cancellation.
[[nodiscard]] inline auto wait_ready(Client& client, ReadyOptions options = {}) {
  return detail::operation<Result<void>>(
      [&client, options = std::move(options), scope = std::optional<Scope>{}](auto callback) mutable {
        if (!options.scope) options.scope = scope.emplace();  // wait_ready returns no handle to cancel
        client.wait_ready(std::move(options), std::move(callback));
        return Operation{};
      });
}

[[nodiscard]] inline auto when_room(Client& client, std::size_t operations, ScopeOptions options) {
  return detail::operation<Result<void>>([&client, operations, options = std::move(options)](auto callback) mutable {
    client.when_room(operations, std::move(options), std::move(callback));
    return Operation{};
  });
}
[[nodiscard]] inline auto when_room(Client& client, std::size_t operations) {
  return when_room(client, operations, {});
}

/// See `Client::sleep`. A loop that waits with it must end at an error, because a closed client does not wait.
[[nodiscard]] inline auto sleep(Client& client, ClampedDuration duration, ScopeOptions options = {}) {
  return detail::operation<Result<void>>([&client, duration, options = std::move(options)](auto callback) mutable {
    return client.sleep(duration, std::move(options), std::move(callback));
  });
}

/// Succeeds unless its scope ends.
[[nodiscard]] inline auto drain(Client& client, ScopeOptions options) {
  return detail::operation<Result<void>>([&client, options = std::move(options)](auto callback) mutable {
    client.drain(std::move(options), [callback = std::move(callback)]() mutable { callback({}); });
    return Operation{};
  });
}
[[nodiscard]] inline auto drain(Client& client) { return drain(client, {}); }

/// Always succeeds. The resumed coroutine may destroy the client, like a close callback.
[[nodiscard]] inline auto close(Client& client, CloseOptions options = {}) {
  auto submit = [&client, options](auto callback) {
    client.close(options, [callback = std::move(callback)]() mutable { callback({}); });
    return Operation{};
  };
  return detail::operation<Result<void>>(detail::Infallible<decltype(submit)>{submit});
}

// --- `Client::vectors()` ---

[[nodiscard]] inline auto create_index(Vectors vectors, std::string_view name, VectorIndex index,
                                       VectorWriteOptions options = {}) {
  return detail::operation<Result<IndexCreated>>([vectors = std::move(vectors), name = std::string{name}, index,
                                                  options = std::move(options)](auto callback) mutable {
    return vectors.create_index(name, index, std::move(options), std::move(callback));
  });
}

[[nodiscard]] inline auto drop_index(Vectors vectors, std::string_view name, VectorWriteOptions options = {}) {
  return detail::operation<Result<IndexDropped>>(
      [vectors = std::move(vectors), name = std::string{name}, options = std::move(options)](auto callback) mutable {
        return vectors.drop_index(name, std::move(options), std::move(callback));
      });
}

[[nodiscard]] inline auto insert(Vectors vectors, std::string_view name, std::string_view id,
                                 std::span<const float> vector, VectorWriteOptions options = {}) {
  return detail::operation<Result<VectorInserted>>(
      [vectors = std::move(vectors), name = std::string{name}, id = std::string{id},
       vector = std::vector<float>(vector.begin(), vector.end()), options = std::move(options)](auto callback) mutable {
        return vectors.insert(name, id, vector, std::move(options), std::move(callback));
      });
}

[[nodiscard]] inline auto remove(Vectors vectors, std::string_view name, std::string_view id,
                                 VectorWriteOptions options = {}) {
  return detail::operation<Result<VectorRemoved>>(
      [vectors = std::move(vectors), name = std::string{name}, id = std::string{id}, options = std::move(options)](
          auto callback) mutable { return vectors.remove(name, id, std::move(options), std::move(callback)); });
}

[[nodiscard]] inline auto search(Vectors vectors, std::string_view name, std::span<const float> query, std::uint32_t k,
                                 VectorSearchOptions options = {}) {
  return detail::operation<Result<VectorMatches>>([vectors = std::move(vectors), name = std::string{name},
                                                   query = std::vector<float>(query.begin(), query.end()), k,
                                                   options = std::move(options)](auto callback) mutable {
    return vectors.search(name, query, k, std::move(options), std::move(callback));
  });
}

[[nodiscard]] inline auto get(Vectors vectors, std::string_view name, std::string_view id,
                              VectorGetOptions options = {}) {
  return detail::operation<Result<std::optional<std::vector<float>>>>(
      [vectors = std::move(vectors), name = std::string{name}, id = std::string{id}, options = std::move(options)](
          auto callback) mutable { return vectors.get(name, id, std::move(options), std::move(callback)); });
}

// --- `Client::admin()` ---

[[nodiscard]] inline auto snapshot_shard(Admin admin, std::uint32_t shard, AdminOptions options = {}) {
  return detail::operation<Result<ShardInfo>>(
      [admin = std::move(admin), shard, options = std::move(options)](auto callback) mutable {
        return admin.snapshot_shard(shard, std::move(options), std::move(callback));
      });
}

[[nodiscard]] inline auto transfer_shard(Admin admin, std::uint32_t shard, std::string_view node_id,
                                         AdminOptions options = {}) {
  return detail::operation<Result<ShardInfo>>([admin = std::move(admin), shard, node_id = std::string{node_id},
                                               options = std::move(options)](auto callback) mutable {
    return admin.transfer_shard(shard, node_id, std::move(options), std::move(callback));
  });
}

}  // namespace norikv::coro
