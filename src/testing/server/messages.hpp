#pragma once

#include <norikv.pb.h>

#include "wire/wire.hpp"

// Server-side conversions of generated protobuf messages. The client has its own codec (src/wire).
namespace norikv::testing {

inline Version from_proto(const v1::Version& version) { return {version.term(), version.index()}; }

inline void to_proto(Version version, v1::Version& out) {
  out.set_term(version.term);
  out.set_index(version.index);
}

inline void to_proto(const wire::Shard& shard, v1::ShardInfo& out) {
  out.set_id(shard.id);
  for (const wire::Replica& replica : shard.replicas) {
    v1::ShardReplica& added = *out.add_replicas();
    added.set_node_id(replica.node_id);
    added.set_leader(replica.leader);
  }
}

inline v1::ClusterView to_proto(const wire::View& view) {
  v1::ClusterView out;
  out.set_epoch(view.epoch);
  for (const wire::Node& node : view.nodes) {
    v1::ClusterNode& added = *out.add_nodes();
    added.set_id(node.id);
    added.set_addr(node.address);
    added.set_role(node.role);
  }
  for (const wire::Shard& shard : view.shards) to_proto(shard, *out.add_shards());
  return out;
}

}  // namespace norikv::testing
