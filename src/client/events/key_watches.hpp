#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include <norikv/watch.hpp>

#include "client/events/key_set_watches.hpp"
#include "client/events/slot.hpp"
#include "client/requests/draft.hpp"
#include "core/session.hpp"
#include "flow/admission.hpp"
#include "watch/poller.hpp"

namespace norikv::detail {

/// The subscribers of keys. Submits the reads that `watch::Poller` asks for, and queues its events among the session's
/// deliveries. `ClientCore` creates it for its first watch. [loop thread]
class KeyWatches final : private watch::Server {
 public:
  /// The arguments must outlive it.
  KeyWatches(const ClientOptions& options, core::Session& session, const flow::Admission& admission,
             std::atomic<std::uint64_t>& next_operation);

  void add(const SlotOf<KeyEvent>& slot, const std::string& key, const WatchOptions& options, TimePoint now);
  void add(const SlotOf<KeySetEvent>& slot, std::shared_ptr<KeyLists> lists, const WatchOptions& options);
  [[nodiscard]] bool has_subscribers() const { return !slots_.empty() || sets_.has_subscribers(); }
  void on_written(std::uint64_t hash, TimePoint now) { poller_.on_written(hash, now); }

  /// Starts the polls that are due. Call it after the deliveries of each turn.
  void run(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;

  /// Cancels the polls. Call it after the session has begun to close.
  void close(TimePoint now);
  /// Ends a bounded number of subscriptions, and returns whether none is left.
  [[nodiscard]] bool end_some();

  // For `KeySetWatches`.
  [[nodiscard]] Result<watch::SubscriberId> subscribe(const std::string& key, Duration interval, watch::Start start,
                                                      TimePoint now);
  void unsubscribe(watch::SubscriberId id) { poller_.unsubscribe(id); }
  void defer(Task task) { session_.defer(std::move(task)); }

 private:
  [[nodiscard]] std::uint32_t total_shards() const override { return session_.total_shards(); }
  [[nodiscard]] bool awaits_listing(std::uint64_t hash) const override;
  [[nodiscard]] std::uint64_t progress() const override;
  [[nodiscard]] std::optional<Error> failure_of(const watch::Poller::Key& key) const override;
  void test(Duration timeout, TimePoint now) override;

  [[nodiscard]] std::size_t limit() const { return watch::poll_limit(options_.limits, admission_.operations()); }
  void poll(watch::Poller::Key& key, TimePoint now);
  core::OpId submit(client::Draft draft, GetCallback callback, TimePoint now);
  void queue_events();
  template <class Event>
  void reject(const SlotOf<Event>& slot, Event event);

  const ClientOptions& options_;
  core::Session& session_;
  const flow::Admission& admission_;
  std::atomic<std::uint64_t>& next_operation_;
  watch::Poller poller_;
  std::map<watch::SubscriberId, SlotOf<KeyEvent>> slots_;
  KeySetWatches sets_{*this};
  std::unordered_map<const watch::Poller::Key*, core::OpId> polls_;
  core::OpId test_{};
};

}  // namespace norikv::detail
