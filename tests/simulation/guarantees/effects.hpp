#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "simulation/policy/record.hpp"

namespace norikv::simulation {

/// The writes of all clients that the servers applied to each key, in order. The results that users received are
/// checked against it.
class Effects {
 public:
  /// Sets `ServerRecord::unseen` for each applied write: if a server commits several writes of one key at the same
  /// time, only the last one becomes visible.
  explicit Effects(const std::vector<const std::deque<OperationRecord>*>& clients);

  /// Whether another operation's write was applied to the same key within [after, before]. Writes that were reported as
  /// not applied are ignored: they were never visible.
  [[nodiscard]] bool between(const OperationRecord& operation, TimePoint after, TimePoint before) const;
  /// Whether another operation on the key succeeded in that interval although its write was lost, because the client
  /// considered it overwritten.
  [[nodiscard]] bool lost_between(const OperationRecord& operation, TimePoint after, TimePoint before) const;
  /// Whether `value` was written to the key with a time to live, so that a server restart may have restored it.
  [[nodiscard]] bool may_come_back(const OperationRecord& operation, Value value) const;

 private:
  struct Effect {
    const OperationRecord* operation = nullptr;
    const AttemptRecord* write = nullptr;
  };
  struct Key {
    std::vector<Effect> effects;
    std::vector<const OperationRecord*> lost;
  };
  std::map<std::string, Key> keys_;
};

}  // namespace norikv::simulation
