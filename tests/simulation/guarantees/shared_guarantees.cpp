#include "simulation/guarantees/shared_guarantees.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include <norikv/routing.hpp>

#include "simulation/codec.hpp"
#include "util/own_keys.hpp"
#include "util/text.hpp"

namespace norikv::simulation {
namespace {

// As the manual says.
constexpr std::size_t measuring_keys_per_shard = 64;
// The others take the lock from a client that is frozen for longer, whose openings go on in the server.
constexpr Duration harmless_freeze = std::chrono::seconds{1};
// A client that may not write relies on a read of the lock for half a second. The rest is for two round trips.
constexpr Duration time_to_notice_lock = std::chrono::milliseconds{750};

}  // namespace

std::optional<std::uint32_t> recorded_in(const std::string& lock) {
  constexpr std::string_view field = ";shards=";
  const std::size_t found = lock.find(field);
  if (found == std::string::npos) return std::nullopt;
  return static_cast<std::uint32_t>(std::stoul(lock.substr(found + field.size())));
}

void SharedGuarantees::fail(std::string check, std::string detail) {
  if (!violation_) violation_ = Violation{Violation::Kind::guarantee, std::move(check), std::move(detail)};
}

// --- one client ---

std::uint64_t SharedGuarantees::OfClient::on_asked(OperationKind kind, std::string key,
                                                   std::optional<std::size_t> bulk) {
  const bool updates = kind == OperationKind::update;
  if (updates) all_.updated_keys_.insert(key);
  asked_.push_back({.kind = kind, .key = std::move(key), .repeatable = !updates, .bulk = bulk});
  return asked_.size() - 1;
}

std::shared_ptr<ServerRecord> SharedGuarantees::OfClient::on_call(const core::Call& call) {
  testing::Write write = decode_request(call.method, *call.payload + call.suffix).value().write;
  const Request& request =
      all_.requests_.emplace_back(Request{client_, traced_in(call.metadata), writes(call.method), std::move(write.key),
                                          std::move(write.value), std::make_shared<ServerRecord>()});
  if (!request.writes || (request.operation && asked_.at(*request.operation).key == request.key)) return request.record;
  all_.check_own_write(request);
  if (const std::size_t owner = request.value.find("owner="); owner != std::string::npos)
    owner_field_ = request.value.substr(owner, request.value.find(';', owner) + 1 - owner);
  return request.record;
}

void SharedGuarantees::OfClient::on_warning(const WarningEvent& event) {
  if (event.kind != WarningKind::opening_without_lock) return;
  if (may_write_) fail("without-lock", fmt::format("client {} may write, but has given up the lock", client_));
  if (std::exchange(warned_at_, all_.restarts_) == all_.restarts_)
    fail("warning", fmt::format("client {} warns twice of the lock, without a restart in between", client_));
}

// --- own keys ---

void SharedGuarantees::check_own_write(const Request& write) {
  if (write.key == util::lock_key) {
    const std::optional<std::uint32_t> recorded = recorded_in(write.value);
    if (recorded && recorded != scenario_.cluster.total_shards && recorded != former_number_)
      fail("wrong-record", fmt::format("client {} writes {}", write.client, write.value));
    return;
  }
  if (!write.key.starts_with(util::own_key_prefix))
    return fail("request", "no user has asked for this write of " + write.key);
  const std::uint32_t shard = shard_of(write.key, scenario_.cluster.total_shards);
  if (!is_beside_updated_key(write.key))
    fail("own-keys", fmt::format("client {} measures shard {}, which has no conditional write", write.client, shard));
  std::set<std::string>& keys = measuring_keys_[shard];
  keys.insert(write.key);
  if (keys.size() > measuring_keys_per_shard) fail("own-keys", fmt::format("shard {} has too many own keys", shard));
}

/// A client goes by a wrong record until a view disproves it.
bool SharedGuarantees::is_beside_updated_key(const std::string& key) const {
  return std::ranges::any_of(updated_keys_, [&](const std::string& updated) {
    const auto share_shard = [&](std::uint32_t total) { return shard_of(key, total) == shard_of(updated, total); };
    return share_shard(scenario_.cluster.total_shards) || (former_number_ && share_shard(*former_number_));
  });
}

std::set<std::string> SharedGuarantees::measuring_keys(std::size_t client) const {
  std::set<std::string> keys;
  for (const Request& request : requests_) {
    if (request.client == client && request.key.starts_with(util::own_key_prefix)) keys.insert(request.key);
  }
  keys.erase(std::string{util::lock_key});
  return keys;
}

void SharedGuarantees::check_is_removed(std::size_t client, const std::string& key,
                                        const std::optional<std::string>& value) {
  const auto has_stored_it = [&](const Request& each) {
    return each.client == client && each.writes && each.key == key && each.value == value;
  };
  if (std::ranges::any_of(requests_, has_stored_it))
    fail("own-key-left", fmt::format("client {} was closed, and has left the key {}", client, key));
}

void SharedGuarantees::check_lock_is_left(std::size_t client, const std::optional<std::string>& lock) {
  const std::string& owner = clients_[client].owner_field_;
  if (lock && !lock->contains("state=free;") && !owner.empty() && lock->contains(owner))
    fail("lock-left", fmt::format("client {} was closed, and has left the lock at {}", client, *lock));
}

// --- openings ---

void SharedGuarantees::on_freeze(std::size_t client, Duration time) {
  clients_[client].freezes_[agenda_.now()] = agenda_.now() + time;
}

void SharedGuarantees::check_openings() {
  std::vector<const Request*> openings;
  for (const Request& request : requests_) {
    if (request.record->opening_began) openings.push_back(&request);
    if (request.record->is_opening_cancelled && !clients_[request.client].was_killed_ && !was_overtaken(request))
      return fail("opening-cancelled", fmt::format("client {} cancels the opening by {}", request.client, request.key));
  }
  std::ranges::stable_sort(openings, {}, [](const Request* each) { return *each->record->opening_began; });
  std::map<std::uint32_t, std::vector<const Request*>> earlier;  // by shard
  for (const Request* const second : openings) {
    const std::uint32_t shard = shard_of(second->key, scenario_.cluster.total_shards);
    const TimePoint began = *second->record->opening_began;
    for (const Request* const first : earlier[shard]) {
      if (first->record->opening_ended.value_or(TimePoint::max()) <= began || may_overlap(*first, *second)) continue;
      return fail("opened-twice",
                  fmt::format("client {} opens shard {} with {}, {} after client {} has begun that", second->client,
                              shard, second->key, util::to_text(began - *first->record->opening_began), first->client));
    }
    earlier[shard].push_back(second);
  }
}

/// Whether another request has opened the shard during this opening. The server would replace the open shard with the
/// second one, so the client is right to cancel it.
bool SharedGuarantees::was_overtaken(const Request& opening) const {
  const std::uint32_t total = scenario_.cluster.total_shards;
  const ServerRecord& own = *opening.record;
  return std::ranges::any_of(requests_, [&](const Request& each) {
    const ServerRecord& other = *each.record;
    const bool has_finished = other.opening_ended && !other.is_opening;
    return has_finished && other.opening_ended >= own.opening_began && other.opening_ended <= own.opening_ended &&
           shard_of(each.key, total) == shard_of(opening.key, total);
  });
}

/// Without a record, a client takes no lock if exactly as many shards are open as its hint says.
bool SharedGuarantees::may_trust_wrong_hint(const Request& request) const {
  const std::uint32_t total = scenario_.cluster.total_shards;
  const std::uint32_t hint = clients_[request.client].number_.value_or(total);
  std::set<std::uint32_t> open{0};
  for (const Request& each : requests_) {
    const std::uint32_t shard = shard_of(each.key, total);
    if (shard < hint && each.record->opening_ended.value_or(TimePoint::max()) <= request.record->opening_began)
      open.insert(shard);
  }
  return hint > 1 && hint < total && open.size() == hint;
}

/// The cases in which the manual promises nothing.
bool SharedGuarantees::may_overlap(const Request& first, const Request& second) const {
  if (first.client == second.client) return false;
  const TimePoint first_began = *first.record->opening_began;
  const TimePoint second_began = *second.record->opening_began;
  if (!clients_[first.client].may_write_ || may_trust_wrong_hint(first) || may_trust_wrong_hint(second)) return true;
  // A client that may not write opens a shard when it has found the lock free. A freeze can make that finding old.
  const auto delays_notice = [&](const auto& freeze) {
    const auto is_later_read = [&](const Request& each) {
      return each.client == second.client && each.key == util::lock_key && !each.writes &&
             each.record->served > freeze.second && each.record->served < second_began;
    };
    return freeze.first < first_began + time_to_notice_lock && second_began < freeze.second + time_to_notice_lock &&
           std::ranges::none_of(requests_, is_later_read);
  };
  const OfClient& later = clients_[second.client];
  if (!later.may_write_ &&
      (second_began < first_began + time_to_notice_lock || std::ranges::any_of(later.freezes_, delays_notice)))
    return true;
  return std::ranges::any_of(clients_[first.client].freezes_, [&](const auto& freeze) {
    const auto& [from, to] = freeze;
    return to > first_began && std::min(to, second_began) > from + harmless_freeze;
  });
}

}  // namespace norikv::simulation
