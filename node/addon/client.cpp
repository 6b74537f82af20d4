#include "client.hpp"

#include <memory>
#include <string>
#include <utility>

#include <norikv/detail/client_access.hpp>

#include "options.hpp"
#include "values.hpp"

namespace norikv::node {
namespace {

// Flags for the result of a get; must match src/native.ts.
constexpr std::uint32_t as_text = 1, with_version = 2;

napi_value entry(napi_env env, const std::optional<Entry>& found, std::uint32_t form) {
  if (!found) return null(env);
  const napi_value value =
      (form & as_text) != 0 ? to_js(env, std::string_view{found->value}) : buffer(env, found->value);
  if ((form & with_version) == 0) return value;
  return Object{env}.set("value", value).set("version", version_text(found->version)).value();
}

/// Null: the key must be missing. A string: the key must have this version; a malformed version matches no key.
std::optional<Precondition> precondition(napi_env env, napi_value given) {
  if (is(env, given, napi_null)) return absent;
  if (!is(env, given, napi_string)) return std::nullopt;
  return at(parse_version(text(env, given)).value_or(Version{}));
}

/// `NativeClient.settings` in src/native.ts.
napi_value settings_of(napi_env env, const ClientOptions& options) {
  return Object{env}
      .set("timeout", options.timeout)
      .set("combinesWrites", options.writes.combine && options.writes.in_flight_per_shard != 1)
      .set("failsFast", options.fail_fast)
      .set("ordersWrites", options.writes.in_flight_per_shard == 1)
      .value();
}

napi_value key_event(napi_env env, const KeyEvent& event) {
  return Object{env}
      .set("change", to_string(event.change))
      .set("before", entry(env, event.before, with_version))
      .set("after", entry(env, event.after, with_version))
      .set("error", event.error ? to_js(env, *event.error) : null(env))
      .value();
}

template <class Event>
bool is_replay(const Event& event) {
  return event.kind == EventKind::replay;
}
bool is_replay(const WarningEvent&) { return false; }

}  // namespace

// --- lifecycle ---

napi_value NativeClient::define(napi_env env) {
  const auto method = [](const char* name, napi_callback function) {
    return napi_property_descriptor{name, nullptr, function, nullptr, nullptr, nullptr, napi_default_method, nullptr};
  };
  const napi_property_descriptor methods[] = {
      method("get", call<&NativeClient::get>),
      method("put", call<&NativeClient::put>),
      method("remove", call<&NativeClient::remove>),
      method("update", call<&NativeClient::update>),
      method("putMany", call<&NativeClient::put_many>),
      method("removeMany", call<&NativeClient::remove_many>),
      method("vectors", call<&NativeClient::vectors>),
      method("ready", call<&NativeClient::ready>),
      method("outage", call<&NativeClient::outage>),
      method("explainRefusal", call<&NativeClient::explain_refusal>),
      method("cancel", call<&NativeClient::cancel>),
      method("cluster", call<&NativeClient::cluster>),
      method("totalShards", call<&NativeClient::total_shards>),
      method("shardOf", call<&NativeClient::shard_of_key>),
      method("stats", call<&NativeClient::stats>),
      method("takeOverLatency", call<&NativeClient::take_over_latency>),
      method("record", call<&NativeClient::record_latency>),
      method("subscribe", call<&NativeClient::subscribe>),
      method("watchKey", call<&NativeClient::watch_key>),
      method("watchMany", call<&NativeClient::watch_many>),
      method("memberList", call<&NativeClient::member_list>),
      method("availability", call<&NativeClient::availability>),
      method("unsubscribe", call<&NativeClient::unsubscribe>),
      method("hold", call<&NativeClient::hold>),
      method("close", call<&NativeClient::close>),
  };
  napi_value result = nullptr;
  check(env, napi_define_class(env, "NativeClient", NAPI_AUTO_LENGTH, construct, nullptr, std::size(methods), methods,
                               &result));
  return result;
}

napi_value NativeClient::construct(napi_env env, napi_callback_info info) {
  const Arguments arguments{env, info};
  std::unique_ptr<NativeClient, void (*)(NativeClient*)> self{new NativeClient{env},
                                                              [](NativeClient* it) { delete it; }};
  if (!self->environment_.held()) return nullptr;
  Result<ClientOptions> options = client_options(env, arguments[0]);
  if (!options) return throw_error(env, options.error());
  options->around_callbacks = [it = self.get()](const std::function<void()>& run) { it->around_callbacks(run); };
  self->key_prefix_ = options->key_prefix;
  const ClientOptions for_exit = *options;
  check(env, napi_set_named_property(env, arguments.self(), "settings", settings_of(env, *options)));
  Result<Client> client = Client::create(self->environment_.loop(), std::move(*options));
  if (!client) return throw_error(env, client.error());
  self->client_.emplace(std::move(*client));
  self->exit_wait_.emplace(*self->client_, for_exit);
  self->client_->unref();  // Subscriptions must not keep the process alive, unless `hold` says so.
  NativeClient* const created = self.release();
  if (check(env, napi_wrap(env, arguments.self(), created, on_collected, nullptr, nullptr))) return arguments.self();
  on_collected(env, created, nullptr);
  return nullptr;
}

template <napi_value (NativeClient::*Method)(const Arguments&)>
napi_value NativeClient::call(napi_env env, napi_callback_info info) {
  const Arguments arguments{env, info};
  void* self = nullptr;
  if (!check(env, napi_unwrap(env, arguments.self(), &self))) return nullptr;
  return (static_cast<NativeClient*>(self)->*Method)(arguments);
}

void NativeClient::on_collected(napi_env, void* data, void*) {
  auto* self = static_cast<NativeClient*>(data);
  self->collected_ = true;
  if (!self->environment_.held()) return delete self;
  self->close({.grace = Duration::zero()}, Task{});
}

void NativeClient::around_callbacks(const std::function<void()>& run) {
  environment_.enter(run);
  // The close callback is the client's last one.
  if (!closed_ || !environment_.held()) return;
  exit_wait_.reset();
  subscriptions_.clear();  // their listeners would keep the JavaScript object
  environment_.release();
  if (collected_) delete this;
}

void NativeClient::close(CloseOptions options, Task callback) {
  client_->close(options, [this, callback = std::move(callback)]() mutable {
    closed_ = true;
    if (callback) callback();
  });
}

// --- the methods ---

napi_value NativeClient::get(const Arguments& arguments) {
  const auto convert = [form = whole(env_, arguments[3])](napi_env env, const std::optional<Entry>& found) {
    return entry(env, found, form);
  };
  return start<std::optional<Entry>>(arguments[2], convert, [&](auto done) {
    return client_->get(Bytes{env_, arguments[0]}.view(),
                        {.timeout = milliseconds(env_, arguments[1]), .consistency = consistency(env_, arguments[4])},
                        done);
  });
}

napi_value NativeClient::put(const Arguments& arguments) {
  const auto convert = [](napi_env env, const Written& written) { return to_js(env, version_text(written.version)); };
  return start<Written>(arguments[3], convert, [&](auto done) {
    return client_->put(Bytes{env_, arguments[0]}.view(), Bytes{env_, arguments[1]}.view(),
                        {.timeout = milliseconds(env_, arguments[2]),
                         .ttl = milliseconds(env_, arguments[4]),
                         .precondition = precondition(env_, arguments[5]),
                         .idempotency_key = idempotency_key(env_, arguments[6]),
                         .repeatable = flag(env_, arguments[7]),
                         .unenforced = ttl_is_checked},
                        done);
  });
}

napi_value NativeClient::remove(const Arguments& arguments) {
  const auto convert = [](napi_env env, const Removed&) { return null(env); };
  return start<Removed>(arguments[2], convert, [&](auto done) {
    return client_->remove(Bytes{env_, arguments[0]}.view(),
                           {.timeout = milliseconds(env_, arguments[1]),
                            .idempotency_key = idempotency_key(env_, arguments[3]),
                            .repeatable = flag(env_, arguments[4])},
                           done);
  });
}

napi_value NativeClient::update(const Arguments& arguments) {
  const Bytes key{env_, arguments[0]};
  // If the function throws, or returns neither a string nor bytes, the entry is left unchanged.
  auto change = [this, function = Function{env_, arguments[1]},
                 ttl = milliseconds(env_, arguments[4])](const std::optional<Entry>& found) {
    if (environment_.ends()) return Change::keep();
    const Bytes value{env_, function({entry(env_, found, with_version)})};
    return value.valid() ? Change::store(std::string{value.view()}, ttl) : Change::keep();
  };
  const auto convert = [](napi_env env, const Updated& updated) {
    return updated.version ? to_js(env, version_text(*updated.version)) : null(env);
  };
  return start<Updated>(arguments[3], convert, [&](auto done) {
    return client_->update(key.view(),
                           {.timeout = milliseconds(env_, arguments[2]),
                            .idempotency_key = idempotency_key(env_, arguments[5]),
                            .unenforced = ttl_is_checked},
                           std::move(change), done);
  });
}

napi_value NativeClient::ready(const Arguments& arguments) {
  // A cancelled wait drops its callback. That would leak a `Promise`, so JavaScript passes two functions.
  const auto scope = std::make_shared<Scope>();
  auto finish = [this, scope, resolve = Function{env_, arguments[2]},
                 reject = Function{env_, arguments[3]}](Result<void> result) {
    if (environment_.ends()) return;
    if (result) {
      resolve({});
    } else {
      reject({to_js(env_, result.error())});
    }
  };
  client_->wait_ready({.timeout = milliseconds(env_, arguments[0]),
                       .need = truth(env_, arguments[1]) ? Need::all_nodes : Need::any_node,
                       .scope = *scope},
                      std::move(finish));
  return make_function(env_, [weak = std::weak_ptr{scope}](napi_env, const Arguments&) {
    if (const auto waiting = weak.lock()) waiting->end();
    return nullptr;
  });
}

napi_value NativeClient::outage(const Arguments&) {
  napi_value promise = nullptr;
  const Promise pending{env_, promise};
  if (promise == nullptr) return nullptr;
  detail::ClientAccess::ask_fail_fast(*client_, [this, pending](Result<void> result, Duration from_age) {
    if (environment_.ends()) return;
    if (result) return pending.resolve(null(env_));
    napi_value outage = to_js(env_, result.error());
    check(env_, napi_set_named_property(env_, outage, "fromAge", to_js(env_, from_age)));
    pending.resolve(outage);
  });
  return promise;
}

napi_value NativeClient::cancel(const Arguments& arguments) {
  if (const auto found = cancellable_.find(whole(env_, arguments[0])); found != cancellable_.end())
    found->second.cancel();
  return nullptr;
}

napi_value NativeClient::cluster(const Arguments&) { return to_js(env_, *client_->cluster()); }

napi_value NativeClient::total_shards(const Arguments&) { return to_js(env_, client_->cluster()->total_shards); }

napi_value NativeClient::explain_refusal(const Arguments& arguments) {
  Error error;
  error.code = ErrorCode::overloaded;
  error.message = text(env_, arguments[1]);
  detail::ClientAccess::name_slow_loop(*client_, error, Bytes{env_, arguments[0]}.view());
  return error.cause == ErrorCause::slow_loop ? to_js(env_, error.message) : null(env_);
}

napi_value NativeClient::shard_of_key(const Arguments& arguments) {
  const std::string stored = std::string{key_prefix_}.append(Bytes{env_, arguments[0]}.view());
  return to_js(env_, shard_of(stored, client_->cluster()->total_shards));
}

template <class Event>
Subscription NativeClient::forward(const Observable<Event>& events, const Arguments& arguments) {
  return events.subscribe(
      [this, function = Function{env_, arguments[2]}, replay = truth(env_, arguments[3])](const Event& event) {
        if (!replay && is_replay(event)) return;
        if (!environment_.ends()) function({to_js(env_, event)});
      });
}

napi_value NativeClient::subscribe(const Arguments& arguments) {
  if (closed_) return nullptr;
  const std::string name = text(env_, arguments[1]);
  Subscription subscription = name == "topology"     ? forward(client_->topology(), arguments)
                              : name == "member"     ? forward(client_->members(), arguments)
                              : name == "connection" ? forward(client_->connections(), arguments)
                                                     : forward(client_->warnings(), arguments);
  subscriptions_.insert_or_assign(text(env_, arguments[0]), std::move(subscription));
  return nullptr;
}

napi_value NativeClient::watch_key(const Arguments& arguments) {
  if (closed_) return nullptr;
  WatchOptions options;
  options.interval = milliseconds(env_, arguments[3]).value_or(options.interval);
  auto listener = [this, function = Function{env_, arguments[2]}](const KeyEvent& event) {
    if (!environment_.ends()) function({key_event(env_, event)});
  };
  Subscription subscription = client_->watch(Bytes{env_, arguments[1]}.view(), options).subscribe(std::move(listener));
  subscriptions_.insert_or_assign(text(env_, arguments[0]), std::move(subscription));
  return nullptr;
}

napi_value NativeClient::unsubscribe(const Arguments& arguments) {
  subscriptions_.erase(text(env_, arguments[0]));
  return nullptr;
}

napi_value NativeClient::hold(const Arguments& arguments) {
  if (truth(env_, arguments[0])) {
    client_->ref();
  } else {
    client_->unref();
  }
  return nullptr;
}

napi_value NativeClient::close(const Arguments& arguments) {
  napi_value promise = nullptr;
  const Promise pending{env_, promise};
  if (promise == nullptr) return nullptr;
  close({.grace = milliseconds(env_, arguments[0])}, [this, pending] {
    if (!environment_.ends()) pending.resolve(null(env_));
  });
  return promise;
}

}  // namespace norikv::node
