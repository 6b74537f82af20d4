#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include <norikv/vectors.hpp>

#include "client.hpp"
#include "options.hpp"
#include "values.hpp"

// The calls of src/vectors.ts.
namespace norikv::node {
namespace {

/// The components of a Float32Array, until JavaScript runs again.
std::span<const float> components(napi_env env, napi_value array) {
  std::size_t size = 0;
  void* data = nullptr;
  check(env, napi_get_typedarray_info(env, array, nullptr, &size, &data, nullptr, nullptr));
  return {static_cast<const float*>(data), size};
}

napi_value float_array(napi_env env, std::span<const float> vector) {
  napi_value memory = nullptr, array = nullptr;
  void* data = nullptr;
  if (!check(env, napi_create_arraybuffer(env, vector.size_bytes(), &data, &memory))) return nullptr;
  std::copy(vector.begin(), vector.end(), static_cast<float*>(data));
  check(env, napi_create_typedarray(env, napi_float32_array, vector.size(), memory, 0, &array));
  return array;
}

VectorIndex vector_index(napi_env env, napi_value request) {
  return {.dimensions = whole(env, property(env, request, "dimensions")),
          .distance = enumerator(env, property(env, request, "distance"),
                                 {Distance::euclidean, Distance::cosine, Distance::inner_product}),
          .type = enumerator(env, property(env, request, "type"), {IndexType::hnsw, IndexType::brute_force})};
}

struct VectorResult {
  napi_value operator()(napi_env env, const IndexCreated& it) const { return to_js(env, it.created); }
  napi_value operator()(napi_env env, const IndexDropped& it) const { return to_js(env, it.dropped); }
  napi_value operator()(napi_env env, const VectorInserted& it) const { return to_js(env, version_text(it.version)); }
  napi_value operator()(napi_env env, const VectorRemoved& it) const { return to_js(env, it.removed); }
  napi_value operator()(napi_env env, const std::optional<std::vector<float>>& it) const {
    return it ? float_array(env, *it) : null(env);
  }
  napi_value operator()(napi_env env, const VectorMatches& it) const {
    return list(env, it.matches, [env](const VectorMatch& match) {
      Object object{env};
      object.set("id", match.id).set("distance", double{match.distance});
      if (!match.vector.empty()) object.set("vector", float_array(env, match.vector));
      return object.value();
    });
  }
};

}  // namespace

napi_value NativeClient::vectors(const Arguments& arguments) {
  const auto field = [&](const char* key) { return property(env_, arguments[0], key); };
  const std::string method = text(env_, field("method")), name = text(env_, field("name")),
                    id = text(env_, field("id"));
  const auto timeout = milliseconds(env_, arguments[1]);
  const napi_value call_id = arguments[2];
  const Consistency level = consistency(env_, field("consistency"));
  const VectorWriteOptions write{.timeout = timeout, .idempotency_key = idempotency_key(env_, field("idempotencyKey"))};
  const Vectors service = client_->vectors();
  const VectorResult convert;

  if (method == "createIndex") {
    return start<IndexCreated>(call_id, convert, [&](auto done) {
      return service.create_index(name, vector_index(env_, arguments[0]), write, done);
    });
  }
  if (method == "dropIndex")
    return start<IndexDropped>(call_id, convert, [&](auto done) { return service.drop_index(name, write, done); });
  if (method == "insert") {
    return start<VectorInserted>(call_id, convert, [&](auto done) {
      return service.insert(name, id, components(env_, field("vector")), write, done);
    });
  }
  if (method == "remove")
    return start<VectorRemoved>(call_id, convert, [&](auto done) { return service.remove(name, id, write, done); });
  if (method == "search") {
    const VectorSearchOptions options{
        .timeout = timeout, .consistency = level, .include_vectors = truth(env_, field("includeVectors"))};
    return start<VectorMatches>(call_id, convert, [&](auto done) {
      return service.search(name, components(env_, field("vector")), whole(env_, field("k")), options, done);
    });
  }
  return start<std::optional<std::vector<float>>>(call_id, convert, [&](auto done) {
    return service.get(name, id, {.timeout = timeout, .consistency = level}, done);
  });
}

}  // namespace norikv::node
