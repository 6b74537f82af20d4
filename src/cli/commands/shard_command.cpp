#include <string>

#include <fmt/format.h>

#include <norikv/routing.hpp>

#include "cli/arguments/parse.hpp"
#include "cli/commands/closing.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/output/json.hpp"
#include "cli/output/output.hpp"

namespace norikv::cli {

Outcome<void> run(const Shard& shard, Format format) {
  std::string lines;
  for (const Shard::Key& key : shard.keys) {
    const std::uint64_t hash = key_hash(shard.key_prefix + key.bytes);
    const std::uint32_t number = shard_of(shard.key_prefix + key.bytes, shard.shards);
    if (format == Format::json) {
      JsonObject json;
      if (shard.hex)
        json.text("key_hex", key.given);
      else
        json.bytes("key", key.given);
      json.text("hash", fmt::to_string(hash)).number("shard", number);
      lines += json.str() + '\n';
    } else {
      lines += fmt::format("{} {} {}\n", printable(key.given), hash, number);
    }
  }
  return write_stdout(lines);
}

Outcome<void> run(const CountShards& count, Format format) {
  const Target counter = for_counting(count.target);
  return with_client(counter, counter.base, format, [&](Client& client, const Stop& stop) -> Outcome<void> {
    if (Outcome<void> ready = await_server(client, count.target, stop); !ready) return ready;
    const Outcome<std::uint32_t> shards = count_shards(client, count.target, count.target.timeout, stop);
    if (!shards) return tl::unexpected(shards.error());
    return write_stdout(
        (format == Format::json ? JsonObject{}.number("shards", *shards).str() : fmt::to_string(*shards)) + '\n');
  });
}

Outcome<void> run(const Show& show, Format /*format*/) { return write_stdout(show.text); }

}  // namespace norikv::cli
