#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <norikv/testing/faults.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

namespace norikv::testing {

enum class Encoding : std::uint8_t { identity, gzip };

/// The final response of a call, with a serialised body.
struct RpcReply {
  int status = 0;
  std::string message{};
  std::optional<std::string> body{};  ///< None = no message.
  Metadata initial_metadata{};
  Metadata trailing_metadata{};
  Encoding encoding = Encoding::identity;
};

/// The server's side of one call. [any thread] Answers to a call that has ended are discarded.
class Exchange {
 public:
  virtual ~Exchange() = default;
  /// "/norikv.v1.Kv/Put"
  [[nodiscard]] virtual const std::string& path() const = 0;
  /// "ipv4:127.0.0.1:12345"
  [[nodiscard]] virtual std::string peer() const = 0;
  [[nodiscard]] virtual std::string metadata(const std::string& key) const = 0;
  /// The deadline that the client sent; `TimePoint::max()` if there is none.
  [[nodiscard]] virtual TimePoint deadline() const = 0;
  /// The bytes of the request's message.
  [[nodiscard]] virtual const std::string& request() const = 0;

  /// Ends the call. Call it at most once.
  virtual void answer(RpcReply reply) = 0;
  /// Sends one message of a stream. `sent` is called when there is room for the next one; never if the call ended.
  virtual void send(std::string message, Encoding encoding, UniqueFunction<void()> sent) = 0;
  /// Calls `over` when the call ends for any reason, including cancellation; immediately if it has already ended.
  virtual void on_over(UniqueFunction<void()> over) = 0;
};

}  // namespace norikv::testing
