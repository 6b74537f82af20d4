#include "core/openings/lock_value.hpp"

#include <norikv/routing.hpp>

#include "core/shards/shard_search.hpp"
#include "support/catch.hpp"
#include "util/own_keys.hpp"

namespace norikv::core::lock_value_test {

using State = LockValue::State;

// Other releases read these values, so the texts must not change.
TEST_CASE("The lock's value has the documented format") {
  const auto [value, text] = GENERATE(table<LockValue, std::string>({
      {{State::claimed, "4f2a", 1}, "version=1;state=claimed;owner=4f2a;write=1;"},
      {{State::held, "4f2a", 2, 0}, "version=1;state=held;owner=4f2a;write=2;epoch=0;"},
      {{State::free, "4f2a", 3, 17, 4}, "version=1;state=free;owner=4f2a;write=3;epoch=17;shards=4;"},
  }));
  CHECK(encode(value) == text);
  CHECK(decode_lock_value(text) == value);
}

TEST_CASE("Of a later version's value, the fields that are known count") {
  const LockValue value = decode_lock_value("version=2;colour=red;state=free;shards=8;flag;");
  CHECK(value == LockValue{.state = State::free, .shards = 8});
}

TEST_CASE("The bounds that release 0.10.0 writes are not trusted, because they can be wrong") {
  const LockValue value = decode_lock_value("version=1;state=free;max_shards=1;likely_max_shards=1;likely_in=2;");
  CHECK(value == LockValue{.state = State::free});
}

TEST_CASE("The record of the releases 0.11.0 and 0.12.0 counts") {
  CHECK(decode_lock_value("version=1;state=free;shards=4;max_shards=4;") ==
        LockValue{.state = State::free, .shards = 4});
}

TEST_CASE("A value that is not understood means a held lock, and records no number") {
  const std::string text = GENERATE(as<std::string>{}, "", "free", "state=free", "state=open;", ";;=;", "shards=0;",
                                    "shards=-4;", "shards=4x;", "shards=1048577;", "shards=99999999999999999999;");
  CHECK(decode_lock_value(text) == LockValue{.state = State::held});
}

TEST_CASE("The lock's key has the reserved prefix, and is in shard 0 with any number of shards") {
  CHECK(util::lock_key.starts_with(util::own_key_prefix));
  CHECK(shard_of(util::lock_key, ShardSearch::max_shards) == 0);
}

TEST_CASE("The key of a shard is in that shard if it exists, and otherwise in shard 0") {
  for (std::uint32_t shard = 1; shard <= 32; ++shard) {
    const std::string key = util::key_of_shard(shard);
    CHECK(shard_of(key, shard) == 0);
    CHECK(shard_of(key, shard + 1) == shard);
    CHECK(shard_of(key, ShardSearch::max_shards) == shard);
  }
}

}  // namespace norikv::core::lock_value_test
