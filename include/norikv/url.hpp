#pragma once

#include <string_view>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/options.hpp>

namespace norikv {

/// The options that a URL such as `norikv://a:7447,b?timeout=2s` stands for. [any thread]
/// Error: `invalid_argument`, naming the part or parameter that is wrong.
[[nodiscard]] NORIKV_EXPORT Result<ClientOptions> options_from_url(std::string_view url);

}  // namespace norikv
