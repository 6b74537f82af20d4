#include "client/events/key_watches.hpp"

#include <utility>

#include "client/client_core.hpp"
#include "client/requests/validation.hpp"
#include "util/earlier.hpp"
#include "util/make_error.hpp"

namespace norikv::detail {
namespace {

std::optional<Error> check_interval(Duration interval) {
  if (interval >= std::chrono::milliseconds{1} && interval <= max_duration) return std::nullopt;
  return util::invalid_option("WatchOptions::interval", "must be between 1 ms and ten years");
}

}  // namespace

KeyWatches::KeyWatches(const ClientOptions& options, core::Session& session, const flow::Admission& admission,
                       std::atomic<std::uint64_t>& next_operation)
    : options_(options),
      session_(session),
      admission_(admission),
      next_operation_(next_operation),
      poller_(*this, util::system_seed()) {}

// --- subscribers ---

Result<watch::SubscriberId> KeyWatches::subscribe(const std::string& key, Duration interval, watch::Start start,
                                                  TimePoint now) {
  client::Draft draft = client::Drafts{options_, now}.get(key, {});
  draft.check(check_interval(interval));
  if (draft.invalid) return tl::make_unexpected(std::move(*draft.invalid));
  if (const auto id = poller_.try_subscribe(key, draft.request.key, interval, start, now)) return *id;
  const std::string why = "a client watches at most " + std::to_string(max_watched_keys) + " keys";
  return tl::make_unexpected(util::make_error(ErrorCode::overloaded, why));
}

template <class Event>
void KeyWatches::reject(const SlotOf<Event>& slot, Event event) {
  session_.defer([slot, last = std::move(event)] {
    slot.deliver(last);
    slot->end();
  });
}

void KeyWatches::add(const SlotOf<KeyEvent>& slot, const std::string& key, const WatchOptions& options, TimePoint now) {
  const Result<watch::SubscriberId> id = subscribe(key, options.interval, watch::Start::at_random, now);
  if (!id) return reject(slot, KeyEvent{KeyChange::rejected, key, {}, {}, id.error()});
  slots_.emplace(*id, slot);
  slot->set_removal([this, subscriber = *id] {
    poller_.unsubscribe(subscriber);
    slots_.erase(subscriber);
  });
  queue_events();
}

void KeyWatches::add(const SlotOf<KeySetEvent>& slot, std::shared_ptr<KeyLists> lists, const WatchOptions& options) {
  if (std::optional<Error> wrong = check_interval(options.interval))
    return reject(slot, KeySetEvent{.error = std::move(wrong)});
  sets_.add(slot, std::move(lists), options.interval);
}

void KeyWatches::queue_events() {
  for (watch::Notice& notice : poller_.take_notices()) {
    if (sets_.try_take(notice, now())) continue;
    session_.defer([slot = slots_.at(notice.subscriber), event = std::move(notice.event)] { slot.deliver(*event); });
  }
}

bool KeyWatches::end_some() {
  constexpr std::size_t most = 4096;  // a few milliseconds
  sets_.end();
  for (std::size_t ended = 0; ended < most && !slots_.empty(); ++ended) slots_.extract(slots_.begin()).mapped()->end();
  return slots_.empty();
}

// --- polls ---

void KeyWatches::run(TimePoint now) {
  if (session_.is_closing()) return;
  sets_.run(poller_.is_polling(now), now);
  const std::size_t most = limit();
  while (watch::Poller::Key* const key = poller_.try_start(most, now)) poll(*key, now);
  queue_events();
}

void KeyWatches::poll(watch::Poller::Key& key, TimePoint now) {
  GetCallback on_result = [this, &key](Result<std::optional<Entry>> result) {
    polls_.erase(&key);
    if (session_.is_closing()) return;
    poller_.on_result(key, std::move(result), detail::now());
    queue_events();
  };
  const core::OpId id = submit(client::Drafts{options_, now}.get(key.name(), {}), std::move(on_result), now);
  polls_.emplace(&key, id);
  // After a failed connection the poller decides again whether the key has to wait.
  if (key.has_been_read()) session_.end_at_outage(id);
}

core::OpId KeyWatches::submit(client::Draft draft, GetCallback callback, TimePoint now) {
  const core::OpId id{next_operation_.fetch_add(1, std::memory_order_relaxed)};
  draft.request.id = id;
  draft.request.origin = core::Request::Origin::background;
  draft.request.payload = std::make_shared<const std::string>(draft.encode());
  session_.submit(std::move(draft.request), std::move(callback), now);
  return id;
}

std::optional<TimePoint> KeyWatches::next_deadline() const {
  return session_.is_closing() ? std::nullopt : util::earlier(poller_.next_deadline(limit()), sets_.next_deadline());
}

void KeyWatches::close(TimePoint now) {
  for (const auto& [key, id] : polls_) session_.cancel(id, now);
  session_.cancel(test_, now);
}

// --- what the poller knows of the server ---

bool KeyWatches::awaits_listing(std::uint64_t hash) const {
  return !session_.locks_openings() &&
         session_.shard_knowledge().awaits_listing(hash, session_.cluster_state().node_count());
}

std::optional<Error> KeyWatches::failure_of(const watch::Poller::Key& key) const {
  return session_.present_failure(polls_.at(&key), now());
}

void KeyWatches::test(Duration timeout, TimePoint now) {
  const ClientOptions without_prefix{.total_shards = options_.total_shards};
  GetCallback on_result = [this](Result<std::optional<Entry>> result) {
    if (session_.is_closing()) return;
    poller_.on_test_result(result ? std::nullopt : std::optional{std::move(result.error())}, detail::now());
    queue_events();
  };
  client::Draft draft = client::Drafts{without_prefix, now}.get(core::key_of_shard_0, {.timeout = timeout});
  draft.request.has_internal_timeout = true;
  test_ = submit(std::move(draft), std::move(on_result), now);
}

std::uint64_t KeyWatches::progress() const {
  const ClusterView& view = *session_.cluster();
  std::uint64_t progress = 0;
  for (const NodeView& node : view.nodes) progress += node.incarnation << 32U;
  for (const ShardView& shard : view.shards) progress += shard.listed ? 1 : 0;
  return progress;
}

}  // namespace norikv::detail
