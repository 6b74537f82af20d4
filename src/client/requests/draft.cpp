#include "client/requests/draft.hpp"

#include <memory>
#include <utility>

#include <norikv/routing.hpp>

#include "client/requests/service_validation.hpp"
#include "client/requests/validation.hpp"
#include "core/shards/given_shards.hpp"
#include "util/random.hpp"

namespace norikv::client {

namespace {

// The server keeps all vectors in one Raft group, that of shard 0.
constexpr std::uint32_t vector_shard = 0;

Draft of_shard(wire::Method method, std::uint32_t shard, std::size_t bytes) {
  Draft draft;
  draft.request.method = method;
  draft.request.shard = shard;
  draft.request.ticket.bytes = bytes;
  return draft;
}

Draft of_index(wire::Method method, std::string_view name, std::size_t more_bytes) {
  Draft draft = of_shard(method, vector_shard, name.size() + more_bytes);
  draft.check(check_namespace(name));
  return draft;
}

// Writes of one vector keep their order.
std::uint64_t hash_of(std::string_view name, std::string_view id) { return key_hash(name) * 31 + key_hash(id); }

template <class Options>
void set_consistency(Draft& draft, std::string_view field, const Options& options) {
  draft.request.consistency = options.consistency;
  if (!options.consistency_text) return;
  draft.request.consistency_text = options.consistency_text;
  draft.check(check_text_option(field, *options.consistency_text));
}

core::Conditional read_first(core::Conditional::Kind kind, std::string_view key) {
  core::Conditional conditional;
  conditional.kind = kind;
  conditional.key = key;
  return conditional;
}

struct Encoder {
  std::string_view automatic_key;

  std::string operator()(std::monostate) const { return {}; }
  std::string operator()(Draft::Get get) const { return wire::encode_get(get.key); }
  template <class Message>
  std::string operator()(Message message) const {
    if constexpr (requires { message.idempotency_key; }) {
      if (!automatic_key.empty()) message.idempotency_key = automatic_key;
    }
    return wire::encode(message);
  }
};

}  // namespace

std::string Draft::encode() const {
  const bool is_automatic = request.has_idempotency_key && !request.user_idempotency_key;
  const std::string automatic_key = is_automatic ? util::random_token() : std::string{};
  return std::visit(Encoder{automatic_key}, message);
}

template <class Options>
void Drafts::finish(Draft& draft, const Options& options) const {
  draft.scope = options.scope;
  Result<TimePoint> deadline = deadline_of(options.timeout, options.deadline, client_.timeout, now_);
  if (!deadline) return draft.check(std::move(deadline.error()));
  draft.request.submitted = now_;
  draft.request.deadline = *deadline;
  // Not `overloaded`: there will never be room for it.
  if (draft.request.ticket.bytes > client_.limits.bytes)
    draft.check(invalid("the operation is larger than the client's byte limit"));
}

void Drafts::set_idempotency(Draft& draft, std::string_view field, const IdempotencyKey& key) const {
  draft.request.has_idempotency_key = key.is_set() || client_.writes.automatic_idempotency_keys;
  draft.request.user_idempotency_key = !key.text().empty();
  draft.request.ticket.bytes += key.text().size();
  draft.check(check_text_option(field, key.text()));
}

void Drafts::set_repeatable(Draft& draft, std::string_view field, std::optional<bool> repeatable) const {
  if (draft.request.is_plain_write()) {
    draft.request.may_overwrite = repeatable.value_or(client_.writes.repeatable);
    draft.request.may_apply_twice = draft.request.may_overwrite;
  } else if (repeatable.value_or(false)) {
    draft.check(invalid_option(field, "can't be combined with a precondition or your own idempotency key"));
  }
}

// --- keys ---

Draft Drafts::of_key(wire::Method method, std::string_view key) const {
  const std::string& prefix = client_.key_prefix;
  auto prefixed = prefix.empty() ? nullptr : std::make_unique<const std::string>(std::string{prefix}.append(key));
  const std::string_view stored = prefixed ? *prefixed : key;
  const std::uint64_t hash = key_hash(stored);
  Draft draft = of_shard(method, jump_hash(hash, core::first_shard_count(client_.total_shards)), stored.size());
  draft.request.key = hash;
  draft.key = stored;
  draft.prefixed_key = std::move(prefixed);
  draft.check(check_key(key, prefix));
  return draft;
}

Draft Drafts::get(std::string_view key, const GetOptions& options) const {
  Draft draft = of_key(wire::Method::get, key);
  draft.message = Draft::Get{draft.key};
  set_consistency(draft, "GetOptions::consistency_text", options);
  finish(draft, options);
  return draft;
}

Draft Drafts::put(std::string_view key, std::string_view value, const PutOptions& options) const {
  Draft draft = of_key(wire::Method::put, key);
  const Precondition precondition = options.precondition.value_or(Precondition{});
  draft.request.ticket.bytes += value.size();
  draft.request.expected = precondition.version;
  draft.check(check_value(value));
  draft.check(check_entry(draft.key.size(), value.size(), options.ttl, client_.limits.entry_bytes));
  draft.check(check_ttl("PutOptions::ttl", options.ttl, options.unenforced));
  if (options.precondition) draft.check(check_precondition("PutOptions::precondition", precondition));
  set_idempotency(draft, "PutOptions::idempotency_key", options.idempotency_key);
  finish(draft, options);
  if (draft.invalid) return draft;
  if (precondition.is_absent) draft.request.conditional = read_first(core::Conditional::Kind::absent, draft.key);
  set_repeatable(draft, "PutOptions::repeatable", options.repeatable);
  draft.request.ordered_by_key = options.ordered_by_key;
  draft.message = wire::PutRequest{draft.key, value, wire::ttl_in_milliseconds(options.ttl),
                                   options.idempotency_key.text(), precondition.version};
  return draft;
}

Draft Drafts::remove(std::string_view key, const RemoveOptions& options) const {
  Draft draft = of_key(wire::Method::remove, key);
  set_idempotency(draft, "RemoveOptions::idempotency_key", options.idempotency_key);
  if (options.precondition) {
    draft.check(check_remove_precondition(*options.precondition, options.unenforced));
    draft.request.expected = options.precondition->version;
    if (!draft.invalid) draft.request.conditional = read_first(core::Conditional::Kind::unchanged, draft.key);
  }
  set_repeatable(draft, "RemoveOptions::repeatable", options.repeatable);
  draft.request.ordered_by_key = options.ordered_by_key;
  draft.message = wire::RemoveRequest{draft.key, options.idempotency_key.text(), draft.request.expected};
  finish(draft, options);
  return draft;
}

Draft Drafts::update(std::string_view key, const UpdateOptions& options, const UpdateFunction& function) const {
  Draft draft = of_key(wire::Method::put, key);
  draft.check(check_update(options, static_cast<bool>(function)));
  set_idempotency(draft, "UpdateOptions::idempotency_key", options.idempotency_key);
  draft.request.conditional = read_first(core::Conditional::Kind::update, draft.key);
  draft.request.conditional->max_rounds = options.max_rounds;
  draft.request.conditional->allows_ttl = options.unenforced;
  finish(draft, options);
  return draft;
}

// --- vectors ---

void Drafts::finish_vector_write(Draft& draft, std::uint64_t hash, const VectorWriteOptions& options) const {
  draft.request.key = hash;
  set_idempotency(draft, "VectorWriteOptions::idempotency_key", options.idempotency_key);
  finish(draft, options);
}

Draft Drafts::create_index(std::string_view name, const VectorIndex& index, const VectorWriteOptions& options) const {
  Draft draft = of_index(wire::Method::vector_create_index, name, 0);
  draft.message = wire::CreateIndexRequest{name, index, options.idempotency_key.text()};
  draft.check(check_index(index));
  finish_vector_write(draft, key_hash(name), options);
  return draft;
}

Draft Drafts::drop_index(std::string_view name, const VectorWriteOptions& options) const {
  Draft draft = of_index(wire::Method::vector_drop_index, name, 0);
  draft.message = wire::DropIndexRequest{name, options.idempotency_key.text()};
  finish_vector_write(draft, key_hash(name), options);
  return draft;
}

Draft Drafts::insert_vector(std::string_view name, std::string_view id, std::span<const float> vector,
                            const VectorWriteOptions& options) const {
  Draft draft = of_index(wire::Method::vector_insert, name, id.size() + vector.size_bytes());
  draft.message = wire::InsertRequest{name, id, vector, options.idempotency_key.text()};
  draft.check(check_vector_id(id));
  draft.check(check_vector("vector", vector));
  finish_vector_write(draft, hash_of(name, id), options);
  return draft;
}

Draft Drafts::remove_vector(std::string_view name, std::string_view id, const VectorWriteOptions& options) const {
  Draft draft = of_index(wire::Method::vector_remove, name, id.size());
  draft.message = wire::RemoveVectorRequest{name, id, options.idempotency_key.text()};
  draft.check(check_vector_id(id));
  finish_vector_write(draft, hash_of(name, id), options);
  return draft;
}

Draft Drafts::search_vectors(std::string_view name, std::span<const float> query, std::uint32_t k,
                             const VectorSearchOptions& options) const {
  Draft draft = of_index(wire::Method::vector_search, name, query.size_bytes());
  draft.message = wire::SearchRequest{name, query, k, options.include_vectors};
  draft.check(check_vector("query", query));
  draft.check(check_k(k));
  set_consistency(draft, "consistency_text", options);
  finish(draft, options);
  return draft;
}

Draft Drafts::get_vector(std::string_view name, std::string_view id, const VectorGetOptions& options) const {
  Draft draft = of_index(wire::Method::vector_get, name, id.size());
  draft.message = wire::GetVectorRequest{name, id};
  draft.check(check_vector_id(id));
  set_consistency(draft, "consistency_text", options);
  finish(draft, options);
  return draft;
}

// --- administration ---

Draft Drafts::snapshot_shard(std::uint32_t shard, std::uint32_t shards, const AdminOptions& options) const {
  Draft draft = of_shard(wire::Method::snapshot_shard, shard, 0);
  draft.message = wire::ShardRequest{shard};
  draft.check(check_shard(shard, shards));
  finish(draft, options);
  return draft;
}

Draft Drafts::transfer_shard(std::uint32_t shard, std::uint32_t shards, std::string_view node_id,
                             const AdminOptions& options) const {
  Draft draft = of_shard(wire::Method::transfer_shard, shard, node_id.size());
  draft.message = wire::ShardRequest{shard, node_id};
  draft.check(check_shard(shard, shards));
  draft.check(check_node_id(node_id));
  finish(draft, options);
  return draft;
}

}  // namespace norikv::client
