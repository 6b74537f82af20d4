#pragma once

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <norikv/observer.hpp>

#include "support/catch.hpp"
#include "support/story.hpp"

namespace norikv::test {

using AnyObservation = std::variant<OperationStart, AttemptStart, AttemptEnd, RetryPlan, OperationEnd>;

/// An observation in a line: "get 1 starts", "get 1: attempt 1 (first) to a:7447", "get 1: attempt 1 ended not_leader",
/// "get 1: again, not_leader at a:7447", "get 1 ends ok". Ids of probes begin with 0 again.
class Told {
 public:
  [[nodiscard]] std::string operator()(const OperationStart& start) const { return name(start) + " starts"; }
  [[nodiscard]] std::string operator()(const AttemptStart& start) const {
    return name(start) + ": attempt " + std::to_string(start.number) + " (" + std::string{to_string(start.reason)} +
           ") to " + start.node;
  }
  [[nodiscard]] std::string operator()(const AttemptEnd& end) const {
    return name(end) + ": attempt " + std::to_string(end.number) + " ended " + outcome(end.error);
  }
  [[nodiscard]] std::string operator()(const RetryPlan& retry) const {
    return name(retry) + ": again, " + std::string{to_string(retry.cause)} + " at " + retry.node;
  }
  [[nodiscard]] std::string operator()(const OperationEnd& end) const {
    return name(end) + " ends " + outcome(end.error);
  }

 private:
  template <class Facts>
  static std::string name(const Facts& facts) {
    return std::string{to_string(facts.kind)} + " " + std::to_string(facts.operation & ~(std::uint64_t{1} << 63));
  }
  static std::string outcome(std::optional<ErrorCode> error) { return error ? std::string{to_string(*error)} : "ok"; }
};

using Lines = std::vector<std::string>;

inline Lines told(const std::vector<AnyObservation>& observations) {
  Lines lines;
  for (const AnyObservation& observation : observations) lines.push_back(std::visit(Told{}, observation));
  return lines;
}

}  // namespace norikv::test
