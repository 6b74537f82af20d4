#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <node_api.h>

#include <norikv/cluster.hpp>
#include <norikv/error.hpp>
#include <norikv/stats.hpp>

#include "status.hpp"

// Conversions between JavaScript and C++ values. If one fails, e.g. in a terminating worker, it returns null (see
// `check`), and Node-API calls with that value have no effect.
namespace norikv::node {

[[nodiscard]] bool is(napi_env env, napi_value value, napi_valuetype type);

/// The bytes of a string (as UTF-8) or a typed array; not `valid` for other types. An array's bytes are not copied, and
/// can be used only until JavaScript runs again.
class Bytes {
 public:
  Bytes(napi_env env, napi_value value);
  Bytes(const Bytes&) = delete;
  Bytes& operator=(const Bytes&) = delete;
  ~Bytes() = default;

  [[nodiscard]] bool valid() const noexcept { return valid_; }
  [[nodiscard]] std::string_view view() const noexcept { return view_; }

 private:
  std::array<char, 1536> short_;  // large enough for a key or a short value
  std::string long_;
  std::string_view view_;
  bool valid_ = false;
};

/// A string's text; empty for anything else.
[[nodiscard]] std::string text(napi_env env, napi_value value);
/// A number; 0 for anything else.
[[nodiscard]] double number(napi_env env, napi_value value);
[[nodiscard]] std::uint32_t whole(napi_env env, napi_value value);
/// Converts a number of milliseconds; nullopt for other types.
[[nodiscard]] std::optional<Duration> milliseconds(napi_env env, napi_value value);
/// A boolean; nullopt for other types.
[[nodiscard]] std::optional<bool> flag(napi_env env, napi_value value);
[[nodiscard]] bool truth(napi_env env, napi_value value);
/// Null if `object` is none, such as a group of options that was left out.
[[nodiscard]] napi_value property(napi_env env, napi_value object, const char* name);
/// The bytes of each element.
[[nodiscard]] std::vector<std::string> texts(napi_env env, napi_value array);

/// The choice with this name, or else the first.
template <class Enum>
[[nodiscard]] Enum enumerator(napi_env env, napi_value name, std::initializer_list<Enum> choices) {
  if (is(env, name, napi_string)) {
    const Bytes given{env, name};
    for (const Enum choice : choices)
      if (given.view() == to_string(choice)) return choice;
  }
  return *choices.begin();
}

[[nodiscard]] napi_value null(napi_env env);
[[nodiscard]] napi_value to_js(napi_env env, std::string_view text);
[[nodiscard]] napi_value to_js(napi_env env, const char* text);
[[nodiscard]] napi_value to_js(napi_env env, bool value);
[[nodiscard]] napi_value to_js(napi_env env, double value);
[[nodiscard]] napi_value to_js(napi_env env, std::uint64_t value);
[[nodiscard]] napi_value to_js(napi_env env, std::uint32_t value);
[[nodiscard]] napi_value to_js(napi_env env, Duration duration);  ///< In milliseconds.
[[nodiscard]] napi_value to_js(napi_env env, const std::vector<std::string>& texts);
[[nodiscard]] napi_value to_js(napi_env env, const Error& error);
[[nodiscard]] napi_value to_js(napi_env env, const ClusterView& cluster);
[[nodiscard]] napi_value to_js(napi_env env, const Stats& stats, const LatencyHistogram& queue_time);
[[nodiscard]] napi_value to_js(napi_env env, const TopologyEvent& event);
[[nodiscard]] napi_value to_js(napi_env env, const MemberEvent& event);
[[nodiscard]] napi_value to_js(napi_env env, const MemberListEvent& event);
[[nodiscard]] napi_value to_js(napi_env env, const AvailabilityEvent& event);
[[nodiscard]] napi_value to_js(napi_env env, const ConnectionEvent& event);
[[nodiscard]] napi_value to_js(napi_env env, const WarningEvent& event);
/// Throws a `NativeError` in JavaScript, and returns null.
napi_value throw_error(napi_env env, const Error& error);
[[nodiscard]] napi_value buffer(napi_env env, std::string_view bytes);

template <class Range, class Convert>
[[nodiscard]] napi_value list(napi_env env, const Range& range, const Convert& convert) {
  napi_value array = nullptr;
  check(env, napi_create_array_with_length(env, range.size(), &array));
  std::uint32_t index = 0;
  for (const auto& item : range) check(env, napi_set_element(env, array, index++, convert(item)));
  return array;
}

/// In JavaScript a version is an opaque string, because it does not fit in a number.
[[nodiscard]] std::string version_text(Version version);
[[nodiscard]] std::optional<Version> parse_version(std::string_view text);

/// An object that is filled one property at a time.
class Object {
 public:
  explicit Object(napi_env env) : env_(env) { check(env, napi_create_object(env, &value_)); }
  template <class T>
  Object& set(const char* name, const T& value) {
    return set(name, to_js(env_, value));
  }
  Object& set(const char* name, napi_value value) {
    check(env_, napi_set_named_property(env_, value_, name, value));
    return *this;
  }
  [[nodiscard]] napi_value value() const noexcept { return value_; }

 private:
  napi_env env_;
  napi_value value_ = nullptr;
};

}  // namespace norikv::node
