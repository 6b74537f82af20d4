#include "core/operations/request.hpp"

#include <type_traits>
#include <utility>

#include "wire/vectors.hpp"

namespace norikv::core {

OperationKind kind_of(wire::Method method) {
  switch (method) {
    case wire::Method::put:
      return OperationKind::put;
    case wire::Method::remove:
      return OperationKind::remove;
    case wire::Method::vector_create_index:
      return OperationKind::vector_create_index;
    case wire::Method::vector_drop_index:
      return OperationKind::vector_drop_index;
    case wire::Method::vector_insert:
      return OperationKind::vector_insert;
    case wire::Method::vector_remove:
      return OperationKind::vector_remove;
    case wire::Method::vector_search:
      return OperationKind::vector_search;
    case wire::Method::vector_get:
      return OperationKind::vector_get;
    case wire::Method::snapshot_shard:
      return OperationKind::snapshot_shard;
    case wire::Method::transfer_shard:
      return OperationKind::transfer_shard;
    case wire::Method::get:
    case wire::Method::watch_cluster:
      break;
  }
  return OperationKind::get;
}

namespace {

template <class T>
wire::Decoded<Success> as_success(wire::Decoded<T>&& decoded) {
  if (!decoded) return tl::make_unexpected(std::move(decoded.error()));
  return wire::Decoded<Success>{tl::in_place, std::in_place_type<T>, std::move(*decoded)};
}

/// Extracts the value for a callback that expects `T`.
template <class T>
decltype(auto) take(Success&& success) {
  if constexpr (std::is_same_v<T, Written> || std::is_same_v<T, Removed>) {
    return T{std::get<Version>(success)};
  } else {
    return std::get<T>(std::move(success));
  }
}

template <class T>
void invoke_typed(UniqueFunction<void(Result<T>)>& callback, Outcome&& outcome) {
  if (!callback) return;
  if (!outcome) return callback(tl::make_unexpected(std::move(outcome.error())));
  callback(take<T>(std::move(*outcome)));
}
void invoke_typed(std::monostate, Outcome&&) {}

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

void invoke_callback(Callback& callback, Outcome&& outcome) {
  std::visit([&](auto& typed) { invoke_typed(typed, std::move(outcome)); }, callback);
}

}  // namespace norikv::core
