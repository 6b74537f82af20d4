#include "cli/commands/connect.hpp"

#include <string>
#include <utility>

#include <fmt/format.h>

#include "cli/arguments/parse.hpp"
#include "cli/arguments/token_file.hpp"

namespace norikv::cli {
namespace {

TokenSource always(std::string token) {
  return [token = std::move(token)](TokenReason, const TokenReply& reply) { reply.succeed({token}); };
}

/// Reads the file whenever a token is needed, so that a renewed one is used at once.
TokenSource from_file(std::string path) {
  return [path = std::move(path), last = std::string{}](TokenReason why, const TokenReply& reply) mutable {
    Outcome<TokenFile> read = read_token_file(path, Duration{0});
    if (!read) return reply.fail(read.error().message);
    if (why == TokenReason::refused && read->has_more_lines && read->token == last) {
      return reply.fail(fmt::format("--token-file: the server refused the first line of {}, and a token is one line",
                                    in_quotes(path)));
    }
    last = read->token;
    reply.succeed({std::move(read->token)});
  };
}

}  // namespace

LimitOptions limits_of(bool allow_large) {
  LimitOptions limits;
  if (allow_large) limits.entry_bytes = max_key_size + max_value_size;
  return limits;
}

Outcome<Target> with_reusable_token(Target target) {
  if (target.token_file.empty()) return target;
  Outcome<TokenFile> read = read_token_file(target.token_file, target.timeout);
  if (!read) return tl::unexpected(std::move(read.error()));
  if (read->is_regular) return target;
  target.token_file.clear();
  target.token = std::move(read->token);
  return target;
}

Outcome<Client> connect(const Target& target, ClientOptions options) {
  options.nodes = target.nodes;
  options.total_shards = target.shards;
  options.timeout = target.timeout;
  options.tls = target.tls;
  // Read the token file now: the client's token source can neither block on a pipe nor report a usage error.
  Outcome<Target> resolved = with_reusable_token(target);
  if (!resolved) return tl::unexpected(std::move(resolved.error()));
  if (!resolved->token.empty()) options.tokens.source = always(std::move(resolved->token));
  if (!resolved->token_file.empty()) options.tokens.source = from_file(std::move(resolved->token_file));
  options.tokens.allow_plaintext = target.token_in_plaintext;
  Result<Client> made = Client::create(std::move(options));
  if (made) return std::move(*made);
  Failure failure = client_failure(std::move(made.error()), target);
  // In `ClientOptions::nodes[0] "host": reason`, replace the field name with the option or variable that the user set.
  const std::size_t text = failure.message.find('"');
  if (failure.message.starts_with("ClientOptions::nodes[") && text != std::string::npos) {
    failure.message = fmt::format("{}: {}", target.nodes_source, failure.message.substr(text));
  }
  return tl::unexpected(std::move(failure));
}

}  // namespace norikv::cli
