#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "testing/model/cluster_model.hpp"
#include "testing/model/refusal.hpp"
#include "testing/model/shard_store.hpp"

namespace norikv::testing {

/// The keys that clients write for themselves. They are kept apart from the shards, so that they change none of the
/// versions and counts that a test sees, and collide with none of its writes. Each write takes effect at once.
class OwnKeyStore {
 public:
  /// `offset`: the `ClusterModel::index_offset` of the key.
  [[nodiscard]] Answer<Version> write(const Write& write, std::int64_t offset) {
    const Entry* const present = store_.find(write.key, {});
    if (write.if_match) {
      if (auto checked = check_condition(*write.if_match, present); !checked)
        return tl::unexpected(std::move(checked.error()));
    }
    // Clients create the lock under an idempotency key that they share.
    if (!write.idempotency_key.empty() && present != nullptr) return present->version;
    const Version version{0, ++last_index_};
    store_.take(write.key);
    if (write.kind == WriteKind::put)
      store_.put(write.key, {{write.value, Version{0, version.index + static_cast<std::uint64_t>(offset)}}, {}});
    return version;
  }

  void seed(std::string_view key, std::string value) {
    store_.put(std::string{key}, {{std::move(value), Version{0, ++last_index_}}, {}});
  }

  [[nodiscard]] std::optional<Entry> read(std::string_view key) const {
    const Entry* const entry = store_.find(key, {});
    return entry == nullptr ? std::nullopt : std::optional{*entry};
  }

 private:
  ShardStore store_;
  std::uint64_t last_index_ = std::uint64_t{1} << 32U;  // so that a negative offset leaves a positive index
};

}  // namespace norikv::testing
