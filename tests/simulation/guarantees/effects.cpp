#include "simulation/guarantees/effects.hpp"

#include <algorithm>

namespace norikv::simulation {

Effects::Effects(const std::vector<const ObservedOperation*>& operations) {
  for (const ObservedOperation* operation : operations) {
    std::vector<Effect>& effects = keys_[operation->register_name()];
    for (const ObservedRequest& request : operation->requests) {
      if (request.server->applied > 0) effects.push_back({operation, &request});
    }
  }
  for (auto& [name, effects] : keys_) {
    std::ranges::sort(effects, {}, [](const Effect& effect) { return effect.write->server->place; });
    for (std::size_t i = 0; i + 1 < effects.size(); ++i) {
      ServerRecord& write = *effects[i].write->server;
      write.unseen = write.at == effects[i + 1].write->server->at;
    }
  }
}

bool Effects::between(const ObservedOperation& operation, TimePoint after, TimePoint before) const {
  return std::ranges::any_of(keys_.at(operation.register_name()), [&](const Effect& effect) {
    const std::optional<Error>& error = effect.operation->error;
    const bool denied = effect.operation->discarded(*effect.write) || (error && !error->maybe_applied);
    const TimePoint at = effect.write->server->at;
    return effect.operation != &operation && !denied && at >= after && at <= before;
  });
}

const ObservedRequest* Effects::last_of_rivals(const ObservedOperation& operation, TimePoint after,
                                               TimePoint before) const {
  const ObservedRequest* last = nullptr;
  for (const Effect& effect : keys_.at(operation.register_name())) {
    const ServerRecord& write = *effect.write->server;
    if (effect.operation->client != operation.client && write.took_effect() && write.at > after && write.at < before)
      last = effect.write;
  }
  return last;
}

bool Effects::had_value(const ObservedOperation& operation, Value value, TimePoint before) const {
  return std::ranges::any_of(keys_.at(operation.register_name()), [&](const Effect& effect) {
    return effect.write->value == value && effect.write->server->at < before;
  });
}

bool Effects::has_rival(const ObservedOperation& operation) const {
  return std::ranges::any_of(keys_.at(operation.register_name()), [&](const Effect& effect) {
    return effect.operation->client != operation.client && effect.write->server->at <= operation.told_at;
  });
}

}  // namespace norikv::simulation
