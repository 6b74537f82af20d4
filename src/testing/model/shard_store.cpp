#include "testing/model/shard_store.hpp"

#include <utility>

namespace norikv::testing {

const Entry* ShardStore::find(std::string_view key, TimePoint now) const {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return nullptr;
  if (found->second.expires && *found->second.expires <= now) return nullptr;
  return &found->second.entry;
}

void ShardStore::put(std::string key, Stored stored) { entries_.insert_or_assign(std::move(key), std::move(stored)); }

std::optional<ShardStore::Stored> ShardStore::take(std::string_view key) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return std::nullopt;
  std::optional<Stored> taken(std::move(found->second));
  entries_.erase(found);
  return taken;
}

void ShardStore::forget_expiries() {
  for (auto& [key, stored] : entries_) stored.expires.reset();
}

}  // namespace norikv::testing
