#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include <norikv/client.hpp>

namespace norikv::detail {

/// For the package for Node, and not part of the API: lets any number of operations wait before they are submitted.
/// They are started as the entries of a bulk call are. [loop thread]
class Queue {
 public:
  using Id = std::uint64_t;
  struct Work {
    std::string_view key;
    std::size_t value_bytes = 0;
    bool writes = false;
    Duration timeout{};
  };
  /// Called once, like a callback. With the time that is left, it must submit the operation and report its end to
  /// `finish`. With an error, the operation has ended.
  using Start = UniqueFunction<void(Id, Result<Duration>)>;

  NORIKV_EXPORT explicit Queue(const Client& client);

  /// On a closing client `start` gets its error before this returns.
  NORIKV_EXPORT Id add(const Work& work, Start start);
  /// Starts the operations that have room, without waiting for the next turn.
  NORIKV_EXPORT void flush();
  /// `error` is null after a success, which has brought a value of `reply_bytes`.
  NORIKV_EXPORT void finish(Id id, const Error* error, std::size_t reply_bytes);
  /// Has no effect on an operation that has started.
  NORIKV_EXPORT void cancel(Id id);
  [[nodiscard]] NORIKV_EXPORT std::size_t waiting() const;

 private:
  std::shared_ptr<ClientCore> core_;
};

}  // namespace norikv::detail
