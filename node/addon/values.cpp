#include "values.hpp"

#include <charconv>
#include <chrono>
#include <utility>

namespace norikv::node {
namespace {

/// Converts an empty string to null, JavaScript's convention for "none".
napi_value text_or_null(napi_env env, const std::string& text) { return text.empty() ? null(env) : to_js(env, text); }

napi_value latency(napi_env env, const LatencyHistogram& histogram) {
  return Object{env}
      .set("count", histogram.count)
      .set("mean", histogram.mean())
      .set("p50", histogram.quantile(0.5))
      .set("p99", histogram.quantile(0.99))
      .set("max", histogram.max)
      .value();
}

napi_value node_stats(napi_env env, const NodeStats& node) {
  return Object{env}
      .set("address", node.node)
      .set("health", to_string(node.health))
      .set("inFlight", std::uint64_t{node.in_flight})
      .value();
}

Object member_object(napi_env env, const MemberView& member) {
  return Object{env}
      .set("id", member.id)
      .set("address", member.address)
      .set("state", to_string(member.state))
      .set("reportedBy", member.reported_by);
}

/// The name that an `Error::option` has in JavaScript. Most options have the name of their field, in camel case.
std::string name_of(std::string_view option) {
  if (option == "LimitOptions::entry_bytes") return "maxEntrySize";
  if (option == "TokenOptions::allow_plaintext") return "allowPlaintextToken";
  if (option == "TlsOptions::certificate") return "tls.cert";
  if (option == "BreakerOptions::open") return "retry.breaker.open";
  std::string name = option.starts_with("TlsOptions::") ? "tls." : option.starts_with("RetryOptions::") ? "retry." : "";
  bool begins_word = false;
  for (const char letter : option.substr(option.rfind(':') + 1)) {
    if (letter != '_') name += begins_word ? static_cast<char>(letter - 'a' + 'A') : letter;
    begins_word = letter == '_';
  }
  return name;
}

}  // namespace

bool is(napi_env env, napi_value value, napi_valuetype type) {
  napi_valuetype found = napi_undefined;
  return napi_typeof(env, value, &found) == napi_ok && found == type;
}

Bytes::Bytes(napi_env env, napi_value value) {
  std::size_t size = 0;
  if (is(env, value, napi_string)) {
    check(env, napi_get_value_string_utf8(env, value, short_.data(), short_.size(), &size));
    view_ = {short_.data(), size};
    if (size + 4 >= short_.size()) {  // may have been truncated before a character of up to four bytes
      check(env, napi_get_value_string_utf8(env, value, nullptr, 0, &size));
      long_.resize(size + 1);
      check(env, napi_get_value_string_utf8(env, value, long_.data(), long_.size(), &size));
      view_ = {long_.data(), size};
    }
    valid_ = true;
    return;
  }
  if (napi_is_buffer(env, value, &valid_) != napi_ok || !valid_) return;
  void* data = nullptr;
  check(env, napi_get_buffer_info(env, value, &data, &size));
  if (size != 0) view_ = {static_cast<const char*>(data), size};
}

std::string text(napi_env env, napi_value value) {
  return is(env, value, napi_string) ? std::string{Bytes{env, value}.view()} : std::string{};
}

double number(napi_env env, napi_value value) {
  double result = 0;
  return napi_get_value_double(env, value, &result) == napi_ok ? result : 0;
}

std::uint32_t whole(napi_env env, napi_value value) {
  std::uint32_t result = 0;
  return napi_get_value_uint32(env, value, &result) == napi_ok ? result : 0;
}

std::optional<Duration> milliseconds(napi_env env, napi_value value) {
  if (!is(env, value, napi_number)) return std::nullopt;
  const std::chrono::duration<double, std::milli> time{number(env, value)};
  // Negative values and NaN are left for the client to reject; Infinity means no limit.
  if (!(time.count() >= 0)) return Duration{-1};
  if (time >= max_duration) return Duration::max();
  return std::chrono::ceil<Duration>(time);
}

std::optional<bool> flag(napi_env env, napi_value value) {
  bool result = false;
  return napi_get_value_bool(env, value, &result) == napi_ok ? std::optional{result} : std::nullopt;
}

bool truth(napi_env env, napi_value value) { return flag(env, value).value_or(false); }

napi_value property(napi_env env, napi_value object, const char* name) {
  if (!is(env, object, napi_object)) return nullptr;
  napi_value value = nullptr;
  check(env, napi_get_named_property(env, object, name, &value));
  return value;
}

std::vector<std::string> texts(napi_env env, napi_value array) {
  std::vector<std::string> result;
  std::uint32_t count = 0;
  check(env, napi_get_array_length(env, array, &count));
  for (std::uint32_t index = 0; index < count; ++index) {
    napi_value item = nullptr;
    check(env, napi_get_element(env, array, index, &item));
    result.emplace_back(Bytes{env, item}.view());
  }
  return result;
}

napi_value null(napi_env env) {
  napi_value value = nullptr;
  check(env, napi_get_null(env, &value));
  return value;
}

napi_value to_js(napi_env env, std::string_view text) {
  napi_value value = nullptr;
  check(env, napi_create_string_utf8(env, text.data(), text.size(), &value));
  return value;
}

napi_value to_js(napi_env env, const char* text) { return to_js(env, std::string_view{text}); }

napi_value to_js(napi_env env, bool flag) {
  napi_value value = nullptr;
  check(env, napi_get_boolean(env, flag, &value));
  return value;
}

napi_value to_js(napi_env env, double number) {
  napi_value value = nullptr;
  check(env, napi_create_double(env, number, &value));
  return value;
}

napi_value to_js(napi_env env, std::uint64_t number) { return to_js(env, static_cast<double>(number)); }
napi_value to_js(napi_env env, std::uint32_t number) { return to_js(env, static_cast<double>(number)); }

napi_value to_js(napi_env env, Duration duration) {
  return to_js(env, std::chrono::duration<double, std::milli>{duration}.count());
}

napi_value to_js(napi_env env, const std::vector<std::string>& texts) {
  return list(env, texts, [env](const std::string& text) { return to_js(env, text); });
}

napi_value buffer(napi_env env, std::string_view bytes) {
  napi_value value = nullptr;
  check(env, napi_create_buffer_copy(env, bytes.size(), bytes.data(), nullptr, &value));
  return value;
}

std::string version_text(Version version) { return std::to_string(version.term) + ':' + std::to_string(version.index); }

std::optional<Version> parse_version(std::string_view text) {
  Version version;
  const char* const end = text.data() + text.size();
  const auto term = std::from_chars(text.data(), end, version.term);
  if (term.ec != std::errc{} || term.ptr == end || *term.ptr != ':') return std::nullopt;
  const auto index = std::from_chars(term.ptr + 1, end, version.index);
  if (index.ec != std::errc{} || index.ptr != end) return std::nullopt;
  return version;
}

napi_value to_js(napi_env env, const Error& error) {
  const auto attempt = [&](const Attempt& it) {
    return Object{env}
        .set("node", it.node)
        .set("code", to_string(it.outcome))
        .set("detail", it.detail)
        .set("duration", it.duration)
        .value();
  };
  return Object{env}
      .set("code", to_string(error.code))
      .set("message", error.option.empty() ? error.message : name_of(error.option) + " " + error.problem)
      .set("reason", error.cause == ErrorCause::none ? null(env) : to_js(env, to_string(error.cause)))
      .set("node", text_or_null(env, error.node))
      .set("shard", error.shard ? to_js(env, *error.shard) : null(env))
      .set("maybeApplied", error.maybe_applied)
      .set("advice", to_string(error.advice()))
      .set("attempts", list(env, error.attempts, attempt))
      .value();
}

napi_value throw_error(napi_env env, const Error& error) {
  check(env, napi_throw(env, to_js(env, error)));
  return nullptr;
}

napi_value to_js(napi_env env, const ClusterView& cluster) {
  const auto node = [env](const NodeView& it) {
    return Object{env}
        .set("address", it.address)
        .set("id", text_or_null(env, it.id))
        .set("health", to_string(it.health))
        .value();
  };
  napi_value leaders = nullptr;
  check(env, napi_create_array_with_length(env, cluster.shards.size(), &leaders));
  for (std::uint32_t shard = 0; shard < cluster.shards.size(); ++shard) {
    const NodeView* leader = cluster.leader_of(shard);
    check(env, napi_set_element(env, leaders, shard, leader == nullptr ? null(env) : to_js(env, leader->address)));
  }
  const auto member = [env](const MemberView& it) { return member_object(env, it).value(); };
  return Object{env}
      .set("nodes", list(env, cluster.nodes, node))
      .set("leaders", leaders)
      .set("totalShards", cluster.total_shards)
      .set("totalShardsInDoubt", cluster.total_shards_in_doubt)
      .set("members", list(env, cluster.members, member))
      .value();
}

napi_value to_js(napi_env env, const Stats& stats, const LatencyHistogram& queue_time) {
  return Object{env}
      .set("succeeded", stats.succeeded)
      .set("failed", stats.failed)
      .set("retries", stats.retries)
      .set("attempts", stats.attempts)
      .set("replacedWritesRepeated", stats.replaced_writes_repeated)
      .set("replacedWritesGivenUp", stats.replaced_writes_given_up)
      .set("overwritesDetected", stats.overwrites_detected)
      .set("overwritesRepaired", stats.overwrites_repaired)
      .set("pending", std::uint64_t{stats.operations})
      .set("reads", latency(env, stats.reads))
      .set("writes", latency(env, stats.writes))
      .set("queueTime", latency(env, queue_time))
      .set("nodes", list(env, stats.nodes, [env](const NodeStats& node) { return node_stats(env, node); }))
      .value();
}

napi_value to_js(napi_env env, const TopologyEvent& event) {
  const auto change = [env](const LeaderChange& it) {
    return Object{env}
        .set("shard", it.shard)
        .set("before", text_or_null(env, it.before))
        .set("after", text_or_null(env, it.after))
        .value();
  };
  return Object{env}
      .set("cause", event.cause)
      .set("nodesAdded", event.nodes_added)
      .set("nodesRemoved", event.nodes_removed)
      .set("nodesChanged", event.nodes_changed)
      .set("leadersChanged", list(env, event.leaders_changed, change))
      .value();
}

napi_value to_js(napi_env env, const MemberEvent& event) {
  return member_object(env, event.member)
      .set("change", to_string(event.change))
      .set("replay", event.kind == EventKind::replay)
      .value();
}

napi_value to_js(napi_env env, const MemberListEvent& event) {
  return list(env, event.members, [env](const MemberView& member) { return member_object(env, member).value(); });
}

napi_value to_js(napi_env env, const AvailabilityEvent& event) {
  return Object{env}.set("state", to_string(event.state)).set("reason", event.reason).value();
}

napi_value to_js(napi_env env, const ConnectionEvent& event) {
  return Object{env}.set("node", event.node).set("state", to_string(event.state)).set("detail", event.detail).value();
}

napi_value to_js(napi_env env, const WarningEvent& event) {
  return Object{env}
      .set("kind", to_string(event.kind))
      .set("message", event.message)
      .set("node", text_or_null(env, event.node))
      .set("shard", event.shard)
      .value();
}

}  // namespace norikv::node
