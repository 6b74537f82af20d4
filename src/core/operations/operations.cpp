#include "core/operations/operations.hpp"

#include <utility>

#include "util/assert.hpp"
#include "util/sorted_keys.hpp"

namespace norikv::core {

Operations::Operations(std::uint32_t shards, Output& out, std::pmr::memory_resource* memory)
    : out_(out), operations_(memory), by_shard_(shards), runnable_(memory) {}

Operation& Operations::add(Request&& request, Callback&& callback) {
  const OpId id = request.id;
  NORIKV_ASSERT(!operations_.contains(id));
  Operation& op = operations_.try_emplace(id, std::move(request), std::move(callback)).first->second;
  link(op);
  if (op.request().is_background()) ++background_reads_;
  if (op.is_probe() || op.request().is_background()) return op;
  op.links_.generation = join();
  return op;
}

Operation* Operations::find(OpId id) {
  const auto found = operations_.find(id);
  return found == operations_.end() ? nullptr : &found->second;
}

const Operation* Operations::find(OpId id) const {
  const auto found = operations_.find(id);
  return found == operations_.end() ? nullptr : &found->second;
}

Operation& Operations::at(OpId id) {
  const auto found = operations_.find(id);
  NORIKV_ASSERT(found != operations_.end());
  return found->second;
}

Operations::Taken Operations::take(OpId id) {
  const auto found = operations_.find(id);
  if (found == operations_.end()) return {};
  unlink(found->second);
  if (found->second.request().is_background()) --background_reads_;
  return operations_.extract(found);
}

void Operations::link(Operation& op) {
  op.links_.newer = nullptr;
  op.links_.older = std::exchange(by_shard_[op.shard()], &op);
  if (op.links_.older != nullptr) op.links_.older->links_.newer = &op;
}

void Operations::unlink(const Operation& op) {
  if (op.links_.newer != nullptr)
    op.links_.newer->links_.older = op.links_.older;
  else
    by_shard_[op.shard()] = op.links_.older;
  if (op.links_.older != nullptr) op.links_.older->links_.newer = op.links_.newer;
}

std::vector<OpId> Operations::ids() const { return util::sorted_keys(operations_); }

void Operations::resume(Operation& operation) {
  if (!std::exchange(operation.links_.runnable, true)) runnable_.push_back(operation.id());
}

Operation* Operations::next() {
  while (!runnable_.empty()) {
    Operation* const op = find(runnable_.front());
    runnable_.pop_front();
    if (op == nullptr) continue;
    op->links_.runnable = false;
    return op;
  }
  return nullptr;
}

void Operations::drain(Task callback) {
  if (generations_.size() == 1 && generations_.back().live == 0) {
    out_.deliveries.emplace_back(Deferred{std::move(callback)});
    return;
  }
  generations_.back().barriers.push_back(std::move(callback));
  generations_.emplace_back();
}

std::uint64_t Operations::join() {
  ++of_user_;
  ++generations_.back().live;
  return first_generation_ + generations_.size() - 1;
}

void Operations::leave(std::uint64_t generation) {
  NORIKV_ASSERT(generations_[generation - first_generation_].live > 0);
  --of_user_;
  --generations_[generation - first_generation_].live;
  while (generations_.size() > 1 && generations_.front().live == 0) {
    for (Task& barrier : generations_.front().barriers) out_.deliveries.emplace_back(Deferred{std::move(barrier)});
    generations_.pop_front();
    ++first_generation_;
  }
}

}  // namespace norikv::core
