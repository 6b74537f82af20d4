#pragma once

#include <string>
#include <string_view>

#include "norikv.pb.h"
#include "wire/wire.hpp"

namespace norikv::test {

/// Decodes a whole view with protobuf's own parser. The client's `wire::ViewDecoder` is compared with it.
[[nodiscard]] inline wire::Decoded<wire::View> decode_view(std::string_view message) {
  v1::ClusterView parsed;
  if (!parsed.ParseFromString(std::string{message})) return tl::make_unexpected("ClusterView does not parse");
  wire::View view;
  view.epoch = parsed.epoch();
  for (const v1::ClusterNode& node : parsed.nodes()) view.nodes.push_back({node.id(), node.addr(), node.role()});
  for (const v1::ShardInfo& info : parsed.shards()) {
    wire::Shard& shard = view.shards.emplace_back();
    shard.id = info.id();
    for (const v1::ShardReplica& replica : info.replicas())
      shard.replicas.push_back({replica.node_id(), replica.leader()});
  }
  return view;
}

}  // namespace norikv::test
