#include "cli/commands/connect.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <norikv/detail/client_access.hpp>
#include <norikv/future.hpp>

#include "cli/arguments/parse.hpp"
#include "cli/arguments/token_file.hpp"
#include "cli/commands/closing.hpp"
#include "cli/commands/work.hpp"
#include "cli/output/output.hpp"

namespace norikv::cli {
namespace {

TokenSource always(std::string token) {
  return [token = std::move(token)](TokenReason, const TokenReply& reply) { reply.succeed({token}); };
}

ClientOptions options_for(const Target& target, ClientOptions options) {
  options.nodes = target.nodes;
  options.total_shards = target.shards;
  options.timeout = target.timeout;
  options.tls = target.tls;
  if (!target.token.empty()) options.tokens.source = always(target.token);
  if (target.tokens_of_file) options.tokens.source = target.tokens_of_file;
  options.tokens.allow_plaintext = target.token_in_plaintext;
  return options;
}

/// The message of the search says what it was waiting for, which the advice for a key would hide.
Failure search_failure(const Error& error, const Target& target) {
  Failure failure = client_failure(error, target);
  if (failure.exit_code == ExitCode::unreachable) failure.message = error.message;
  return failure;
}

}  // namespace

ClientOptions options_for_writes(const Target& target, bool allow_large) {
  ClientOptions options = target.base;
  if (allow_large) options.limits.entry_bytes = max_key_size + max_value_size;
  return options;
}

Outcome<Target> with_reusable_token(Target target) {
  if (target.token_file.empty() || target.tokens_of_file) return target;
  Outcome<TokenSource> source = read_token_file(target.token_file, target.timeout);
  if (!source) return tl::unexpected(std::move(source.error()));
  target.tokens_of_file = std::move(*source);
  return target;
}

Target for_counting(Target target) {
  target.shards.reset();
  target.base.pin_shards = false;
  target.base.key_prefix.clear();
  return target;
}

Outcome<std::uint32_t> count_shards(Client& client, const Target& target, Duration timeout, const Stop& stop) {
  Scope scope;
  const ConnectOptions how{.timeout = std::max(timeout, ConnectOptions{}.timeout), .scope = scope};
  std::promise<Result<std::uint32_t>> promise;
  std::future<Result<std::uint32_t>> count = promise.get_future();
  detail::ClientAccess::count_shards(client, how, [promise = std::move(promise)](Result<std::uint32_t> found) mutable {
    promise.set_value(std::move(found));
  });
  return result_of(std::move(count), stop).map_error([&target](const Error& error) {
    return search_failure(error, target);
  });
}

Outcome<void> await_server(Client& client, const Target& target, const Stop& stop) {
  return result_of(future::wait_ready(client), stop).map_error([&target](Error error) {
    if (error.code == ErrorCode::deadline_exceeded) error.code = ErrorCode::unavailable;
    error.message += "; can't find the number of shards";
    return search_failure(error, target);
  });
}

Target with_proven_shards(Target target, std::uint32_t proven, Format format) {
  if (target.shards && *target.shards != proven) {
    write_note(fmt::format("the server has {}, not {}: correct {}", counted(proven, "shard"), grouped(*target.shards),
                           target.shards_source),
               format);
  }
  target.shards = proven;
  target.shards_source.clear();
  target.base.pin_shards = true;
  return target;
}

Outcome<Client> connect(const Target& target) { return connect(target, target.base); }

Outcome<Client> connect(const Target& target, ClientOptions options) {
  // Read the token file now: the client's token source can neither block on a pipe nor report a usage error.
  Outcome<Target> resolved = with_reusable_token(target);
  if (!resolved) return tl::unexpected(std::move(resolved.error()));
  Result<Client> made = Client::create(options_for(*resolved, std::move(options)));
  if (!made) return tl::unexpected(client_failure(std::move(made.error()), target));
  detail::ClientAccess::expect_program_to_stay(*made);
  return std::move(*made);
}

}  // namespace norikv::cli
