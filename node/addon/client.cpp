#include "client.hpp"

#include <memory>
#include <string>
#include <utility>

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

std::uint32_t whole(napi_env env, napi_value value) {
  std::uint32_t result = 0;
  napi_get_value_uint32(env, value, &result);
  return result;
}

/// Null: the key must be missing. A string: the key must have this version; a malformed version matches no key.
std::optional<Precondition> precondition(napi_env env, napi_value given) {
  if (is(env, given, napi_null)) return absent;
  if (!is(env, given, napi_string)) return std::nullopt;
  return at(parse_version(text(env, given)).value_or(Version{}));
}

/// The consistency level with this name, or the default.
Consistency consistency(napi_env env, napi_value given) {
  if (!is(env, given, napi_string)) return Consistency::lease;
  const std::string name = text(env, given);
  for (const Consistency level : {Consistency::linearizable, Consistency::stale, Consistency::bounded})
    if (name == to_string(level)) return level;
  return Consistency::lease;
}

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
      method("ready", call<&NativeClient::ready>),
      method("cancel", call<&NativeClient::cancel>),
      method("cluster", call<&NativeClient::cluster>),
      method("stats", call<&NativeClient::stats>),
      method("subscribe", call<&NativeClient::subscribe>),
      method("unsubscribe", call<&NativeClient::unsubscribe>),
      method("hold", call<&NativeClient::hold>),
      method("close", call<&NativeClient::close>),
  };
  napi_value result = nullptr;
  napi_define_class(env, "NativeClient", NAPI_AUTO_LENGTH, construct, nullptr, std::size(methods), methods, &result);
  return result;
}

napi_value NativeClient::construct(napi_env env, napi_callback_info info) {
  const Arguments arguments{env, info};
  uv_loop_s* loop = nullptr;
  napi_get_uv_event_loop(env, &loop);
  std::unique_ptr<NativeClient, void (*)(NativeClient*)> self{new NativeClient{env},
                                                              [](NativeClient* it) { delete it; }};
  ClientOptions options = client_options(env, arguments[0]);
  options.around_callbacks = [it = self.get()](const std::function<void()>& run) { it->around_callbacks(run); };
  Result<Client> client = Client::create(loop, std::move(options));
  if (!client) {
    napi_throw(env, to_js(env, client.error()));
    return nullptr;
  }
  self->client_.emplace(std::move(*client));
  const napi_value name = to_js(env, "norikv");
  napi_async_init(env, nullptr, name, &self->context_);
  napi_add_async_cleanup_hook(env, on_environment_end, self.get(), &self->hook_);
  napi_wrap(env, arguments.self(), self.release(), on_collected, nullptr, nullptr);
  return arguments.self();
}

template <napi_value (NativeClient::*Method)(const Arguments&)>
napi_value NativeClient::call(napi_env env, napi_callback_info info) {
  const Arguments arguments{env, info};
  void* self = nullptr;
  if (napi_unwrap(env, arguments.self(), &self) != napi_ok) return nullptr;
  return (static_cast<NativeClient*>(self)->*Method)(arguments);
}

void NativeClient::on_environment_end(napi_async_cleanup_hook_handle, void* data) {
  auto* self = static_cast<NativeClient*>(data);
  self->environment_ends_ = true;
  self->close(Task{});
}

void NativeClient::on_collected(napi_env, void* data, void*) {
  auto* self = static_cast<NativeClient*>(data);
  self->collected_ = true;
  if (self->hook_ == nullptr) return delete self;
  self->close(Task{});
}

void NativeClient::around_callbacks(const std::function<void()>& run) {
  if (environment_ends_) {
    run();
  } else {
    napi_handle_scope handles = nullptr;
    napi_callback_scope callbacks = nullptr;  // promise reactions run when this scope closes
    napi_open_handle_scope(env_, &handles);
    napi_open_callback_scope(env_, nullptr, context_, &callbacks);
    run();
    napi_close_callback_scope(env_, callbacks);
    napi_close_handle_scope(env_, handles);
  }
  // The close callback is the client's last one.
  if (closed_ && hook_ != nullptr) release();
}

void NativeClient::close(Task callback) {
  client_->close({}, [this, callback = std::move(callback)]() mutable {
    closed_ = true;
    if (callback) callback();
  });
}

void NativeClient::release() {
  if (!environment_ends_) napi_async_destroy(env_, context_);
  napi_remove_async_cleanup_hook(std::exchange(hook_, nullptr));
  if (collected_) delete this;
}

// --- the methods ---

template <class Convert>
auto NativeClient::settle(napi_value call, napi_value& promise, Convert convert) {
  return [this, pending = Promise{env_, promise}, number = whole(env_, call), convert](auto result) {
    if (number != 0) cancellable_.erase(number);
    if (environment_ends_) return;
    if (result) {
      pending.resolve(convert(env_, *result));
    } else {
      pending.reject(to_js(env_, result.error()));
    }
  };
}

void NativeClient::keep(napi_value call, const Operation& operation) {
  if (const std::uint32_t number = whole(env_, call); number != 0) cancellable_.emplace(number, operation);
}

napi_value NativeClient::get(const Arguments& arguments) {
  const Bytes key{env_, arguments[0]};
  const std::uint32_t form = whole(env_, arguments[3]);
  napi_value promise = nullptr;
  keep(arguments[2],
       client_->get(
           key.view(), {.timeout = milliseconds(env_, arguments[1]), .consistency = consistency(env_, arguments[4])},
           settle(arguments[2], promise,
                  [form](napi_env env, const std::optional<Entry>& found) { return entry(env, found, form); })));
  return promise;
}

napi_value NativeClient::put(const Arguments& arguments) {
  const Bytes key{env_, arguments[0]}, value{env_, arguments[1]};
  napi_value promise = nullptr;
  keep(arguments[3], client_->put(key.view(), value.view(),
                                  {.timeout = milliseconds(env_, arguments[2]),
                                   .ttl = milliseconds(env_, arguments[4]),
                                   .precondition = precondition(env_, arguments[5]),
                                   .idempotency_key = idempotency_key(env_, arguments[6])},
                                  settle(arguments[3], promise, [](napi_env env, const Written& written) {
                                    return to_js(env, std::string_view{version_text(written.version)});
                                  })));
  return promise;
}

napi_value NativeClient::remove(const Arguments& arguments) {
  const Bytes key{env_, arguments[0]};
  napi_value promise = nullptr;
  keep(arguments[2],
       client_->remove(
           key.view(),
           {.timeout = milliseconds(env_, arguments[1]), .idempotency_key = idempotency_key(env_, arguments[3])},
           settle(arguments[2], promise, [](napi_env env, const Removed&) { return null(env); })));
  return promise;
}

napi_value NativeClient::update(const Arguments& arguments) {
  const Bytes key{env_, arguments[0]};
  // If the function throws, or returns neither a string nor bytes, the entry is left unchanged.
  auto change = [this, function = Function{env_, arguments[1]},
                 ttl = milliseconds(env_, arguments[4])](const std::optional<Entry>& found) {
    if (environment_ends_) return Change::keep();
    const Bytes value{env_, function({entry(env_, found, with_version)})};
    return value.valid() ? Change::store(std::string{value.view()}, ttl) : Change::keep();
  };
  napi_value promise = nullptr;
  keep(arguments[3],
       client_->update(
           key.view(),
           {.timeout = milliseconds(env_, arguments[2]), .idempotency_key = idempotency_key(env_, arguments[5])},
           std::move(change), settle(arguments[3], promise, [](napi_env env, const Updated& updated) {
             return updated.version ? to_js(env, version_text(*updated.version)) : null(env);
           })));
  return promise;
}

napi_value NativeClient::ready(const Arguments& arguments) {
  napi_value promise = nullptr;
  client_->wait_ready({.timeout = milliseconds(env_, arguments[0]),
                       .need = truth(env_, arguments[1]) ? Need::all_nodes : Need::any_node},
                      [this, pending = Promise{env_, promise}](Result<void> result) {
                        if (environment_ends_) return;
                        if (result) {
                          pending.resolve(null(env_));
                        } else {
                          pending.reject(to_js(env_, result.error()));
                        }
                      });
  return promise;
}

napi_value NativeClient::cancel(const Arguments& arguments) {
  if (const auto found = cancellable_.find(whole(env_, arguments[0])); found != cancellable_.end())
    found->second.cancel();
  return nullptr;
}

napi_value NativeClient::cluster(const Arguments&) { return to_js(env_, *client_->cluster()); }

napi_value NativeClient::stats(const Arguments&) { return to_js(env_, client_->stats()); }

template <class Event>
Subscription NativeClient::forward(const Observable<Event>& events, napi_value listener) {
  return events.subscribe([this, function = Function{env_, listener}](const Event& event) {
    if constexpr (requires { event.kind == EventKind::replay; }) {
      if (event.kind == EventKind::replay) return;  // the current state is available from `cluster`
    }
    if (!environment_ends_) function({to_js(env_, event)});
  });
}

napi_value NativeClient::subscribe(const Arguments& arguments) {
  std::string name = text(env_, arguments[0]);
  Subscription subscription = name == "topology"     ? forward(client_->topology(), arguments[1])
                              : name == "connection" ? forward(client_->connections(), arguments[1])
                                                     : forward(client_->warnings(), arguments[1]);
  subscriptions_.insert_or_assign(std::move(name), std::move(subscription));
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

napi_value NativeClient::close(const Arguments&) {
  napi_value promise = nullptr;
  close([this, pending = Promise{env_, promise}] {
    if (!environment_ends_) pending.resolve(null(env_));
  });
  return promise;
}

}  // namespace norikv::node
