#include <memory>
#include <string>
#include <utility>

#include <norikv/detail/client_access.hpp>

#include "client.hpp"
#include "values.hpp"

// The subscriptions whose events are whole states.
namespace norikv::node {
namespace {

/// What a loop over `watchMany` has not taken yet stays here, so JavaScript converts only the state that it yields.
struct KeySetFeed {
  std::shared_ptr<detail::KeyLists> lists = std::make_shared<detail::KeyLists>();
  KeyEntries latest;
  std::optional<Error> error;
  KeyEntries taken;
};

/// `NativeKeySet` in src/native.ts.
napi_value functions_of(napi_env env, const std::shared_ptr<KeySetFeed>& feed) {
  const auto set_keys = [feed](napi_env in, const Arguments& arguments) {
    feed->lists->publish(texts(in, arguments[0]));
    return nullptr;
  };
  const auto end_keys = [feed](napi_env, const Arguments&) {
    feed->lists->end();
    return nullptr;
  };
  const auto take = [feed](napi_env in, const Arguments&) {
    const KeyChanges changes = feed->latest.changes_since(std::exchange(feed->taken, feed->latest));
    return Object{in}
        .set("changed", changes.changed)
        .set("left", changes.left)
        .set("error", feed->error ? to_js(in, *feed->error) : null(in))
        .value();
  };
  const auto entry = [feed](napi_env in, const Arguments& arguments) {
    const Entry* const found = feed->taken.get(Bytes{in, arguments[0]}.view());
    if (found == nullptr) return null(in);
    return Object{in}.set("value", buffer(in, found->value)).set("version", version_text(found->version)).value();
  };
  return Object{env}
      .set("setKeys", make_function(env, set_keys))
      .set("endKeys", make_function(env, end_keys))
      .set("take", make_function(env, take))
      .set("entry", make_function(env, entry))
      .value();
}

}  // namespace

napi_value NativeClient::watch_many(const Arguments& arguments) {
  const auto feed = std::make_shared<KeySetFeed>();
  if (closed_) return functions_of(env_, feed);
  WatchOptions options;
  options.interval = milliseconds(env_, arguments[2]).value_or(options.interval);
  const auto tell = [this, listener = std::make_shared<Function>(env_, arguments[1])](bool has_ended) {
    if (!environment_.ends()) (*listener)({to_js(env_, has_ended)});
  };
  const auto on_event = [feed, tell](const KeySetEvent& event) {
    feed->latest = event.entries;
    feed->error = event.error;
    tell(false);
  };
  const Observable<KeySetEvent> events = detail::ClientAccess::watch_many(*client_, feed->lists, options);
  subscriptions_.insert_or_assign(text(env_, arguments[0]), events.subscribe(on_event, [tell] { tell(true); }));
  return functions_of(env_, feed);
}

template <class Event>
napi_value NativeClient::forward_states(const Observable<Event>& states, const Arguments& arguments) {
  if (closed_) return nullptr;
  auto listener = [this, function = Function{env_, arguments[1]}](const Event& state) {
    if (!environment_.ends()) function({to_js(env_, state)});
  };
  subscriptions_.insert_or_assign(text(env_, arguments[0]), states.subscribe(std::move(listener)));
  return nullptr;
}

napi_value NativeClient::member_list(const Arguments& arguments) {
  const Observable<MemberListEvent> lists = client_->member_list();
  const std::optional<Duration> quiet = milliseconds(env_, arguments[2]);
  return forward_states(quiet ? lists.debounce(*quiet, milliseconds(env_, arguments[3])) : lists, arguments);
}

napi_value NativeClient::availability(const Arguments& arguments) {
  return forward_states(client_->availability(), arguments);
}

}  // namespace norikv::node
