#pragma once

namespace norikv::test {

/// Resolves with getaddrinfo to 127.0.0.2 and 127.0.0.1, in that order.
inline constexpr const char* two_addresses = "two-addresses.test";

/// A name whose look-up takes some seconds and finds nothing, as with a name server that does not answer.
inline constexpr const char* no_answer = "no-answer.test";

/// Like `no_answer`, except that a query for IPv4 alone returns 127.0.0.1 immediately.
inline constexpr const char* half_an_answer = "half-an-answer.test";

/// The first look-up returns 127.0.0.1; later ones fail.
inline constexpr const char* answered_once = "answered-once.test";

/// The first look-up returns 127.0.0.1; later ones behave like `no_answer`.
inline constexpr const char* silent_later = "silent-later.test";

}  // namespace norikv::test
