#pragma once

#include <algorithm>
#include <string>

#include <norikv/cluster.hpp>

#include "wire/wire.hpp"

namespace norikv::testing {

/// Makes the view report a member in this state, with the server's roles. A new member gets an address that can't be
/// dialled.
inline void report_member(wire::View& view, const std::string& id, MemberState state) {
  auto entry = std::ranges::find(view.nodes, id, &wire::Node::id);
  if (entry == view.nodes.end()) entry = view.nodes.insert(entry, {id, id + ".invalid:8447", {}});
  entry->role = state == MemberState::alive ? "follower" : state == MemberState::suspected ? "suspect" : "failed";
  if (state == MemberState::left) view.nodes.erase(entry);
}

}  // namespace norikv::testing
