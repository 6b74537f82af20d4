#pragma once

#include <string>
#include <string_view>

#include <tl/expected.hpp>

#include <norikv/options.hpp>

// The grammar of URLs, as a pure function: norikv/url.hpp describes it.
namespace norikv::url {

/// What a URL says. No file has been opened yet.
struct Settings {
  ClientOptions options;
  std::string token_file;
};

/// The error is one line. It quotes nothing of the URL but the name of a parameter, because a user may have put a
/// secret anywhere else.
[[nodiscard]] tl::expected<Settings, std::string> parse(std::string_view url);

/// "URL parameter NAME", with which an error about it begins.
[[nodiscard]] std::string about(std::string_view parameter);

}  // namespace norikv::url
