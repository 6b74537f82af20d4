#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include <tl/expected.hpp>

#include <norikv/client.hpp>
#include <norikv/options.hpp>

#include "core/cluster/leader_table.hpp"
#include "core/operations/status_policy.hpp"
#include "core/writes/write_backlog.hpp"

namespace norikv::core {

/// The capacity that one operation has reserved in `Admission`.
struct Ticket {
  std::size_t bytes = 0;
  std::int32_t node = -1;  ///< The node that it is counted for; -1 = none.
  bool beyond = false;     ///< It exceeds its node's limit, so it does not count against the client's.
  bool refused = false;    ///< A write queue rejected it after admission.
  bool spare = false;      ///< A read that was admitted although writes fill the client.
  bool writes = false;
  std::optional<WriteBacklog::Write> backlog{};  ///< How it is counted there.
};

/// Admission control: counts pending operations and their bytes against the client's limits.
///
/// An operation is counted for the node that was believed to lead its shard at submission. Operations above a node's
/// limit are counted separately, up to `queued_per_node`, so that a hung node cannot fill the whole client. While
/// writes fill it, reads may exceed the limit by an eighth, so that slow writes do not stop them.
class Admission {
 public:
  Admission(const LimitOptions& limits, const LeaderTable& leaders, std::size_t nodes)
      : limits_(limits), leaders_(leaders), several_nodes_(nodes > 1) {}

  /// The limit that was reached: the client's, or one node's share of operations or of bytes.
  enum class Full : std::uint8_t { client, node, node_bytes };

  /// [any thread] Reserves capacity for one operation. Reserves nothing on error.
  [[nodiscard]] tl::expected<Ticket, Full> try_admit(std::size_t bytes, std::uint32_t shard,
                                                     Effect effect = Effect::read) {
    // Loaded first, so that a release after a failed attempt is not missed.
    const std::uint64_t released = released_.load(std::memory_order_acquire);
    tl::expected<Ticket, Full> ticket = try_take(bytes, shard);
    if (ticket && effect == Effect::write) {
      ticket->writes = true;
      writes_.fetch_add(1, std::memory_order_relaxed);
    }
    if (!ticket && effect == Effect::read && try_take_spare(bytes)) return Ticket{.bytes = bytes, .spare = true};
    if (!ticket) awaited_release_.store(released + 1, std::memory_order_relaxed);
    return ticket;
  }

  /// [any thread] Counts an admitted write for `has_room`.
  void add_to_backlog(Ticket& ticket, const WriteBacklog::Write& write) {
    ticket.backlog = write;
    backlog_.add(write);
  }

  /// [any thread] Returns the capacity of an operation that will never reach the loop.
  void withdraw(const Ticket& ticket) {
    counter_of(ticket).fetch_sub(1, std::memory_order_relaxed);
    bytes_.fetch_sub(ticket.bytes, std::memory_order_relaxed);
    if (ticket.node >= 0) release_share(ticket);
    if (ticket.writes) writes_.fetch_sub(1, std::memory_order_relaxed);
    if (ticket.backlog) backlog_.remove(*ticket.backlog);
  }
  /// [loop thread] Returns capacity just before the operation's callback runs, so that the callback can use it. A
  /// `refused` ticket wakes no waiter, because the queue that rejected it is still full.
  void release(const Ticket& ticket) {
    withdraw(ticket);
    const std::uint64_t next = released_.load(std::memory_order_relaxed) + 1;
    if (ticket.refused)
      awaited_release_.store(next, std::memory_order_relaxed);
    else
      released_.store(next, std::memory_order_release);
  }

  /// [loop thread] Raises the size of an admitted operation. Never fails, even above the limit.
  void grow(Ticket& ticket, std::size_t bytes) {
    if (bytes <= ticket.bytes) return;
    const std::size_t more = bytes - ticket.bytes;
    bytes_.fetch_add(more, std::memory_order_relaxed);
    if (ticket.node >= 0) share(ticket).bytes.fetch_add(more, std::memory_order_relaxed);
    ticket.bytes = bytes;
  }

  /// [loop thread]
  void set_write_depth(WriteBacklog::Depth depth) { backlog_.set_depth(depth); }
  void set_nodes(std::size_t nodes) { several_nodes_.store(nodes > 1, std::memory_order_relaxed); }

  /// [any thread] Operations that were admitted and not yet released.
  [[nodiscard]] std::size_t operations() const {
    return counted() + beyond_.load(std::memory_order_relaxed) + spare_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  /// Whether so many operations fit after `reserved` others, and at least one write of any key. To require more of the
  /// write queues would let a few steady writers block a waiter for good.
  [[nodiscard]] bool has_room(std::size_t operations = 1, std::size_t reserved = 0) const {
    if (!backlog_.has_room(reserved)) return false;
    operations += reserved;
    const std::size_t held = bytes();
    // Assumes that the next operations are as large as the largest recent one. An empty client skips this estimate.
    return counted() + operations <= limits_.operations &&
           (held == 0 || held + operations * largest_.load(std::memory_order_relaxed) <= limits_.bytes);
  }
  /// [any thread] Whether usage has fallen to three quarters of both limits, and write queues to half. The hysteresis
  /// keeps a producer at the limit from flapping.
  [[nodiscard]] bool has_recovered() const {
    return counted() <= limits_.operations - (limits_.operations + 3) / 4 &&
           bytes() <= limits_.bytes - limits_.bytes / 4 && backlog_.is_half_empty();
  }

  /// [any thread] Whether the client has been full, and has not recovered since.
  [[nodiscard]] bool is_full() const { return full_.load(std::memory_order_relaxed); }
  /// [any thread] True if it was not full before.
  [[nodiscard]] bool try_mark_full() { return !full_.exchange(true, std::memory_order_relaxed); }
  /// [loop thread] True if it was full, and has recovered now.
  [[nodiscard]] bool try_mark_recovered() {
    return is_full() && has_recovered() && full_.exchange(false, std::memory_order_relaxed);
  }

  /// [loop thread] Waits for room, first come, first served.
  void wait(std::size_t operations, ReadyCallback callback) {
    waiters_.push_back({std::min(operations, limits_.operations), std::move(callback)});
  }
  /// [loop thread] Whether there is room for the first waiter, and an operation has ended since the
  /// last rejection. Without the second condition a producer would spin when the client has room but
  /// its operation is too large or its node is full.
  [[nodiscard]] bool has_satisfied(std::size_t reserved) const {
    if (waiters_.empty() || !has_room(waiters_.front().operations, reserved)) return false;
    const bool released = released_.load(std::memory_order_relaxed) >= awaited_release_.load(std::memory_order_relaxed);
    return released || bytes() == 0;
  }
  /// [loop thread] Removes and returns that waiter; otherwise empty.
  [[nodiscard]] ReadyCallback take_satisfied(std::size_t reserved = 0) {
    return has_satisfied(reserved) ? take_waiter() : ReadyCallback{};
  }
  [[nodiscard]] bool has_waiters() const { return !waiters_.empty(); }
  /// [loop thread] Removes and returns the first waiter unconditionally; empty if there is none.
  [[nodiscard]] ReadyCallback take_waiter() {
    if (waiters_.empty()) return {};
    ReadyCallback callback = std::move(waiters_.front().callback);
    waiters_.pop_front();
    return callback;
  }

 private:
  [[nodiscard]] std::atomic<std::size_t>& counter_of(const Ticket& ticket) {
    return ticket.spare ? spare_ : ticket.beyond ? beyond_ : counted_;
  }
  [[nodiscard]] std::size_t counted() const { return counted_.load(std::memory_order_relaxed); }
  [[nodiscard]] tl::expected<Ticket, Full> try_take(std::size_t bytes, std::uint32_t shard) {
    // A single node may use the client's whole capacity.
    const std::int32_t node = several_nodes_.load(std::memory_order_relaxed) ? leaders_.leader(shard) : -1;
    Ticket ticket{bytes, node, false};
    if (ticket.node >= 0) {
      if (const std::optional<Full> full = try_take_share(ticket)) return tl::make_unexpected(*full);
    }
    const bool fits = counter_of(ticket).fetch_add(1, std::memory_order_relaxed) < limits_.operations || ticket.beyond;
    if (fits && bytes_.fetch_add(bytes, std::memory_order_relaxed) + bytes <= limits_.bytes) {
      // A decaying maximum: a large operation is forgotten after a few thousand smaller ones.
      const std::size_t largest = largest_.load(std::memory_order_relaxed);
      largest_.store(std::max(bytes, largest - largest / 1024), std::memory_order_relaxed);
      return ticket;
    }
    if (fits) bytes_.fetch_sub(bytes, std::memory_order_relaxed);
    counter_of(ticket).fetch_sub(1, std::memory_order_relaxed);
    if (ticket.node >= 0) release_share(ticket);
    return tl::make_unexpected(Full::client);
  }

  [[nodiscard]] bool try_take_spare(std::size_t bytes) {
    const std::size_t most = limits_.operations / 8;
    const std::size_t writes = writes_.load(std::memory_order_relaxed);
    if (writes == 0 || operations() >= writes + most || bytes > max_key_size) return false;
    if (spare_.fetch_add(1, std::memory_order_relaxed) >= most) {
      spare_.fetch_sub(1, std::memory_order_relaxed);
      return false;
    }
    bytes_.fetch_add(bytes, std::memory_order_relaxed);
    return true;
  }

  // Shares are indexed by node index modulo this, so further nodes share their counters.
  static constexpr std::size_t max_shares = 256;
  struct Share {
    std::atomic<std::size_t> operations{0};
    std::atomic<std::size_t> bytes{0};
  };
  [[nodiscard]] Share& share(const Ticket& ticket) {
    return shares_[static_cast<std::size_t>(ticket.node) % max_shares];
  }
  // One node of several gets at most half of the bytes, so that large values for a hung node leave room for others.
  [[nodiscard]] std::optional<Full> try_take_share(Ticket& ticket) {
    Share& taken = share(ticket);
    const std::size_t before = taken.operations.fetch_add(1, std::memory_order_relaxed);
    const std::size_t bytes = taken.bytes.fetch_add(ticket.bytes, std::memory_order_relaxed) + ticket.bytes;
    ticket.beyond = before >= limits_.in_flight_per_node;
    const bool too_many = ticket.beyond && before - limits_.in_flight_per_node >= limits_.queued_per_node;
    const bool too_large = before > 0 && bytes > limits_.bytes - limits_.bytes / 2;
    if (!too_many && !too_large) return std::nullopt;
    release_share(ticket);
    return too_many ? Full::node : Full::node_bytes;
  }
  void release_share(const Ticket& ticket) {
    share(ticket).operations.fetch_sub(1, std::memory_order_relaxed);
    share(ticket).bytes.fetch_sub(ticket.bytes, std::memory_order_relaxed);
  }

  struct Waiter {
    std::size_t operations = 0;
    ReadyCallback callback;
  };

  LimitOptions limits_;
  const LeaderTable& leaders_;
  std::atomic<bool> several_nodes_;
  std::atomic<bool> full_{false};
  std::array<Share, max_shares> shares_;
  std::atomic<std::size_t> counted_{0};  // operations that count against the client's limit
  std::atomic<std::size_t> beyond_{0};   // operations above their node's limit
  std::atomic<std::size_t> spare_{0};    // reads above the client's limit
  std::atomic<std::size_t> writes_{0};
  std::atomic<std::size_t> bytes_{0};
  std::atomic<std::size_t> largest_{0};            // recent maximum size; races are harmless
  std::atomic<std::uint64_t> released_{0};         // number of releases; only the loop writes it
  std::atomic<std::uint64_t> awaited_release_{0};  // the first release after the latest rejection
  std::deque<Waiter> waiters_;
  WriteBacklog backlog_;
};

}  // namespace norikv::core
