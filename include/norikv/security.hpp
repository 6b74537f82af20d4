#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <tl/expected.hpp>

#include <norikv/export.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

namespace norikv {

/// PEM certificates or a PEM key, given inline (`text`) or as a path (`file`). Leaving both empty means unset; setting
/// both is an error. The file is read during `Client::create` or `Client::set_tls`. A regular file is then read twice a
/// second on a separate thread, and new connections use its latest valid content. Symbolic links are followed, and a
/// pipe is read only once. A file that stays missing or invalid for two seconds causes one warning in the log.
struct Pem {
  std::string text{};
  std::string file{};
};

/// TLS settings. PEM contents and keys never appear in logs or errors. A file that is unreadable or has no certificate,
/// or a key that does not belong to the certificate, gives an error that names the setting.
struct TlsOptions {
  /// CA certificates for verifying servers. An intermediate certificate or the server's own certificate works too.
  ///
  /// Unset = the system's trust store, on Windows its certificate store. These environment variables select other
  /// certificates when a client is created or `set_tls` is called. If they select none at all, that call fails with
  /// `invalid_argument`.
  /// - `SSL_CERT_FILE` and `SSL_CERT_DIR` name a file and directories, as in OpenSSL. Each replaces only its own
  ///   default, so set `ca` to trust one CA alone.
  /// - gRPC's `GRPC_DEFAULT_SSL_ROOTS_FILE_PATH` selects that file alone, whatever the other two say. Except on
  ///   Windows, it is ignored if it names the default CA file of the client's OpenSSL.
  Pem ca{};
  /// The client certificate followed by its intermediates, for mutual TLS. Requires `key`.
  Pem certificate{};
  /// The private key of `certificate`, without a passphrase.
  Pem key{};
  /// The name to verify in the server's certificate, instead of the host in the node's address.
  ///
  /// With both transports, a wildcard in a certificate must be the whole first label: `*.example.com`, not
  /// `n*.example.com`. The common name counts only if the certificate has no alternative names. A host name may contain
  /// underscores and end with a dot.
  std::string server_name{};
};

/// A bearer token.
struct Token {
  std::string text;  ///< ASCII without control characters, at most 8192 bytes. White space around it is dropped.
  /// Expiry time, such as `std::chrono::steady_clock::now() + lifetime`. Unset = used until a server rejects it.
  std::optional<TimePoint> expires{};
};

/// Why a token is asked for.
enum class TokenReason : std::uint8_t {
  first,     ///< The client has no token yet, or the last one has expired.
  expiring,  ///< The current token expires soon (`TokenOptions::refresh_before`); it stays in use until then.
  refused,   ///< A server rejected the current token.
};

[[nodiscard]] constexpr std::string_view to_string(TokenReason reason) noexcept {
  switch (reason) {
    case TokenReason::first:
      return "first";
    case TokenReason::expiring:
      return "expiring";
    case TokenReason::refused:
      return "refused";
  }
  return "unknown";
}

/// Completes a token request: call `succeed` or `fail` once, immediately or later, from any thread. Copies share one
/// request; only the first call has an effect. Destroying the last copy without a call counts as `fail`. Safe to use
/// after the client has closed.
class TokenReply {
 public:
  using Answer = UniqueFunction<void(tl::expected<Token, std::string>)>;

  /// For tests of a token source: `answer` is called exactly once, in the thread that answers.
  NORIKV_EXPORT explicit TokenReply(Answer answer);

  /// A token that HTTP/2 can't carry, or that has already expired, counts as a failure.
  NORIKV_EXPORT void succeed(Token token) const;
  /// Reports that no token is available. `why` appears in errors and logs. Waiting operations fail with
  /// `unauthenticated` and this text, unless they can still try a token that some node has accepted. So a source should
  /// do its own retries before calling this. The client backs off before it requests another token.
  NORIKV_EXPORT void fail(std::string why) const;

 private:
  class State;
  std::shared_ptr<State> state_;
};

/// Supplies tokens. Called on the loop's thread, one request at a time, and only when an operation or a topology stream
/// needs a token. It must not block; it may answer synchronously. Operations share one call of the source, and each
/// waits for it within its own timeout.
using TokenSource = std::function<void(TokenReason reason, TokenReply reply)>;

/// Token authentication: every request and topology stream carries a token, which is cached until it expires or is
/// rejected. After a rejection (UNAUTHENTICATED) the operation requests a new token and is retried once.
struct TokenOptions {
  TokenSource source{};  ///< Empty = no tokens are sent.
  /// Send tokens over connections without TLS, where anyone on the network can read them. Otherwise `source` without
  /// `ClientOptions::tls` is refused.
  bool allow_plaintext = false;
  std::string metadata_key = "authorization";  ///< Lower case: letters, digits, "-", "_" and ".".
  std::string prefix = "Bearer ";              ///< Goes in front of the token; may be empty.
  /// A token is refreshed this long before it expires, but not before half of its lifetime has passed.
  Duration refresh_before = std::chrono::seconds{30};
  /// A source that has not answered for this long is asked again, and its late answer is ignored.
  Duration answer_timeout = std::chrono::seconds{30};
};

}  // namespace norikv
