#include <algorithm>
#include <memory>
#include <type_traits>
#include <utility>

#include "client/client_core.hpp"
#include "client/requests/refusals.hpp"
#include "util/make_error.hpp"

// Turns the arguments of `put_many`, `remove_many` and `get_many` into a `flow::BulkOrder`, on the user's thread.
namespace norikv::detail {
namespace {

using Found = std::vector<Result<std::optional<Entry>>>;

template <class Container>
std::vector<KeyValue> without_values(const Container& keys) {
  std::vector<KeyValue> entries;
  entries.reserve(keys.size());
  for (const auto& key : keys) entries.emplace_back(key, std::string{});
  return entries;
}

void add_errors(Found& found, const BulkResult& result) {
  if (result) return;
  for (const BulkResult::Failed& failed : result.failed) found[failed.index] = tl::make_unexpected(failed.error);
  // Keys are skipped because of a valid one that has failed, or of what has stopped the call.
  const auto valid = std::ranges::find_if(
      result.failed, [](const auto& failed) { return failed.error.code != ErrorCode::invalid_argument; });
  const Error& cause = result.stopped || valid == result.failed.end() ? result.error() : valid->error;
  Error not_tried = util::make_error(cause.code, "not tried: " + cause.message);
  not_tried.cause = cause.cause;
  const auto skipped = tl::make_unexpected(std::move(not_tried));
  for (const BulkResult::NotTried& key : result.not_tried) found[key.index] = skipped;
  for (std::size_t index = result.taken; index < found.size(); ++index) found[index] = skipped;
}

client::Draft draft_of(const client::Drafts& drafts, const KeyValue& entry, const GetOptions& options) {
  return drafts.get(entry.first, options);
}
client::Draft draft_of(const client::Drafts& drafts, const KeyValue& entry, const PutOptions& options) {
  return drafts.put(entry.first, entry.second, options);
}
client::Draft draft_of(const client::Drafts& drafts, const KeyValue& entry, const RemoveOptions& options) {
  return drafts.remove(entry.first, options);
}

/// The `Supply` of one request to a source. [any thread]
class Answer {
 public:
  Answer(std::weak_ptr<ClientCore> client, std::uint64_t id) : client_(std::move(client)), id_(id) {}
  Answer(Answer&&) noexcept = default;
  Answer& operator=(Answer&&) = delete;
  ~Answer() {
    if (client_.expired()) return;
    (*this)(tl::make_unexpected(util::make_error(ErrorCode::cancelled, "the source did not answer")));
  }

  void operator()(Result<std::vector<KeyValue>> entries) {
    if (const auto owner = std::exchange(client_, {}).lock()) owner->supply(id_, std::move(entries));
  }

 private:
  std::weak_ptr<ClientCore> client_;
  std::uint64_t id_;
};

/// Keeps the first reason.
void refuse_with(flow::BulkOrder& order, std::optional<Error> why) {
  if (!order.refusal) order.refusal = std::move(why);
}

}  // namespace

/// `each`: the options of each entry, whose type selects the operation. `ids`: how many consecutive ids the call takes;
/// the keys of a `get_many` have one each.
template <class Options>
flow::BulkOrder ClientCore::order_of(Options each, std::uint64_t ids) {
  constexpr bool reads = std::is_same_v<Options, GetOptions>;
  flow::BulkOrder order;
  order.id = next_operation_.fetch_add(ids, std::memory_order_relaxed);
  order.effect = reads ? core::Effect::read : core::Effect::write;
  order.kind = reads                                 ? OperationKind::get
               : std::is_same_v<Options, PutOptions> ? OperationKind::put
                                                     : OperationKind::remove;
  order.timeout = std::min(each.timeout.value_or(options_.timeout), max_duration);
  order.prefix_bytes = options_.key_prefix.size();
  // `flow::Bulk` sets the times of the request, so the drafts need no clock.
  const client::Drafts untimed{options_, TimePoint{}};
  order.check = [this, untimed, each](const KeyValue& entry) -> Result<std::uint32_t> {
    client::Draft draft = draft_of(untimed, entry, each);
    if (draft.invalid) return tl::make_unexpected(std::move(*draft.invalid));
    return session_.leader_table().shard_of(draft.request);
  };
  order.encode = [this, untimed, each, first = order.id, trace = forked() ? nullptr : trace()](const KeyValue& entry,
                                                                                               std::uint64_t index) {
    client::Draft draft = draft_of(untimed, entry, each);
    draft.request.id = core::OpId{reads ? first + index : next_operation_.fetch_add(1, std::memory_order_relaxed)};
    draft.request.trace = trace;
    if constexpr (!reads) draft.request.may_apply_twice = each.repeatable.value_or(true);
    draft.request.payload = std::make_shared<const std::string>(draft.encode());
    return std::move(draft.request);
  };
  return order;
}

std::uint64_t ClientCore::put_many(EntrySource source, BulkOptions options, BulkCallback callback) {
  flow::BulkOrder order = order_of(PutOptions{.timeout = options.timeout,
                                              .ttl = options.ttl,
                                              .repeatable = options.repeatable,
                                              .unenforced = options.unenforced},
                                   1);
  refuse_with(order, client::check_ttl("BulkOptions::ttl", options.ttl, options.unenforced));
  return write_many(std::move(order), std::move(source), std::move(options), std::move(callback));
}

std::uint64_t ClientCore::remove_many(KeySource keys, BulkOptions options, BulkCallback callback) {
  EntrySource source{without_values(keys.entries_)};
  if (keys.next_) {
    source.next_ = [next = std::move(keys.next_)]() mutable -> Result<std::optional<KeyValue>> {
      Result<std::optional<std::string>> key = next();
      if (!key) return tl::make_unexpected(std::move(key.error()));
      return *key ? std::optional{KeyValue{std::move(**key), std::string{}}} : std::nullopt;
    };
  }
  if (keys.ask_) {
    source.ask_ = [ask = std::move(keys.ask_)](Supply<KeyValue> answer) mutable {
      ask([answer = std::move(answer)](const Result<std::vector<std::string>>& supplied) mutable {
        if (!supplied) return answer(tl::make_unexpected(supplied.error()));
        answer(without_values(*supplied));
      });
    };
  }
  flow::BulkOrder order = order_of(RemoveOptions{.timeout = options.timeout, .repeatable = options.repeatable}, 1);
  return write_many(std::move(order), std::move(source), std::move(options), std::move(callback));
}

std::uint64_t ClientCore::write_many(flow::BulkOrder order, EntrySource source, BulkOptions options,
                                     BulkCallback callback) {
  if (const auto deadline = client::deadline_of(options.timeout, std::nullopt, options_.timeout, now()); !deadline)
    refuse_with(order, deadline.error());
  if (options.max_failures == 0)
    refuse_with(order, util::invalid_option("BulkOptions::max_failures", "must be at least 1"));
  order.repeatable = options.repeatable.value_or(true);
  order.max_failures = options.max_failures;
  order.entries = std::move(source.entries_);
  order.next = std::move(source.next_);
  if (source.ask_)
    order.ask = [this, id = order.id, ask = std::move(source.ask_)]() mutable { ask(Answer{weak_from_this(), id}); };
  order.progress = std::move(options.progress);
  ScopeMember* const member = tie_to(options.scope, callback);
  order.callback = std::move(callback);
  return start_bulk(std::move(order), member);
}

std::uint64_t ClientCore::get_many(const Keys& keys, GetOptions options, GetManyCallback callback) {
  ScopeMember* const member = tie_to(options.scope, callback);
  const auto deadline = client::deadline_of(options.timeout, options.deadline, options_.timeout, now());
  flow::BulkOrder order = order_of(options, std::max<std::size_t>(keys.size(), 1));
  order.deadline = options.timeout && deadline ? *deadline : options.deadline;
  order.entries = without_values(keys);
  Found found(keys.size());
  order.found = found.data();
  order.callback = [found = std::move(found), callback = std::move(callback)](const BulkResult& result) mutable {
    add_errors(found, result);
    if (callback) callback(std::move(found));
  };
  const std::uint64_t id = start_bulk(std::move(order), member);
  return keys.size() == 0 ? 0 : id;
}

std::uint64_t ClientCore::start_bulk(flow::BulkOrder order, ScopeMember* member) {
  if (forked()) refuse_with(order, closed_by_fork());
  if (member != nullptr) {
    // A scope that ends on another thread cancels the call only in a later turn.
    order.is_abandoned = [member] { return member->scope_ended(); };
    if (member->scope_ended()) refuse_with(order, scope_ended());
  }
  for (const KeyValue& entry : order.entries) order.admitted_bytes += entry.first.size() + entry.second.size();
  if (!admission_.try_admit_bulk(order.effect, order.admitted_bytes)) {
    refuse_with(order, util::make_error(ErrorCode::overloaded,
                                        "too many bulk calls are pending; wait for one, or use a source"));
    order.entries = std::vector<KeyValue>{};
  }
  const std::uint64_t id = order.refusal ? 0 : order.id;
  enter([this, member, order = std::move(order)](Context context) mutable {
    if (context == Context::after_close || shutdown_.begun()) refuse_with(order, closed_error());
    if (context == Context::on_loop) {
      if (!join(member, {Tied::Kind::operation, order.id})) refuse_with(order, scope_ended());
      return flow_.bulks().add(std::move(order), now());
    }
    admission_.release_bulk(order.effect, order.admitted_bytes);
    BulkResult result;
    result.stopped = std::move(order.refusal);
    if (order.callback) order.callback(std::move(result));
  });
  return id;
}

void ClientCore::supply(std::uint64_t id, Result<std::vector<KeyValue>> entries) {
  enter_later([this, id, entries = std::move(entries)](Context context) mutable {
    if (context == Context::on_loop) flow_.bulks().on_supplied(id, std::move(entries));
  });
}

}  // namespace norikv::detail
