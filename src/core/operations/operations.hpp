#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory_resource>
#include <unordered_map>
#include <vector>

#include "core/operations/operation.hpp"
#include "core/output.hpp"

namespace norikv::core {

/// The operations that have not ended, which of them can go on, and who waits for all of them to end.
class Operations {
 public:
  Operations(std::uint32_t shards, Output& out, std::pmr::memory_resource* memory);

  Operation& add(Request&& request, Callback&& callback);
  [[nodiscard]] Operation* find(OpId id);
  /// Takes it out; empty if it has ended.
  using Taken = std::pmr::unordered_map<OpId, Operation>::node_type;
  [[nodiscard]] Taken take(OpId id);
  /// All of them, in the order of submission.
  [[nodiscard]] std::vector<OpId> ids() const;
  [[nodiscard]] std::size_t size() const { return operations_.size(); }

  /// It waits for nothing any more; `next` gives it back. Nobody goes on inside of what has made that possible.
  void resume(Operation& operation);
  [[nodiscard]] Operation* next();

  /// `callback` is delivered when all users' operations so far have ended.
  void drain(Task callback);
  /// A user's operation was told how it ended.
  void leave_generation(const Operation& operation);
  [[nodiscard]] bool draining() const { return generations_.size() > 1; }

  template <class Visit>
  void for_each(Visit visit) {
    for (auto& [id, operation] : operations_) visit(operation);
  }
  template <class Visit>
  void for_each_of_shard(std::uint32_t shard, Visit visit) {
    for (Operation* op = by_shard_[shard]; op != nullptr; op = op->links_.older) visit(*op);
  }

 private:
  // Operations since one barrier, and the barrier's callbacks.
  struct Generation {
    std::uint64_t live = 0;
    std::vector<Task> barriers;
  };

  Output& out_;
  std::pmr::unordered_map<OpId, Operation> operations_;
  std::vector<Operation*> by_shard_;
  std::pmr::deque<OpId> runnable_;
  std::deque<Generation> generations_{1};
  std::uint64_t first_generation_ = 0;
};

}  // namespace norikv::core
