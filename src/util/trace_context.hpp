#pragma once

#include <memory>
#include <string_view>

#include <norikv/observer.hpp>

// Validation according to the W3C Recommendation "Trace Context", level 1.
namespace norikv::util {

[[nodiscard]] bool is_traceparent(std::string_view text) noexcept;
[[nodiscard]] bool is_tracestate(std::string_view text) noexcept;

/// Returns null if `traceparent` is invalid; otherwise the context, with `tracestate` trimmed, or cleared if invalid.
[[nodiscard]] std::shared_ptr<const TraceContext> well_formed(TraceContext context);

}  // namespace norikv::util
