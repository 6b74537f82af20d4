// The recipe "Act once after a burst" of docs/events.md. alerts.cpp uses it.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include <norikv/cluster.hpp>
#include <norikv/observable.hpp>

using Members = std::map<std::string, norikv::MemberState>;  // by id

inline norikv::Observable<Members> settled_members(const norikv::Observable<norikv::MemberEvent>& events) {
  using namespace std::chrono_literals;
  auto collect = [members = Members{}](const norikv::MemberEvent& event) mutable {
    members[event.member.id] = event.member.state;
    if (event.change == norikv::MemberChange::left) members.erase(event.member.id);
    return members;
  };
  return events.map(collect).debounce(500ms, 5s);
}
