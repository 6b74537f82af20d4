#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "client/client_core.hpp"
#include "client/refusals.hpp"

// Turns the arguments of `put_many`, `remove_many` and `get_many` into a `BulkCall`, on the user's thread.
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
  // A key is skipped only after a valid one has failed.
  const auto valid = std::ranges::find_if(
      result.failed, [](const auto& failed) { return failed.error.code != ErrorCode::invalid_argument; });
  const Error& cause = result.stopped || valid == result.failed.end() ? result.error() : valid->error;
  const auto skipped = tl::make_unexpected(client::make_error(cause.code, "not tried: " + cause.message));
  for (const BulkResult::NotTried& key : result.not_tried) found[key.index] = skipped;
  for (std::size_t index = result.taken; index < found.size(); ++index) found[index] = skipped;
}

}  // namespace

std::uint64_t ClientCore::put_many(EntrySource source, BulkOptions options, BulkCallback callback) {
  const PutOptions each{
      .timeout = options.timeout, .ttl = options.ttl, .repeatable = options.repeatable, .ordered_by_key = true};
  auto call = std::make_unique<BulkCall>(each, options_, options.max_failures);
  if (std::optional<Error> wrong = client::check_ttl("BulkOptions::ttl", options.ttl)) call->schedule.stop(*wrong);
  call->entries = std::move(source.entries_);
  call->next = std::move(source.next_);
  call->ask = std::move(source.ask_);
  return write_many(std::move(call), std::move(options), std::move(callback));
}

std::uint64_t ClientCore::remove_many(KeySource source, BulkOptions options, BulkCallback callback) {
  const RemoveOptions each{.timeout = options.timeout, .repeatable = options.repeatable, .ordered_by_key = true};
  auto call = std::make_unique<BulkCall>(each, options_, options.max_failures);
  call->entries = without_values(source.entries_);
  if (source.next_) {
    call->next = [next = std::move(source.next_)]() mutable -> std::optional<KeyValue> {
      std::optional<std::string> key = next();
      if (!key) return std::nullopt;
      return KeyValue{std::move(*key), std::string{}};
    };
  }
  if (source.ask_) {
    call->ask = [ask = std::move(source.ask_)](Supply<KeyValue> supply) mutable {
      ask([supply = std::move(supply)](const Result<std::vector<std::string>>& keys) mutable {
        if (!keys) return supply(tl::make_unexpected(keys.error()));
        supply(without_values(*keys));
      });
    };
  }
  return write_many(std::move(call), std::move(options), std::move(callback));
}

std::uint64_t ClientCore::write_many(std::unique_ptr<BulkCall> call, BulkOptions options, BulkCallback callback) {
  if (const auto deadline = client::deadline_of(options.timeout, std::nullopt, options_.timeout, now()); !deadline)
    call->schedule.stop(deadline.error());
  if (options.max_failures == 0) call->schedule.stop(client::invalid("BulkOptions::max_failures must be at least 1"));
  call->progress = std::move(options.progress);
  call->member = tie_to(options.scope, callback);
  call->callback = std::move(callback);
  return bulk_.submit(std::move(call), 1);
}

std::uint64_t ClientCore::get_many(const Keys& keys, GetOptions options, GetManyCallback callback) {
  ScopeMember* const member = tie_to(options.scope, callback);
  const auto deadline = client::deadline_of(options.timeout, options.deadline, options_.timeout, now());
  if (options.timeout && deadline) options.deadline = *deadline;
  auto call = std::make_unique<BulkCall>(std::move(options), options_, std::numeric_limits<std::size_t>::max());
  call->entries = without_values(keys);
  call->member = member;
  Found found(keys.size());
  call->found = found.data();
  call->callback = [found = std::move(found), callback = std::move(callback)](const BulkResult& result) mutable {
    add_errors(found, result);
    if (callback) callback(std::move(found));
  };
  const std::uint64_t id = bulk_.submit(std::move(call), std::max<std::size_t>(keys.size(), 1));
  return keys.size() == 0 ? 0 : id;
}

}  // namespace norikv::detail
