#pragma once

#include <string_view>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/options.hpp>

namespace norikv {

/// The options that a URL such as `norikv://a:7447,b?timeout=2s` stands for. [any thread]
///
/// The scheme is `norikv://`, which may be left out, or `norikvs://` for TLS. A node is `host`, `host:port`,
/// `[::1]:port` or `unix:/path`; the default port is 7447. Values and socket paths are percent-decoded.
///
/// | parameter | value |
/// |---|---|
/// | `timeout`, `connect_timeout` | a number and its unit, such as `500ms` or `2s` |
/// | `transport` | `grpc` or `h2` |
/// | `shards` | pins the number of shards; without it the client finds the number |
/// | `key_prefix` | `ClientOptions::key_prefix` |
/// | `writes` | `combined`, the default: `pipelined` with `WriteOptions::combine`; `pipelined`; `ordered` per shard |
/// | `confirm` | `automatic`, the default, `always` or `never`: see `Confirm` |
/// | `tls_ca`, `tls_cert`, `tls_key` | the files of `TlsOptions` |
/// | `tls_server_name` | `TlsOptions::server_name` |
/// | `token_file` | as `token_from_file`, which reads the file during this call |
/// | `token_in_plaintext` | `true` sends the token without TLS too |
///
/// Error: `invalid_argument`, naming the part or parameter that is wrong, or whose file can't be read. It quotes no
/// value, because that might be a secret.
[[nodiscard]] NORIKV_EXPORT Result<ClientOptions> options_from_url(std::string_view url);

}  // namespace norikv
