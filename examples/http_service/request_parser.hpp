#pragma once

#include <cstddef>
#include <string>

#ifdef WITH_LLHTTP
#include <llhttp.h>
#else
#include <http_parser.h>
#endif

namespace http {

/// Parses the requests of one connection, and pauses after each. It uses llhttp, or else its predecessor http-parser.
class RequestParser {
 public:
#ifdef WITH_LLHTTP
  using State = llhttp_t;
  using Callbacks = llhttp_settings_t;
#else
  using State = http_parser;
  using Callbacks = http_parser_settings;
#endif
  enum class Outcome { incomplete, complete, malformed };

  /// The callbacks find `data` in the state that they are given.
  RequestParser(const Callbacks& callbacks, void* data);
  RequestParser(const RequestParser&) = delete;
  RequestParser& operator=(const RequestParser&) = delete;

  /// Removes what it has parsed from `bytes`, which must not be empty. After `complete`, call `resume` first.
  Outcome parse(std::string& bytes);
  void resume();

  /// Whether the caller understands chunks, and a status such as 100. It is known once the headers are complete.
  bool is_http_1_1() const { return state_.http_major == 1 && state_.http_minor >= 1; }

  // These describe a request that is complete.
  std::string method() const;
  bool is_last_request() const;

 private:
  Callbacks callbacks_;
  State state_{};
};

}  // namespace http
