#include "client/bulk_calls.hpp"

#include <algorithm>

#include "client/client_core.hpp"
#include "client/refusals.hpp"
#include "util/earlier.hpp"

namespace norikv::detail {
namespace {

// Entries that one step takes, and entries that it starts: as many as the default `callbacks_per_turn` completes.
constexpr std::size_t entries_per_step = 256;

/// Repeats `work` while it returns true. Returns whether it has reached the limit of a step.
template <class Work>
bool repeat(Work work) {
  std::size_t count = 0;
  while (count < entries_per_step && work()) ++count;
  return count == entries_per_step;
}

client::Draft draft_of(const client::Drafts& drafts, const BulkCall::Each& each, std::string_view key,
                       std::string_view value) {
  if (const auto* const get = std::get_if<GetOptions>(&each)) return drafts.get(key, *get);
  if (const auto* const put = std::get_if<PutOptions>(&each)) return drafts.put(key, value, *put);
  return drafts.remove(key, std::get<RemoveOptions>(each));
}

Duration timeout_of(const BulkCall::Each& each, const ClientOptions& client) {
  return std::min(std::visit([&](const auto& it) { return it.timeout.value_or(client.timeout); }, each), max_duration);
}

// A scope that ends on another thread cancels the call only in a later turn.
bool scope_is_over(const BulkCall& call) { return call.member != nullptr && call.member->scope_ended(); }

}  // namespace

BulkCall::BulkCall(Each options, const ClientOptions& client, std::size_t max_failures)
    : each(std::move(options)),
      schedule(reads() ? batch::Access::read : batch::Access::write, client.limits, timeout_of(each, client),
               max_failures) {}

/// The `Supply` of one request to a source. [any thread]
class BulkCalls::Answer {
 public:
  Answer(std::weak_ptr<ClientCore> client, std::uint64_t call) : client_(std::move(client)), call_(call) {}
  Answer(Answer&&) noexcept = default;
  Answer& operator=(Answer&&) = delete;
  ~Answer() {
    if (client_.expired()) return;
    (*this)(tl::make_unexpected(client::make_error(ErrorCode::cancelled, "the source did not answer")));
  }

  void operator()(Result<std::vector<KeyValue>> answer) {
    const std::shared_ptr<ClientCore> owner = std::exchange(client_, {}).lock();
    if (owner == nullptr || owner->forked()) return;
    owner->enter_later(
        [&calls = owner->bulk_, id = call_, answer = std::move(answer)](ClientCore::Context context) mutable {
          if (context == ClientCore::Context::on_loop) calls.on_answer(id, std::move(answer));
        });
  }

 private:
  std::weak_ptr<ClientCore> client_;
  std::uint64_t call_;
};

BulkCalls::BulkCalls(ClientCore& client)
    : client_(client), turns_(batch::share_of(client.options_.limits, batch::Access::write)) {}

// --- start ---

std::uint64_t BulkCalls::submit(std::unique_ptr<BulkCall> call, std::uint64_t ids) {
  const auto refuse = [](BulkCall& refused, Error why) {
    refused.schedule.stop(std::move(why));
    if (refused.callback) refused.callback(refused.schedule.take_result());
  };
  if (client_.forked()) return refuse(*call, closed_by_fork()), 0;
  if (scope_is_over(*call)) call->schedule.stop(scope_ended());
  if (!try_admit(*call)) {
    call->schedule.stop(client::make_error(
        ErrorCode::overloaded, "too many bulk calls are pending (LimitOptions); wait for one, or use a source"));
    call->entries = std::vector<KeyValue>{};
  }
  call->id = client_.next_operation_.fetch_add(ids, std::memory_order_relaxed);
  call->trace = client_.trace();
  const std::uint64_t id = call->schedule.stopped() ? 0 : call->id;
  client_.enter([this, refuse, call = std::move(call)](ClientCore::Context context) mutable {
    if (context == ClientCore::Context::on_loop) return start(std::move(call));
    release(*call);
    refuse(*call, closed());
  });
  return id;
}

/// `release` follows in either case. A container counts as at most half of the limit, so one of any size fits and
/// leaves room for others.
bool BulkCalls::try_admit(BulkCall& call) {
  const LimitOptions& limits = client_.options_.limits;
  for (const KeyValue& entry : call.entries) call.bytes += entry.first.size() + entry.second.size();
  call.bytes = std::min(call.bytes, limits.bytes / 2);
  const bool fits = (call.reads() ? bytes_to_read_ : bytes_to_write_).fetch_add(call.bytes) < limits.bytes;
  return pending_++ < limits.operations && fits;
}

void BulkCalls::release(const BulkCall& call) {
  --pending_;
  (call.reads() ? bytes_to_read_ : bytes_to_write_) -= call.bytes;
}

void BulkCalls::start(std::unique_ptr<BulkCall> owned) {
  BulkCall& call = *owned;
  calls_.emplace(call.id, std::move(owned));
  if (call.reads())
    ++reading_;
  else
    call.schedule.take_turns(turns_, call.id);
  call.hold = client_.session_.hold();
  if (client_.shutdown_.begun()) call.schedule.stop(closed());
  if (!client_.join(call.member, {Tied::Kind::operation, call.id})) call.schedule.stop(scope_ended());
  // The first entries of a container start before later operations do. No user code may run here.
  repeat([&] { return try_take(call); });
  repeat([&] { return try_start_entry(call); });
  request_step(call);
}

// --- steps ---

void BulkCalls::request_step(BulkCall& call) {
  if (!std::exchange(call.step_is_due, true))
    client_.session_.defer([this, &call] {
      step(call);
      wake_waiting();
    });
}

/// After a step, so that a call that has given back a turn can continue before younger ones.
void BulkCalls::wake_waiting() {
  for (const std::uint64_t id : turns_.take_woken()) {
    BulkCall& call = *calls_.at(id);
    call.schedule.resume();
    request_step(call);
  }
}

void BulkCalls::step(BulkCall& call) {
  const BulkProgress before = call.schedule.progress();
  const bool has_more = repeat([&] { return try_take(call) || try_pull(call); });
  // Running keys are ended by the session, with a more precise error.
  if (call.reads() && call.running.empty() &&
      std::get<GetOptions>(call.each).deadline.value_or(TimePoint::max()) <= now())
    call.schedule.stop(client::make_error(ErrorCode::deadline_exceeded, "out of time"));
  const bool may_start_more = repeat([&] { return try_start_entry(call); });
  if (call.schedule.stopped()) cancel_running(call);
  const BulkProgress progress = call.schedule.progress();
  const std::uint64_t ended = progress.succeeded + progress.failed;
  if (std::exchange(call.reported, ended) != ended && call.progress && !scope_is_over(call)) call.progress(progress);
  if (call.schedule.done()) return finish(call);
  call.step_is_due = false;  // only now: the user's code above must not queue a step for a call that finishes
  // An entry that failed in this step has made room for the source.
  const bool continues = has_more || may_start_more || progress.failed != before.failed;
  wake_at(call, continues ? now() : call.schedule.next_deadline());
}

void BulkCalls::wake_at(BulkCall& call, std::optional<TimePoint> time) {
  if (call.wake) wakes_.erase({*call.wake, call.id});
  call.wake = time;
  if (time) wakes_.emplace(*time, call.id);
}

void BulkCalls::advance_to(TimePoint time) {
  if (grace_ends_ && *grace_ends_ <= time) {
    grace_ends_.reset();
    for (const auto& [id, call] : calls_) stop(*call, client::make_error(ErrorCode::closed, "the client was closed"));
  }
  while (!wakes_.empty() && wakes_.begin()->first <= time) {
    BulkCall& call = *calls_.at(wakes_.begin()->second);
    wake_at(call, std::nullopt);
    request_step(call);
  }
}

std::optional<TimePoint> BulkCalls::next_deadline() const {
  return wakes_.empty() ? grace_ends_ : util::earlier(grace_ends_, std::optional{wakes_.begin()->first});
}

// --- the source ---

bool BulkCalls::try_take(BulkCall& call) {
  if (!call.schedule.wants_more() || call.position == call.entries.size()) return false;
  add(call, std::move(call.entries[call.position++]));
  return true;
}

bool BulkCalls::try_pull(BulkCall& call) {
  if (!call.schedule.wants_more() || call.asking || scope_is_over(call)) return false;
  if (call.ask) {
    call.asking = true;
    call.ask(Answer{client_.weak_from_this(), call.id});
    return false;
  }
  std::optional<KeyValue> entry = call.next ? call.next() : std::nullopt;
  if (!entry) return call.schedule.end_source(), false;
  add(call, std::move(*entry));
  return true;
}

void BulkCalls::add(BulkCall& call, KeyValue entry) {
  const TimePoint time = now();
  client::Draft draft = draft_of({client_.options_, time}, call.each, entry.first, entry.second);
  if (!draft.invalid) return call.schedule.add(std::move(entry), draft.request.shard, time);
  client_.session_.refuse({}, *draft.invalid, draft.request.kind(), time);  // counts it
  call.schedule.add_invalid(std::move(entry.first), std::move(*draft.invalid));
}

void BulkCalls::on_answer(std::uint64_t id, Result<std::vector<KeyValue>> answer) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  BulkCall& call = *found->second;
  call.asking = false;
  if (!answer) {
    call.schedule.end_source(std::move(answer.error()));
  } else if (answer->empty()) {
    call.schedule.end_source();
  } else {
    call.entries = std::move(*answer);
    call.position = 0;
  }
  request_step(call);
}

// --- entries ---

bool BulkCalls::try_start_entry(BulkCall& call) {
  const TimePoint time = now();
  const batch::Schedule::Item* const item =
      call.schedule.try_start(call.reads() ? reading_ : calls_.size() - reading_, time);
  if (item == nullptr) return false;
  client::Draft draft = draft_of({client_.options_, time}, call.each, item->key, item->value);
  draft.request.origin = core::Request::Origin::bulk;
  if (const auto admitted = client_.admit(draft); !admitted) {
    call.schedule.on_result(item->index, tl::make_unexpected(ClientCore::full(admitted.error())), time);
    return true;
  }
  core::Request& request = draft.request;
  request.id = core::OpId{call.reads() ? call.id + item->index
                                       : client_.next_operation_.fetch_add(1, std::memory_order_relaxed)};
  request.trace = call.trace;
  call.running.emplace(item->index, request.id);
  client_.pass_on(std::move(request), callback_of(call, item->index));
  return true;
}

core::Callback BulkCalls::callback_of(BulkCall& call, std::uint64_t index) {
  const auto on_result = [this, &call, index](auto&& result) {
    call.running.erase(index);
    call.schedule.on_result(index, result ? Result<void>{} : tl::make_unexpected(result.error()), now());
    request_step(call);
  };
  if (!call.reads()) return PutCallback{on_result};  // the outcome of a remove is a version too
  return GetCallback{[on_result, &found = call.found[index]](Result<std::optional<Entry>> result) {
    on_result(result);
    found = std::move(result);
  }};
}

// --- the end ---

bool BulkCalls::try_cancel(std::uint64_t id) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return false;
  stop(*found->second, client::make_error(ErrorCode::cancelled, "cancelled"));
  return true;
}

void BulkCalls::close(TimePoint grace_ends) {
  grace_ends_ = std::min(grace_ends_.value_or(grace_ends), grace_ends);
  advance_to(now());
}

void BulkCalls::stop(BulkCall& call, Error why) {
  call.schedule.stop(std::move(why));
  cancel_running(call);
  request_step(call);
}

void BulkCalls::cancel_running(BulkCall& call) {
  // Newest first: cancelling an older operation would otherwise let one queued behind it be sent.
  for (auto it = call.running.rbegin(); it != call.running.rend(); ++it) client_.cancel_single(it->second);
  call.running.clear();
}

void BulkCalls::finish(BulkCall& call) {
  wake_at(call, std::nullopt);
  if (call.reads()) --reading_;
  release(call);
  client_.session_.release(call.hold);
  BulkCallback callback = std::move(call.callback);
  BulkResult result = call.schedule.take_result();
  // The source is destroyed before the callback, and outside the table, because its destructor may call the client.
  calls_.extract(call.id).mapped().reset();
  if (callback) callback(std::move(result));
}

}  // namespace norikv::detail
