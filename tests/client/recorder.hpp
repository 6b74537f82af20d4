#pragma once

#include <vector>

#include <norikv/observable.hpp>

namespace norikv::test {

/// A subscription that keeps its events, and counts its ends.
template <class Event>
struct Recorder {
  explicit Recorder(const Observable<Event>& source)
      : subscription(source.subscribe([this](const Event& event) { events.push_back(event); }, [this] { ++ends; })) {}
  Recorder(const Recorder&) = delete;
  Recorder& operator=(const Recorder&) = delete;

  std::vector<Event> events;
  int ends = 0;
  Subscription subscription;
};

}  // namespace norikv::test
