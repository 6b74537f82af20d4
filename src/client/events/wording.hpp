#pragma once

#include <atomic>
#include <string>

#include <norikv/bulk.hpp>
#include <norikv/detail/option_names.hpp>
#include <norikv/error.hpp>

namespace norikv::detail {

/// Gives the options in a client's errors and events the names that its user knows. The library writes the C++ names,
/// so it changes nothing unless the client is from a URL. Applying it twice does no harm. [any thread]
class Wording {
 public:
  void use_url_names() noexcept { is_from_url_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] bool has_url_names() const noexcept { return is_from_url_.load(std::memory_order_relaxed); }

  void apply(std::string& text) const {
    if (has_url_names()) text = with_option_names(text, FrontEnd::url);
  }
  void apply(Error& error) const {
    apply(error.message);
    for (Attempt& attempt : error.attempts) apply(attempt.detail);
  }
  void apply(BulkResult& result) const {
    if (result.stopped) apply(*result.stopped);
    for (BulkResult::Failed& failed : result.failed) apply(failed.error);
  }

 private:
  std::atomic<bool> is_from_url_{false};
};

}  // namespace norikv::detail
