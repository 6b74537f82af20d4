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
  /// The last write of another client that became visible in the key within (after, before); null if there is none.
  [[nodiscard]] const ObservedRequest* last_of_rivals(const ObservedOperation& operation, TimePoint after,
                                                      TimePoint before) const;
  /// Whether a write of this value was applied to the operation's key before that time.
  [[nodiscard]] bool had_value(const ObservedOperation& operation, Value value, TimePoint before) const;
  /// Whether a write of another client was applied to the key before the operation ended.
  [[nodiscard]] bool has_rival(const ObservedOperation& operation) const;

 private:
  struct Effect {
    const ObservedOperation* operation = nullptr;
    const ObservedRequest* write = nullptr;
  };
  std::map<std::string, std::vector<Effect>> keys_;
};

}  // namespace norikv::simulation
