#pragma once

#include <concepts>
#include <string_view>
#include <utility>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/options.hpp>

namespace norikv {

/// A URL as an argument. It is like a `std::string_view`, but also takes a null pointer, such as `std::getenv` returns
/// for a variable that is not set. That counts as an empty URL, which is an error.
class UrlText {
 public:
  UrlText() noexcept = default;
  // NOLINTBEGIN(google-explicit-constructor, bugprone-forwarding-reference-overload)
  template <std::convertible_to<std::string_view> Text>
  UrlText(Text&& text) : view_(view_of(std::forward<Text>(text))) {}
  // NOLINTEND(google-explicit-constructor, bugprone-forwarding-reference-overload)

  [[nodiscard]] std::string_view view() const noexcept { return view_; }

 private:
  static std::string_view view_of(const char* text) noexcept { return text == nullptr ? "" : text; }
  static std::string_view view_of(std::string_view text) noexcept { return text; }
  std::string_view view_;
};

/// The options that a URL such as `norikv://a:7447,b?timeout=2s` stands for. [any thread]
///
/// The scheme is `norikv://`, which may be left out, or `norikvs://` for TLS. A node is `host`, `host:port`,
/// `[::1]:port`, `unix:/path` or `unix:///path`; the default port is 7447. Values and socket paths are percent-decoded.
///
/// | parameter | value |
/// |---|---|
/// | `timeout`, `connect_timeout` | a number and its unit, such as `500ms` or `2s` |
/// | `transport` | `grpc` or `h2` |
/// | `shards` | `ClientOptions::total_shards`, a hint that the client checks |
/// | `pin_shards` | `true` or `false`: `ClientOptions::pin_shards` |
/// | `key_prefix` | `ClientOptions::key_prefix` |
/// | `writes` | `combined`, the default; `pipelined`, without `WriteOptions::combine`; `ordered` per shard |
/// | `confirm` | `always`, the default, `automatic` or `never`: see `Confirm` |
/// | `repeatable` | `true` or `false`: `WriteOptions::repeatable` |
/// | `fail_fast` | `true` or `false`: `ClientOptions::fail_fast` |
/// | `tls_ca`, `tls_cert`, `tls_key` | the files of `TlsOptions` |
/// | `tls_server_name` | `TlsOptions::server_name` |
/// | `token_file` | as `token_from_file`, which reads the file during this call |
/// | `token_in_plaintext` | `true` sends the token without TLS too |
///
/// A `key_prefix` that looks like a mistake is refused: one with `${`, a double quote, a backquote, `norikv://`, white
/// space at its end, or something like `;timeout=`. Percent-encoding gives any prefix.
///
/// Error: `invalid_argument`, naming the part or parameter that is wrong, or whose file can't be read. It quotes no
/// value, because that might be a secret, except the path of a CA or certificate file.
[[nodiscard]] NORIKV_EXPORT Result<ClientOptions> options_from_url(UrlText url);

}  // namespace norikv
