#include "core/operations/success.hpp"

#include <utility>

#include "wire/vectors.hpp"

namespace norikv::core {
namespace {

template <class T>
wire::Decoded<Success> as_success(wire::Decoded<T>&& decoded) {
  if (!decoded) return tl::make_unexpected(std::move(decoded.error()));
  return wire::Decoded<Success>{tl::in_place, std::in_place_type<T>, std::move(*decoded)};
}

}  // namespace

wire::Decoded<Success> decode_success(wire::Method method, std::uint32_t shard, std::string&& body) {
  switch (method) {
    case wire::Method::put:
      return as_success(wire::decode_put(body));
    case wire::Method::get:
      return as_success(wire::decode_get(std::move(body)));
    case wire::Method::remove:
      return as_success(wire::decode_remove(body));
    case wire::Method::vector_create_index:
      return as_success(wire::decode_index_created(body));
    case wire::Method::vector_drop_index:
      return as_success(wire::decode_index_dropped(body));
    case wire::Method::vector_insert:
      return as_success(wire::decode_inserted(body));
    case wire::Method::vector_remove:
      return as_success(wire::decode_vector_removed(body));
    case wire::Method::vector_search:
      return as_success(wire::decode_matches(body));
    case wire::Method::vector_get:
      return as_success(wire::decode_vector(body));
    case wire::Method::snapshot_shard:
    case wire::Method::transfer_shard: {
      auto info = wire::decode_shard(body);
      if (info && info->id != shard) return tl::unexpected<std::string>("ShardInfo is about another shard");
      return as_success(std::move(info));
    }
    case wire::Method::watch_cluster:
      break;
  }
  return tl::unexpected<std::string>("there is no such call");
}

}  // namespace norikv::core
