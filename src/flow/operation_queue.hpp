#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <unordered_map>

#include <norikv/detail/queue.hpp>

#include "flow/scheduler.hpp"
#include "util/recycler.hpp"

namespace norikv::flow {

/// Implements `detail::Queue`: single operations that wait in the `Scheduler` before their timeout begins.
///
/// A write whose key already has a started write is a *trailing* write. It can only wait for that write, in the session
/// or in the `Combiner`, so it takes no room in a window. Trailing writes have a limit of their own, which the keys
/// divide equally.
class OperationQueue final : private JobSource {
 public:
  using Id = detail::Queue::Id;
  /// The keys that are written at a time. More are not faster, and among thousands the client can't detect
  /// in time which ones NoriKV 0.1.0 has lost. Bulk calls may run more, because their writes are repeatable.
  static constexpr std::size_t most_keys = 256;

  OperationQueue(const ClientOptions& options, core::Session& session, Admission& admission, Scheduler& scheduler);
  OperationQueue(const OperationQueue&) = delete;
  OperationQueue& operator=(const OperationQueue&) = delete;
  ~OperationQueue() = default;

  [[nodiscard]] Id add(const detail::Queue::Work& work, detail::Queue::Start start, TimePoint now);
  void finish(Id id, const Error* error, std::size_t reply_bytes, TimePoint now);
  /// False if the operation has started.
  bool try_fail(Id id, const Error& error, TimePoint now);
  void fail_all(const Error& error, TimePoint now);
  [[nodiscard]] std::size_t waiting() const { return waiting_; }

 private:
  struct Item : Job {
    enum class State : std::uint8_t { in_scheduler, behind_key, running, trailing };
    Id id = 0;
    std::uint64_t key = 0;  // the hash; a collision only lets one write wait for another
    State state = State::in_scheduler;
    detail::Queue::Start start;
    core::Operations::Hold hold{};
    std::list<Item*>::iterator position;  // in `Key::waiting`
  };
  /// A key that has started writes.
  struct Key {
    std::size_t started = 0;
    std::list<Item*> waiting;  // trailing writes beyond the limit
  };

  // JobSource
  [[nodiscard]] bool may_start(const Job& job) const override;
  void start(Job& job, Duration timeout, TimePoint now) override;
  void expire(Job& job, Stall stall, TimePoint now) override;

  void run(Item& item, Duration timeout);
  void start_trailing(std::uint64_t hash, TimePoint now);
  [[nodiscard]] bool may_trail(const Key& key, const Item& item) const;
  void fail(Item& item, Error error, TimePoint now);
  void erase(Item& item);

  const ClientOptions& options_;
  core::Session& session_;
  Admission& admission_;
  Scheduler& scheduler_;
  util::Recycler memory_;
  std::pmr::unordered_map<Id, Item> items_{&memory_};
  std::pmr::unordered_map<std::uint64_t, Key> keys_{&memory_};
  Admission::Amount trailing_;  // those that have started
  std::size_t waiting_ = 0;
  Id last_id_ = 0;
};

}  // namespace norikv::flow
