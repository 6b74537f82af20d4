#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <tl/expected.hpp>

#include <norikv/options.hpp>
#include <norikv/types.hpp>

#include "core/cluster/leader_table.hpp"
#include "core/operations/status_policy.hpp"
#include "core/operations/ticket.hpp"
#include "core/writes/write_backlog.hpp"

namespace norikv::flow {

using core::Effect;
using core::Ticket;
using core::WriteBacklog;

/// Admission control: counts pending operations and their bytes against the client's limits.
///
/// An operation is counted for the node that was believed to lead its shard at submission. Operations above a node's
/// limit are counted separately, up to `queued_per_node`, so that a hung node cannot fill the whole client. While
/// writes fill it, reads may exceed the limit by an eighth, so that slow writes do not stop them.
class Admission {
 public:
  Admission(const LimitOptions& limits, const core::LeaderTable& leaders, std::size_t nodes)
      : limits_(limits), leaders_(leaders), several_nodes_(nodes > 1) {}

  struct Amount {
    std::size_t operations = 0;
    std::size_t bytes = 0;
  };
  /// The limit that was reached: the client's, or one node's quota of operations or of bytes.
  enum class Full : std::uint8_t { client, node, node_bytes };

  /// [any thread] Reserves capacity for one operation. Reserves nothing on error.
  [[nodiscard]] tl::expected<Ticket, Full> try_admit(std::size_t bytes, std::uint32_t shard,
                                                     Effect effect = Effect::read) {
    // A single node may use the client's whole capacity.
    return try_admit_for(several_nodes_.load(std::memory_order_relaxed) ? leaders_.leader(shard) : -1, bytes, effect);
  }

  /// [loop thread] For a job that a node's quota has refused: reserves capacity of the client alone. The scheduler
  /// limits the jobs of each node itself, and a producer that keeps the quota full would otherwise starve them.
  [[nodiscard]] tl::expected<Ticket, Full> try_admit_without_quota(std::size_t bytes, Effect effect) {
    return try_admit_for(-1, bytes, effect);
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
    if (ticket.node >= 0) release_quota(ticket);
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
    if (ticket.node >= 0) quota(ticket).bytes.fetch_add(more, std::memory_order_relaxed);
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
  /// [any thread] Whether `operations` more fit beside `reserved` ones and those of `keep_for_jobs`. Each write queue
  /// only needs room for one write beyond `reserved`. If it needed room for all, a few steady writers could keep a
  /// caller of `when_room` waiting for ever.
  [[nodiscard]] bool has_room(std::size_t operations = 1, std::size_t reserved = 0) const {
    return has_room_without({}, operations + for_jobs(), reserved);
  }
  /// Whether there would be room if the operations in `ended` were released and nothing were kept for jobs.
  [[nodiscard]] bool has_room_without(Amount ended, std::size_t operations, std::size_t reserved) const {
    if (!backlog_.has_room(reserved)) return false;
    operations += reserved;
    const std::size_t held = std::max(bytes(), ended.bytes) - ended.bytes;
    // Assumes that the next operations are as large as the largest recent one. An empty client skips this estimate.
    return counted() + operations <= limits_.operations + ended.operations &&
           (held == 0 || held + operations * largest_.load(std::memory_order_relaxed) <= limits_.bytes);
  }
  /// [any thread] Whether the client's own limits would admit this operation.
  [[nodiscard]] bool fits(std::size_t size, Effect effect) const {
    return (counted() < limits_.operations && bytes() + size <= limits_.bytes) ||
           (effect == Effect::read && has_spare(size));
  }
  /// [loop thread] Keeps so many operations out of `has_room`, for jobs that wait for capacity.
  void keep_for_jobs(std::size_t operations) { for_jobs_.store(operations, std::memory_order_relaxed); }
  /// [any thread] Whether usage has fallen to three quarters of both limits, and write queues to half. The hysteresis
  /// keeps a producer at the limit from flapping.
  [[nodiscard]] bool has_recovered() const {
    return counted() + for_jobs() <= limits_.operations - (limits_.operations + 3) / 4 &&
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

  /// [loop thread] Whether an operation has ended since the last rejection. A producer that is woken before that would
  /// spin if the client has room, but its operation is too large or its node is full.
  [[nodiscard]] bool has_released_since_rejection() const {
    return released_.load(std::memory_order_relaxed) >= awaited_release_.load(std::memory_order_relaxed) ||
           bytes() == 0;
  }

  /// [any thread] Counts a bulk call, apart from its entries. `release_bulk` must follow even if it is not admitted.
  /// `bytes` is the size of its container, and is lowered to what is counted: at most half of the limit, so that a
  /// container of any size fits and leaves room for others.
  [[nodiscard]] bool try_admit_bulk(Effect effect, std::size_t& bytes) {
    bytes = std::min(bytes, limits_.bytes / 2);
    const bool has_bytes = bulk_bytes_[static_cast<std::size_t>(effect)].fetch_add(bytes) < limits_.bytes;
    const bool has_place = bulks_.fetch_add(1) < limits_.operations;
    return has_place && has_bytes;
  }
  void release_bulk(Effect effect, std::size_t bytes) {
    --bulks_;
    bulk_bytes_[static_cast<std::size_t>(effect)] -= bytes;
  }

 private:
  [[nodiscard]] std::atomic<std::size_t>& counter_of(const Ticket& ticket) {
    return ticket.spare ? spare_ : ticket.beyond ? beyond_ : counted_;
  }
  [[nodiscard]] std::size_t counted() const { return counted_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t for_jobs() const { return for_jobs_.load(std::memory_order_relaxed); }
  [[nodiscard]] tl::expected<Ticket, Full> try_admit_for(std::int32_t node, std::size_t bytes, Effect effect) {
    // Loaded first, so that a release after a failed attempt is not missed.
    const std::uint64_t released = released_.load(std::memory_order_acquire);
    tl::expected<Ticket, Full> ticket = try_take(bytes, node);
    if (ticket && effect == Effect::write) {
      ticket->writes = true;
      writes_.fetch_add(1, std::memory_order_relaxed);
    }
    if (!ticket && effect == Effect::read && try_take_spare(bytes)) return Ticket{.bytes = bytes, .spare = true};
    if (!ticket) awaited_release_.store(released + 1, std::memory_order_relaxed);
    return ticket;
  }
  [[nodiscard]] tl::expected<Ticket, Full> try_take(std::size_t bytes, std::int32_t node) {
    Ticket ticket{bytes, node, false};
    if (ticket.node >= 0) {
      if (const std::optional<Full> full = try_take_quota(ticket)) return tl::make_unexpected(*full);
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
    if (ticket.node >= 0) release_quota(ticket);
    return tl::make_unexpected(Full::client);
  }

  [[nodiscard]] std::size_t max_spare() const { return limits_.operations / 8; }
  [[nodiscard]] bool has_spare(std::size_t bytes) const {
    const std::size_t writes = writes_.load(std::memory_order_relaxed);
    return writes > 0 && operations() < writes + max_spare() && bytes <= max_key_size;
  }
  [[nodiscard]] bool try_take_spare(std::size_t bytes) {
    if (!has_spare(bytes)) return false;
    if (spare_.fetch_add(1, std::memory_order_relaxed) >= max_spare()) {
      spare_.fetch_sub(1, std::memory_order_relaxed);
      return false;
    }
    bytes_.fetch_add(bytes, std::memory_order_relaxed);
    return true;
  }

  // Quotas are indexed by node index modulo this, so further nodes use the same counters.
  static constexpr std::size_t max_quotas = 256;
  struct Quota {
    std::atomic<std::size_t> operations{0};
    std::atomic<std::size_t> beyond{0};  // the part of `operations` that does not count against the client's limit
    std::atomic<std::size_t> bytes{0};
  };
  [[nodiscard]] Quota& quota(const Ticket& ticket) {
    return quotas_[static_cast<std::size_t>(ticket.node) % max_quotas];
  }
  // One node of several gets at most half of the bytes, so that large values for a hung node leave room for others.
  [[nodiscard]] std::optional<Full> try_take_quota(Ticket& ticket) {
    Quota& taken = quota(ticket);
    const std::size_t before = taken.operations.fetch_add(1, std::memory_order_relaxed);
    const std::size_t bytes = taken.bytes.fetch_add(ticket.bytes, std::memory_order_relaxed) + ticket.bytes;
    const bool must_queue = before >= limits_.in_flight_per_node;
    const bool too_many = must_queue && before - limits_.in_flight_per_node >= limits_.queued_per_node;
    // An operation that has to queue for its node is not counted against the client's limit, even after it has been
    // sent. The node's count can fall meanwhile and admit further such operations, so they have a limit of their own.
    ticket.beyond = must_queue && taken.beyond.fetch_add(1, std::memory_order_relaxed) < limits_.queued_per_node;
    if (must_queue && !ticket.beyond) taken.beyond.fetch_sub(1, std::memory_order_relaxed);
    const bool too_large = before > 0 && bytes > limits_.bytes - limits_.bytes / 2;
    if (!too_many && !too_large) return std::nullopt;
    release_quota(ticket);
    return too_many ? Full::node : Full::node_bytes;
  }
  void release_quota(const Ticket& ticket) {
    quota(ticket).operations.fetch_sub(1, std::memory_order_relaxed);
    if (ticket.beyond) quota(ticket).beyond.fetch_sub(1, std::memory_order_relaxed);
    quota(ticket).bytes.fetch_sub(ticket.bytes, std::memory_order_relaxed);
  }

  LimitOptions limits_;
  const core::LeaderTable& leaders_;
  std::atomic<bool> several_nodes_;
  std::atomic<bool> full_{false};
  std::array<Quota, max_quotas> quotas_;
  std::atomic<std::size_t> counted_{0};  // operations that count against the client's limit
  std::atomic<std::size_t> beyond_{0};   // operations above their node's limit
  std::atomic<std::size_t> spare_{0};    // reads above the client's limit
  std::atomic<std::size_t> writes_{0};
  std::atomic<std::size_t> bytes_{0};
  std::atomic<std::size_t> largest_{0};            // recent maximum size; races are harmless
  std::atomic<std::uint64_t> released_{0};         // number of releases; only the loop writes it
  std::atomic<std::uint64_t> awaited_release_{0};  // the first release after the latest rejection
  std::atomic<std::size_t> for_jobs_{0};           // see `keep_for_jobs`
  std::atomic<std::size_t> bulks_{0};
  std::array<std::atomic<std::size_t>, 2> bulk_bytes_{};  // by `Effect`
  WriteBacklog backlog_;
};

}  // namespace norikv::flow
