#include "simulation/guarantees/effects.hpp"

#include <algorithm>

namespace norikv::simulation {

Effects::Effects(const std::vector<const std::deque<OperationRecord>*>& clients) {
  for (const std::deque<OperationRecord>* operations : clients) {
    for (const OperationRecord& operation : *operations) {
      Key& key = keys_[operation.register_name()];
      for (const AttemptRecord& attempt : operation.attempts) {
        if (attempt.server->applied > 0) key.effects.push_back({&operation, &attempt});
      }
      if (operation.wrote() && operation.applied() == 0) key.lost.push_back(&operation);
    }
  }
  for (auto& [name, key] : keys_) {
    std::ranges::sort(key.effects, {}, [](const Effect& effect) { return effect.write->server->place; });
    for (std::size_t i = 0; i + 1 < key.effects.size(); ++i) {
      ServerRecord& write = *key.effects[i].write->server;
      write.unseen = write.at == key.effects[i + 1].write->server->at;
    }
  }
}

bool Effects::between(const OperationRecord& operation, TimePoint after, TimePoint before) const {
  return std::ranges::any_of(keys_.at(operation.register_name()).effects, [&](const Effect& effect) {
    const std::optional<Error>& error = effect.operation->error;
    const bool denied = effect.write->refuted() || (error && !error->maybe_applied);
    const TimePoint at = effect.write->server->at;
    return effect.operation != &operation && !denied && at >= after && at <= before;
  });
}

bool Effects::lost_between(const OperationRecord& operation, TimePoint after, TimePoint before) const {
  return std::ranges::any_of(keys_.at(operation.register_name()).lost, [&](const OperationRecord* lost) {
    return lost != &operation && lost->attempts.front().started <= before && lost->told_at >= after;
  });
}

bool Effects::may_come_back(const OperationRecord& operation, Value value) const {
  return std::ranges::any_of(keys_.at(operation.register_name()).effects, [&](const Effect& effect) {
    return effect.write->value == value && effect.operation->ttl;
  });
}

}  // namespace norikv::simulation
