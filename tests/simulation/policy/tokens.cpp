#include <algorithm>

#include "simulation/authority.hpp"
#include "simulation/policy/policy.hpp"
#include "util/text.hpp"

// Tokens: which ones go on the wire, and when their source is asked.
namespace norikv::simulation {
namespace {

// How many recent tokens the client must redact. It need not recognise older ones in a late reply.
constexpr std::size_t remembered = 8;

bool is_useful(const Token& token, TimePoint now) {
  const auto printable = [](char c) { return c >= ' ' && c <= '~'; };
  return !token.text.empty() && std::ranges::all_of(token.text, printable) && (!token.expires || *token.expires > now);
}

}  // namespace

const Policy::KnownToken* Policy::token_at_hand() const {
  if (tokens_.empty() || tokens_.back().refused) return nullptr;
  const std::optional<TimePoint>& expires = tokens_.back().expires;
  return expires && *expires <= agenda_.now() ? nullptr : &tokens_.back();
}

// Only one request to the source is pending, unless it has exceeded `answer_timeout`.
void Policy::source_needed(const core::TokenCache::Ask& ask) {
  const TokenOptions& options = scenario_.options.tokens;
  const TimePoint now = agenda_.now();
  if (asked_source_ && now < asked_source_->since + options.answer_timeout)
    fail("token-source", "it is asked although it has not answered yet");
  asked_source_ = {ask.id, now};
  const KnownToken* const at_hand = token_at_hand();
  if (at_hand != nullptr) {
    if (ask.reason != TokenReason::expiring) fail("token-source", "the reason for a renewal is not `expiring`");
    if (!at_hand->expires) fail("token-source", "it is asked to renew a token that never expires");
    const TimePoint middle = at_hand->given + (*at_hand->expires - at_hand->given) / 2;
    if (now < std::max(middle, *at_hand->expires - options.refresh_before))
      fail("token-source", "it is asked too early for a new token");
    return;
  }
  // For a token that both expired and was rejected, either reason is valid.
  const bool ended = !tokens_.empty() && tokens_.back().expires && *tokens_.back().expires <= now;
  const bool refused = !tokens_.empty() && tokens_.back().refused;
  if (!(ended && refused) && ask.reason != (refused ? TokenReason::refused : TokenReason::first))
    fail("token-source", "it is asked for the wrong reason: " + std::string{to_string(ask.reason)});
}

void Policy::source_answers(core::AskId id, const tl::expected<Token, std::string>& answer) {
  if (!asked_source_ || asked_source_->id != id) return;  // superseded by a newer request
  asked_source_.reset();
  if (answer && is_useful(*answer, agenda_.now())) {
    tokens_.push_back({answer->text, answer->expires, agenda_.now()});
  } else {
    source_failed_ = agenda_.stamp();
  }
}

// Each request and stream carries the latest token while it is valid. A token that one node rejects may stay in use if
// another node has accepted it. A refusal of a stream alone is left to the scripted tests, because it depends on the
// lock.
std::size_t Policy::check_token(const core::Metadata& metadata) const {
  const auto others = std::ranges::count_if(metadata, [](const auto& entry) { return entry.first != "traceparent"; });
  if (!scenario_.options.tokens.source) {
    if (others > 0) fail("token", "tokens are off, but a request has extra metadata");
    return 0;
  }
  const std::string token = token_in(metadata);
  if (token.empty() || others != 1) fail("token", "a request or a stream has no token, or extra metadata");
  if (tokens_.empty() || token != tokens_.back().text) fail("token", "it is not the token that the source gave last");
  const KnownToken& last = tokens_.back();
  if (last.refused_a_request && !last.accepted) fail("token", "a rejected token is sent");
  if (last.expires && *last.expires <= agenda_.now()) fail("token", "an expired token is sent");
  return tokens_.size();
}

void Policy::check_renewed(const OperationRecord& operation, std::size_t token) const {
  for (const AttemptRecord& attempt : operation.attempts) {
    if (token > 0 && attempt.token == token && attempt.ended && !attempt.given_up &&
        attempt.meaning.code == ErrorCode::unauthenticated)
      fail("token", operation, "it is retried with the token that was rejected");
  }
}

void Policy::stream_opens(const core::StartWatch& stream) {
  const std::size_t token = check_token(stream.metadata);
  stream_tokens_[stream.id] = {token, stream.address};
  if (token > 0 && refusing_streams_[stream.address] == token)
    fail("token", "a stream reuses the token that " + stream.address + " has refused");
}

void Policy::stream_speaks(core::WatchId id) {
  since_view_[stream_tokens_[id].address] = {agenda_.now(), agenda_.stamp()};
  if (const std::size_t token = stream_tokens_[id].token; token > 0) tokens_[token - 1].accepted = true;
}

void Policy::stream_refused(core::WatchId id) {
  const auto& [token, address] = stream_tokens_[id];
  refusing_streams_[address] = token;
  if (token > 0) tokens_[token - 1].refused = true;
}

void Policy::token_answered(std::size_t token, const core::Reply& reply, bool answered) {
  if (token == 0) return;
  constexpr int unauthenticated = 16;
  KnownToken& known = tokens_[token - 1];
  if (reply.status == unauthenticated) {
    known.refused = true;
    known.refused_a_request = true;
  } else if (answered) {
    known.accepted = true;  // at least it was not rejected
  }
}

// Whether the source failed after the operation's last reply, when it may have been waiting for a token.
bool Policy::source_failed(const OperationRecord& operation) const {
  std::uint64_t since = operation.begin;
  for (const AttemptRecord& attempt : operation.attempts) since = std::max(since, attempt.answered);
  return source_failed_ > since;
}

// Whether more than one of the operation's tokens was rejected. Concurrent requests may have carried the same one.
bool Policy::second_token_refused(const OperationRecord& operation) const {
  std::set<std::size_t> refused;
  for (const AttemptRecord& attempt : operation.attempts) {
    if (attempt.token > 0 && attempt.ended && attempt.meaning.code == ErrorCode::unauthenticated)
      refused.insert(attempt.token);
  }
  return refused.size() > 1;
}

// Errors must not contain tokens, even if a server echoes them.
void Policy::check_secrets(const OperationRecord& operation) const {
  std::string told = operation.error->message;
  for (const Attempt& attempt : operation.error->attempts) told += "\n" + attempt.detail;
  for (std::size_t i = tokens_.size() - std::min(tokens_.size(), remembered); i < tokens_.size(); ++i) {
    if (told.find(tokens_[i].text.substr(0, 8)) != std::string::npos)
      fail("secret", operation, "its error contains a token: " + told);
  }
}

}  // namespace norikv::simulation
