#pragma once

#include <map>
#include <string>
#include <vector>

#include "simulation/guarantees/observed.hpp"

namespace norikv::simulation {

/// The writes of all clients that the servers applied to each key, in order. The results that users received are
/// checked against it.
class Effects {
 public:
  /// Sets `ServerRecord::unseen` for each applied write: if a server commits several writes of one key at the same
  /// time, only the last one becomes visible.
  explicit Effects(const std::vector<const ObservedOperation*>& operations);

  /// Whether another operation's write was applied to the same key within [after, before]. Writes that were reported as
  /// not applied are ignored: they were never visible.
  [[nodiscard]] bool between(const ObservedOperation& operation, TimePoint after, TimePoint before) const;
  /// Whether `value` was written to the operation's key since its first request.
  [[nodiscard]] bool written_during(const ObservedOperation& operation, Value value) const;
  /// Whether another operation on the key succeeded in that interval although its write was lost, because the client
  /// considered it overwritten.
  [[nodiscard]] bool lost_between(const ObservedOperation& operation, TimePoint after, TimePoint before) const;
  /// Whether `value` was written to the key with a time to live, so that a server restart may have restored it.
  [[nodiscard]] bool may_come_back(const ObservedOperation& operation, Value value) const;

 private:
  struct Effect {
    const ObservedOperation* operation = nullptr;
    const ObservedRequest* write = nullptr;
  };
  struct Key {
    std::vector<Effect> effects;
    std::vector<const ObservedOperation*> lost;
  };
  std::map<std::string, Key> keys_;
};

}  // namespace norikv::simulation
