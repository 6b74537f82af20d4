#pragma once

#include <norikv/cluster.hpp>

namespace norikv::util {

/// The name of a change between two states. A member that was not known comes from `left`.
[[nodiscard]] constexpr MemberChange change_between(MemberState from, MemberState to) {
  if (to == MemberState::alive) return from == MemberState::left ? MemberChange::joined : MemberChange::recovered;
  if (to == MemberState::suspected) return MemberChange::suspected;
  return to == MemberState::failed ? MemberChange::failed : MemberChange::left;
}

}  // namespace norikv::util
