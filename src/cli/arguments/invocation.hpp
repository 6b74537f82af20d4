#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <norikv/options.hpp>
#include <norikv/security.hpp>
#include <norikv/testing/cluster.hpp>
#include <norikv/types.hpp>

#include "cli/input/input_options.hpp"

// The parsed and validated command line, with defaults filled in. Plain values.
namespace norikv::cli {

/// `Target::nodes_source` if the user has named no node.
inline constexpr const char* default_nodes_source = "the default";

/// The cluster to talk to.
struct Target {
  std::vector<std::string> nodes;
  std::string nodes_source;               ///< For error messages: an option, a variable or "the default".
  std::optional<std::uint32_t> shards{};  ///< A hint, unless `base` pins it.
  Duration timeout = std::chrono::seconds{5};
  std::optional<TlsOptions> tls{};  ///< Certificates and keys are given as file paths.
  /// Where the token is from, for error messages: "--token-file", "--token" or "NORIKV_TOKEN". Empty = there is none.
  std::string token_source{};
  /// A token, or the file that holds one, which is read whenever a token is needed.
  std::string token{};
  std::string token_file{};
  TokenSource tokens_of_file{};  ///< Set by `with_reusable_token`.
  bool token_in_plaintext = false;
  /// The options of the URL, or the library's defaults. The fields above override theirs.
  ClientOptions base{};
  /// Where `shards` is from, for error messages: "--shards", "NORIKV_SHARDS" or "the URL parameter shards". Empty = the
  /// user has not given it.
  std::string shards_source{};
};

struct Put {
  Target target;
  std::string key;
  std::optional<std::string> value;  ///< nullopt = read it from stdin.
  std::optional<Duration> ttl;       ///< Set only if --unenforced was given too.
  std::optional<Version> if_version;
  std::optional<std::string> idempotency_key;
  bool allow_large = false;  ///< Permits entries above the default of LimitOptions::entry_bytes.
  bool repeatable = false;
  bool if_absent = false;
};

struct Get {
  Target target;
  std::string key;
  Consistency consistency = Consistency::lease;
};

struct Del {
  Target target;
  std::string key;
  bool repeatable = false;
};

/// Either keys of the command line, or the file of --keys.
struct KeyList {
  std::vector<std::string> given;
  std::optional<InputOptions> file{};
};

struct GetMany {
  Target target;
  KeyList keys;
  Consistency consistency = Consistency::lease;
};

struct DelMany {
  Target target;
  KeyList keys;
  bool repeatable = false;
};

/// `get --watch`.
struct WatchKey {
  Target target;
  std::string key;
  Duration interval = std::chrono::seconds{1};
};

struct Import {
  Target target;
  InputOptions input;
  bool dry_run = false;
  std::optional<std::string> failed;
  std::optional<Duration> ttl;  ///< Set only if --unenforced was given too.
  bool allow_large = false;     ///< As in `Put`.
};

struct Verify {
  Target target;
  InputOptions input;
};

/// How many shards `warm` and `bench` open without --allow-many. They reserve 16 GiB of disk.
inline constexpr std::uint32_t max_shards_unasked = 64;

struct Warm {
  Target target;
  bool allow_many = false;
};

struct CountShards {
  Target target;
};

struct Watch {
  Target target;
};

struct Status {
  Target target;
  bool watch = false;
};

struct Serve {
  testing::ClusterConfig config;
  // Files; empty = none.
  std::string tls_cert{};
  std::string tls_key{};
  std::string tls_client_ca{};
  bool until_stdin_closes = false;
};

/// The operation that `bench` measures.
enum class Verb : std::uint8_t { get, put };

[[nodiscard]] constexpr std::string_view to_string(Verb verb) noexcept { return verb == Verb::get ? "get" : "put"; }

struct Bench {
  Target target;
  Verb verb = Verb::get;
  std::uint32_t in_flight = 64;
  std::uint32_t value_bytes = 100;
  std::uint32_t keys = 1000;
  Duration time = std::chrono::seconds{10};
  std::optional<std::uint32_t> rate{};  ///< Operations per second; nullopt = closed loop.
  TransportKind transport = default_transport();
  std::optional<std::uint32_t> writes_per_shard{};  ///< nullopt = that of `Target::base`.
  std::string prefix = "norikv-bench/";
  bool allow_large = false;  ///< As in `Put`.
  bool repeatable = false;
  bool allow_many = false;
};

struct Shard {
  struct Key {
    std::string given;  ///< As typed on the command line.
    std::string bytes;
  };
  std::vector<Key> keys;
  bool hex = false;
  std::uint32_t shards = 0;
  std::string key_prefix{};
};

/// --help, --version, `completion` and `man`.
struct Show {
  std::string text;
};

struct Invocation {
  bool json = false;
  std::variant<Put, Get, Del, Watch, Status, Serve, Shard, Bench, Show, CountShards, GetMany, DelMany, WatchKey, Import,
               Verify, Warm>
      command;
  bool shows_progress = true;
};

}  // namespace norikv::cli
