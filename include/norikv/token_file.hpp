#pragma once

#include <chrono>
#include <string>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/security.hpp>

namespace norikv {

/// Options of `token_from_file`.
struct TokenFileOptions {
  ClampedDuration wait = std::chrono::seconds{5};  ///< How long to wait for the writer of a pipe.
  std::string name = "the token file";             ///< Begins each error message. The path is not part of any.
};

/// A source for `TokenOptions::source`. The token is the first line of the file that is not blank. [any thread]
///
/// The file is read during this call. A regular file is read again, on a separate thread, whenever the client needs a
/// token, so a renewed token is used as soon as a server rejects the old one. If the file can't be read for a client's
/// first token, the client gets the token that was read last. After a refusal, an unreadable file gives an error and
/// that token in turn, so operations name the error, and the client recovers if the server accepts the token again.
/// Errors: `invalid_argument` if the file can't be read or holds no valid token; `deadline_exceeded` after `wait`.
[[nodiscard]] NORIKV_EXPORT Result<TokenSource> token_from_file(const std::string& path,
                                                                const TokenFileOptions& options = {});
/// A null pointer, such as `std::getenv` returns for a variable that is not set, is an error like a missing file.
[[nodiscard]] inline Result<TokenSource> token_from_file(const char* path, const TokenFileOptions& options = {}) {
  return token_from_file(std::string{path == nullptr ? "" : path}, options);
}

}  // namespace norikv
