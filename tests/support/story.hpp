#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <stdexcept>
#include <string>

#include <norikv/observer.hpp>

namespace norikv::test {

/// Checks the order of observer calls: each operation has one start and one end, with its attempts between them; each
/// attempt has one start and one end, and they are numbered from 1. It throws `std::logic_error` instead of using
/// Catch2, which the simulation does not link.
class Story {
 public:
  void operator()(const OperationStart& start) {
    require(start.queued >= Duration{0}, start.operation, "it has waited for a negative time");
    require(open_.emplace(start.operation, Open{}).second && !ended_.contains(start.operation), start.operation,
            "it starts twice");
  }
  void operator()(const AttemptStart& start) {
    Open& operation = of(start.operation);
    require(start.number == ++operation.attempts, start.operation, "an attempt has the wrong number");
    require(!start.node.empty(), start.operation, "an attempt has no node");
    operation.on_wire.insert(start.number);
    require(operation.on_wire.size() <= 2, start.operation, "more than two attempts are in flight");
  }
  void operator()(const AttemptEnd& end) {
    require(of(end.operation).on_wire.erase(end.number) == 1, end.operation, "an attempt ends that is not in flight");
  }
  void operator()(const RetryPlan& retry) {
    require(!of(retry.operation).on_wire.contains(retry.after), retry.operation, "a retry follows an open attempt");
    require(retry.pause >= Duration{0}, retry.operation, "a retry has a negative pause");
  }
  void operator()(const OperationEnd& end) {
    if (end.operation == 0) return;  // refused
    const Open& operation = of(end.operation);
    require(operation.on_wire.empty(), end.operation, "it ends before its attempts");
    require(end.attempts == operation.attempts, end.operation, "its end has the wrong number of attempts");
    open_.erase(end.operation);
    ended_.insert(end.operation);
  }

  [[nodiscard]] std::size_t open() const { return open_.size(); }
  [[nodiscard]] std::size_t ended() const { return ended_.size(); }

 private:
  struct Open {
    std::uint32_t attempts = 0;
    std::set<std::uint32_t> on_wire;
  };
  static void require(bool holds, std::uint64_t operation, const char* otherwise) {
    if (!holds) throw std::logic_error("observed operation " + std::to_string(operation) + ": " + otherwise);
  }
  Open& of(std::uint64_t operation) {
    require(open_.contains(operation), operation, "it has not started, or has ended");
    return open_[operation];
  }

  std::map<std::uint64_t, Open> open_;
  std::set<std::uint64_t> ended_;
};

}  // namespace norikv::test
