#include <string>

#include "fuzz/property.hpp"
#include "fuzz/quiet_protobuf.hpp"
#include "norikv.pb.h"
#include "wire/vectors.hpp"
#include "wire/wire.hpp"

// Server replies: every decoder gets the same bytes. A successful result agrees with protobuf's and is no larger than
// the reply.
namespace {

using namespace norikv;
using namespace norikv::wire;
using norikv::fuzz::require;

template <class Message>
Message parsed(std::string_view reply) {
  Message message;
  require(message.ParseFromArray(reply.data(), static_cast<int>(reply.size())));
  return message;
}

template <class Message>
bool is_version_of(const Message& message, Version version) {
  return message.has_version() && message.version().term() == version.term &&
         message.version().index() == version.index;
}

void check_keys(std::string_view reply) {
  if (const auto put = decode_put(reply)) require(is_version_of(parsed<v1::PutResponse>(reply), *put));
  if (const auto removed = decode_remove(reply)) require(is_version_of(parsed<v1::DeleteResponse>(reply), *removed));
  const auto found = decode_get(std::string{reply});
  if (!found) return;
  const auto message = parsed<v1::GetResponse>(reply);
  require(message.value() == (*found ? (*found)->value : std::string{}));
  require(*found ? is_version_of(message, (*found)->version) : !message.has_version());
}

void check_shard(std::string_view reply) {
  const auto shard = decode_shard(reply);
  if (!shard) return;
  const auto message = parsed<v1::ShardInfo>(reply);
  require(shard->id == message.id() && !shard->replicas.empty());
  require(shard->replicas.size() == static_cast<std::size_t>(message.replicas_size()));
}

void check_vectors(std::string_view reply) {
  if (const auto created = decode_index_created(reply))
    require(created->created == parsed<v1::CreateVectorIndexResponse>(reply).created());
  if (const auto dropped = decode_index_dropped(reply))
    require(dropped->dropped == parsed<v1::DropVectorIndexResponse>(reply).dropped());
  if (const auto removed = decode_vector_removed(reply))
    require(removed->removed == parsed<v1::VectorDeleteResponse>(reply).deleted());
  if (const auto inserted = decode_inserted(reply))
    require(is_version_of(parsed<v1::VectorInsertResponse>(reply), inserted->version));
  if (const auto vector = decode_vector(reply); vector && *vector)
    require(!(*vector)->empty() && (*vector)->size() * sizeof(float) <= reply.size());
  const auto found = decode_matches(reply);
  if (!found) return;
  require(found->search_time >= Duration{0} && found->search_time <= max_duration);
  std::size_t numbers = 0;
  for (const VectorMatch& match : found->matches) {
    require(!match.id.empty());
    numbers += match.vector.size();
  }
  require(numbers * sizeof(float) <= reply.size());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view reply = fuzz::text_of(data, size);
  check_keys(reply);
  check_shard(reply);
  check_vectors(reply);
  return 0;
}
