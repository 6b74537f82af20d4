#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace norikv::detail {

/// Passes lists of keys to one subscription of `watch_many`. [loop thread, or before that subscription]
struct KeyLists {
  std::optional<std::vector<std::string>> next{};  ///< The latest list, until the subscription has taken it.
  bool has_ended = false;                          ///< No further list will come.
  std::function<void()> on_change{};               ///< Set while the subscription runs.

  void publish(std::vector<std::string> keys) {
    next = std::move(keys);
    if (on_change) on_change();
  }
  void end() {
    has_ended = true;
    if (on_change) on_change();
  }
};

}  // namespace norikv::detail
