#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/norikv.hpp>
#include <norikv/routing.hpp>
#include <norikv/testing/cluster.hpp>

#include "client/guest.hpp"

// The fixture of all conformance cases: the server under test, unused keys, and skipping for missing features.
namespace norikv::test {

/// What a server may lack. A case that needs it is skipped there.
enum class Feature : std::uint8_t {
  several_nodes,            ///< More than one node, with leaders.
  several_shards,           ///< More than one shard.
  leader_hints,             ///< A node that refuses names the leader.
  atomic_conditions,        ///< Of two conditional writes at the same time one fails.
  common_versions,          ///< Put and get return the same version.
  common_idempotency_keys,  ///< Put and remove share their idempotency keys.
  vectors,                  ///< The Vector service, all of it.
};

/// The server under test: the external one in NORIKV_TEST_NODES, with NORIKV_TEST_SHARDS shards (default 1024, as on
/// the server). Otherwise an in-process cluster of 4 shards with the profile NORIKV_TEST_PROFILE ("restarted" is
/// profile norikv after a restart); its shards are cold when the first case begins. For an external server
/// NORIKV_TEST_PROFILE says which features it must have.
class Endpoint {
 public:
  [[nodiscard]] static Endpoint& instance();

  /// Client options with a generous timeout. `LimitOptions::entry_bytes` is raised only for a disposable server. With
  /// NORIKV_TEST_PLAIN_URL=1 the others are those of a URL without parameters, which lacks the number of shards.
  [[nodiscard]] ClientOptions options() const;
  [[nodiscard]] const std::vector<std::string>& nodes() const noexcept { return nodes_; }
  [[nodiscard]] std::uint32_t total_shards() const noexcept { return total_shards_; }
  /// Whether that number was configured, not assumed.
  [[nodiscard]] bool knows_shards() const noexcept { return knows_shards_; }
  /// The shards that `key` uses: the first four, because a server reserves 256 MiB for each shard that is touched.
  [[nodiscard]] std::vector<std::uint32_t> shards() const;
  /// The key's shard in the largest likely cluster. Jump hash moves keys only to new shards, so it is the same in every
  /// smaller cluster that has this shard, and a wrong number of shards touches no additional ones. A client from a
  /// plain URL gets any keys of a server with a known number, because it would never put these into a wrong shard.
  [[nodiscard]] std::uint32_t lasting_shard(std::string_view key) const {
    return shard_of(key, plain_url_ && knows_shards_ ? total_shards_ : std::max(total_shards_, 1024U));
  }

  /// A key that was never used before, in any of `shards()` or in the given shard.
  [[nodiscard]] std::string key(std::string_view prefix = "key");
  [[nodiscard]] std::string key(std::string_view prefix, std::uint32_t shard);
  /// A key for a value that NoriKV 0.1.0 cannot read after a restart. Avoids shard 0, which the server needs to start.
  [[nodiscard]] std::string key_of_large_value() { return key("large", shards().back()); }

  /// Whether the server may lack the feature. This follows from its profile and never from its answers, because a case
  /// that is skipped after a wrong answer can't fail.
  [[nodiscard]] bool may_lack(Feature feature) const;
  /// Whether the profile says that the server is NoriKV 0.1.0 or imitates it, so that its limits are known too.
  [[nodiscard]] bool is_norikv() const noexcept { return profile_ == Profile::norikv; }
  /// Whether the server is the in-process cluster.
  [[nodiscard]] bool in_process() const noexcept { return own_ != nullptr; }
  /// Whether cases may damage the server: true for an in-process cluster, or with NORIKV_TEST_DISPOSABLE=1.
  [[nodiscard]] bool disposable() const noexcept { return disposable_; }

 private:
  Endpoint();
  [[nodiscard]] std::string unique(std::string_view prefix);
  void find_out();
  void restart();

  std::shared_ptr<Cluster> own_;  // a unique_ptr would need norikv-testing for the destructor
  std::vector<std::string> nodes_;
  std::uint32_t total_shards_ = 4;
  bool knows_shards_ = true;
  std::optional<Profile> profile_;  // unset for an external server of unknown kind
  bool restarted_ = false;
  bool plain_url_ = false;
  bool disposable_ = true;
  std::string run_;
  std::string failure_;  // why the server is unusable; every case fails with it at once
  std::uint64_t keys_ = 0;
};

[[nodiscard]] inline Endpoint& endpoint() { return Endpoint::instance(); }
[[nodiscard]] inline std::string fresh_key(std::string_view prefix = "key") { return endpoint().key(prefix); }

/// A text that no run before used: an idempotency key, say.
[[nodiscard]] std::string unique_text();

/// A local port without a server. It either refuses connections, or accepts them and never answers.
class DeadPeer {
 public:
  enum class Kind : std::uint8_t { refusing, silent };
  explicit DeadPeer(Kind kind);
  DeadPeer(const DeadPeer&) = delete;
  DeadPeer& operator=(const DeadPeer&) = delete;
  ~DeadPeer();
  [[nodiscard]] const std::string& address() const noexcept { return address_; }

 private:
  int fd_ = -1;
  std::string address_;
};

/// Skips a case because the server lacks a feature, or fails it if the server must have that feature.
void skip_without(Feature feature, const std::string& reason);

/// The skip reason of cases that store a value which NoriKV 0.1.0 cannot read after a restart.
constexpr auto not_disposable = "the server might not start again; NORIKV_TEST_DISPOSABLE=1 allows that";

}  // namespace norikv::test
