#include "simulation/guarantees/effects.hpp"

#include <algorithm>

namespace norikv::simulation {

Effects::Effects(const std::vector<const ObservedOperation*>& operations) {
  for (const ObservedOperation* operation : operations) {
    Key& key = keys_[operation->register_name()];
    for (const ObservedRequest& request : operation->requests) {
      if (request.server->applied > 0) key.effects.push_back({operation, &request});
    }
  }
  for (auto& [name, key] : keys_) {
    std::ranges::sort(key.effects, {}, [](const Effect& effect) { return effect.write->server->place; });
    for (std::size_t i = 0; i + 1 < key.effects.size(); ++i) {
      ServerRecord& write = *key.effects[i].write->server;
      write.unseen = write.at == key.effects[i + 1].write->server->at;
    }
  }
  for (const ObservedOperation* operation : operations) {
    if (operation->wrote() && operation->applied() == 0) keys_[operation->register_name()].lost.push_back(operation);
  }
}

bool Effects::between(const ObservedOperation& operation, TimePoint after, TimePoint before) const {
  return std::ranges::any_of(keys_.at(operation.register_name()).effects, [&](const Effect& effect) {
    const std::optional<Error>& error = effect.operation->error;
    const bool denied = effect.operation->discarded(*effect.write) || (error && !error->maybe_applied);
    const TimePoint at = effect.write->server->at;
    return effect.operation != &operation && !denied && at >= after && at <= before;
  });
}

bool Effects::written_during(const ObservedOperation& operation, Value value) const {
  return std::ranges::any_of(keys_.at(operation.register_name()).effects, [&](const Effect& effect) {
    return effect.write->value == value && effect.write->server->at >= operation.requests.front().started;
  });
}

bool Effects::lost_between(const ObservedOperation& operation, TimePoint after, TimePoint before) const {
  return std::ranges::any_of(keys_.at(operation.register_name()).lost, [&](const ObservedOperation* lost) {
    return lost != &operation && lost->requests.front().started <= before && lost->told_at >= after;
  });
}

bool Effects::may_come_back(const ObservedOperation& operation, Value value) const {
  return std::ranges::any_of(keys_.at(operation.register_name()).effects, [&](const Effect& effect) {
    return effect.write->value == value && effect.operation->ttl;
  });
}

}  // namespace norikv::simulation
