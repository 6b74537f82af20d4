#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/options.hpp>
#include <norikv/types.hpp>

namespace norikv::testing {

struct ServerConfig {
  /// The server's program: a path, or a name in PATH. Empty = the environment variable NORIKV_SERVER.
  std::string program{};
  /// NoriKV 0.1.0 reserves 256 MiB of disk space for each shard that is used.
  std::uint32_t total_shards = 4;
  /// How long `start` and `restart` wait for the server.
  ClampedDuration start_timeout = std::chrono::seconds{60};
  /// How long `stop` waits before it kills the server. NoriKV 0.1.0 stops its shards one after the other, and may wait
  /// 10 s for each: raise this with more than 4 shards.
  ClampedDuration stop_timeout = std::chrono::seconds{60};
};

/// One node of the real NoriKV server for a test: a child process on free ports of 127.0.0.1, with its data in a new
/// folder under TMPDIR.
///
/// The server is killed and the folder removed when this object is destroyed, and also when this process dies. All
/// calls block. [one thread at a time]
class Server {
 public:
  /// Returns when the server accepts connections. Error: `invalid_argument` without a program that can be run, or
  /// without shards; `unavailable` if the server ends, or there is no port or folder for it; `deadline_exceeded` after
  /// `start_timeout`. The message contains the server's last line of output.
  [[nodiscard]] static NORIKV_EXPORT Result<Server> start(ServerConfig config = {});
  NORIKV_EXPORT Server(Server&&) noexcept;
  NORIKV_EXPORT Server& operator=(Server&&) noexcept;
  NORIKV_EXPORT ~Server();

  /// "127.0.0.1:port": what a client dials.
  [[nodiscard]] NORIKV_EXPORT std::string address() const;
  /// "127.0.0.1:port" of the server's /health and /metrics.
  [[nodiscard]] NORIKV_EXPORT std::string http_address() const;
  /// Default options with the server's address and number of shards.
  [[nodiscard]] NORIKV_EXPORT ClientOptions client_options() const;
  /// "norikv://127.0.0.1:port?shards=N", for `Client::from_url`. Append further parameters with "&".
  [[nodiscard]] NORIKV_EXPORT std::string url() const;
  /// "norikv://127.0.0.1:port", without parameters. A client made from it learns the number of shards from the server,
  /// as it does in production. Append the first parameter with "?".
  [[nodiscard]] NORIKV_EXPORT std::string plain_url() const;
  /// Contains `norikv.yaml`, `data/`, and `server.log` with the output since the last start.
  [[nodiscard]] NORIKV_EXPORT const std::string& folder() const noexcept;
  /// For signals of your own, such as SIGSTOP. Unset after `stop`, `kill` and a failed `restart`.
  [[nodiscard]] NORIKV_EXPORT std::optional<int> process_id() const noexcept;

  /// Shuts the server down with SIGINT, if it runs. Error: `deadline_exceeded` if it had to be killed after
  /// `stop_timeout`. NoriKV 0.1.0 waits for topology streams, so close its clients first.
  [[nodiscard]] NORIKV_EXPORT Result<void> stop();
  /// Ends the server with SIGKILL, if it runs.
  NORIKV_EXPORT void kill();
  /// Kills the server if it runs, and starts it with the same addresses and data. Errors as for `start`.
  [[nodiscard]] NORIKV_EXPORT Result<void> restart();

 private:
  struct Impl;
  explicit Server(std::unique_ptr<Impl> impl) noexcept;
  std::unique_ptr<Impl> impl_;
};

}  // namespace norikv::testing
