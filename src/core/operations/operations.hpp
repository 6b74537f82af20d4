#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory_resource>
#include <unordered_map>
#include <vector>

#include "core/operations/operation.hpp"
#include "core/output.hpp"

namespace norikv::core {

/// Owns the pending operations, the queue of runnable ones, and the drain barriers.
class Operations {
 public:
  Operations(std::uint32_t shards, Output& out, std::pmr::memory_resource* memory);

  Operation& add(Request&& request, Callback&& callback);
  [[nodiscard]] Operation* find(OpId id);
  [[nodiscard]] const Operation* find(OpId id) const;
  /// Requires that the operation has not ended.
  [[nodiscard]] Operation& at(OpId id);
  using Taken = std::pmr::unordered_map<OpId, Operation>::node_type;
  /// Removes and returns the operation; empty if it has already ended.
  [[nodiscard]] Taken take(OpId id);
  /// All of them, in the order of submission.
  [[nodiscard]] std::vector<OpId> ids() const;
  [[nodiscard]] std::size_t size() const { return operations_.size(); }

  void add_shards(std::uint32_t total) { by_shard_.resize(std::max<std::size_t>(by_shard_.size(), total)); }
  /// `change` gives the operation another shard.
  template <class Change>
  void change_shard(Operation& operation, Change change) {
    unlink(operation);
    change();
    link(operation);
  }

  /// Queues the operation as runnable, for `next` to return. Queueing instead of running it avoids recursion.
  void resume(Operation& operation);
  [[nodiscard]] Operation* next();

  /// Delivers `callback` when all operations submitted so far have ended. Probes and polls do not count.
  void drain(Task callback);
  /// Called after an operation's result was queued. Delivers the drain callbacks that waited only for it.
  void leave_generation(const Operation& operation) { leave(operation.links_.generation); }
  /// Stands for work that waits outside the session.
  enum class Hold : std::uint64_t {};
  [[nodiscard]] Hold hold() {
    ++holds_;
    return Hold{join()};
  }
  void release(Hold hold) {
    --holds_;
    leave(static_cast<std::uint64_t>(hold));
  }
  /// The operations and holds that `drain` would wait for.
  [[nodiscard]] std::size_t of_user() const { return of_user_; }
  [[nodiscard]] bool idle() const { return operations_.empty() && holds_ == 0; }
  [[nodiscard]] bool has_only_background_reads() const {
    return operations_.size() == background_reads_ && holds_ == 0;
  }

  template <class Visit>
  void for_each(Visit visit) {
    for (auto& [id, operation] : operations_) visit(operation);
  }
  template <class Visit>
  void for_each_of_shard(std::uint32_t shard, Visit visit) {
    for (Operation* op = by_shard_[shard]; op != nullptr; op = op->links_.older) visit(*op);
  }

 private:
  // The operations submitted between two `drain` calls, and the callbacks that wait for them.
  struct Generation {
    std::uint64_t live = 0;
    std::vector<Task> barriers;
  };

  void link(Operation& operation);
  void unlink(const Operation& operation);
  [[nodiscard]] std::uint64_t join();
  void leave(std::uint64_t generation);

  Output& out_;
  std::pmr::unordered_map<OpId, Operation> operations_;
  std::vector<Operation*> by_shard_;
  std::pmr::deque<OpId> runnable_;
  std::deque<Generation> generations_{1};
  std::uint64_t first_generation_ = 0;
  std::size_t holds_ = 0;
  std::size_t of_user_ = 0;
  std::size_t background_reads_ = 0;
};

}  // namespace norikv::core
