#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/client.hpp>
#include <norikv/detail/key_lists.hpp>
#include <norikv/export.hpp>

namespace norikv::detail {

/// A request that may be opening a shard, and for which an ending program waits.
struct AwaitedOpening {
  std::string node;                   ///< Its address.
  std::vector<std::uint32_t> shards;  ///< It opens at most one of them.
};

/// What the command `norikv` and the add-on for Node need from a client beyond its API. These functions can change in
/// any release, and must not be called with a client that was moved from.
struct ClientAccess {
  // For the add-on, which has a queue of calls in front of the client.

  /// Calls back with the error with which operations fail fast now, and the age from which they do.
  static NORIKV_EXPORT void ask_fail_fast(Client& client, UniqueFunction<void(Result<void>, Duration)> callback);
  /// [loop thread] Adds the cause `slow_loop` to the error of a refused write, if that applies.
  static NORIKV_EXPORT void name_slow_loop(const Client& client, Error& error, std::string_view key);

  // For the add-on, which can't use a `Subject`, because a worker would not wait for its handles.

  /// `watch_many` with these lists, for one subscription.
  [[nodiscard]] static NORIKV_EXPORT Observable<KeySetEvent> watch_many(const Client& client,
                                                                        std::shared_ptr<KeyLists> lists,
                                                                        const WatchOptions& options);

  // For the add-on, in a process that is exiting.

  /// [loop thread] It does not run the client, so a callback may call it.
  [[nodiscard]] static NORIKV_EXPORT std::vector<AwaitedOpening> awaited_openings(const Client& client);
  /// [loop thread] The last token that the client's source has given; empty if there is none.
  [[nodiscard]] static NORIKV_EXPORT std::string last_token(const Client& client);

  // For the command.

  /// The program will wait for the client's close, so the client may open shards that it has not been asked for.
  static NORIKV_EXPORT void expect_program_to_stay(Client& client);
  /// `find_total_shards` with this client, which must have no number and no prefix. End the scope before a close.
  static NORIKV_EXPORT void count_shards(Client& client, const ConnectOptions& how, ShardCountCallback callback);
  /// Closes like the destructor of a client with its own thread.
  static NORIKV_EXPORT void close_after_turn(Client& client, Task callback);
  /// Calls back with whether there are `awaited_openings`.
  static NORIKV_EXPORT void ask_awaits_openings(Client& client, UniqueFunction<void(bool)> callback);
};

}  // namespace norikv::detail
