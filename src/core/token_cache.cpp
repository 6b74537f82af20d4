#include "core/token_cache.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "core/operations/backoff.hpp"
#include "util/given_text.hpp"
#include "util/text.hpp"

namespace norikv::core {
namespace {

// By default servers accept 8 KiB of metadata in total.
constexpr std::size_t longest_token = 8192;
// How many tokens are kept for redaction, because a late reply may echo an old one.
constexpr std::size_t most_recent = 8;
// Shorter tokens are not redacted: they are not secret, and would match ordinary text.
constexpr std::size_t shortest_secret = 4;
// Transports may truncate a text inside a token. A token prefix of this length at its end is redacted too.
constexpr std::size_t shortest_part = 8;
constexpr std::string_view redacted = "<token>";
// The backoff after the source has failed, or its token was refused.
constexpr Backoff failing_source{std::chrono::milliseconds{100}, std::chrono::seconds{2}};
// The count of refusals is reset after this time without one.
constexpr Duration refusals_forgotten = 2 * failing_source.cap;

}  // namespace

const TokenCache::Usable* TokenCache::use(TimePoint now, std::uint64_t refused) {
  if (current_ && current_->ends <= now) current_.reset();
  if (!current_) {
    ask(TokenReason::first, now);
    return nullptr;
  }
  if (current_->refused) {
    ask(TokenReason::refused, now);
    // Waiting for a source that works only delays a caller, and limits the requests with a token that was revoked.
    // Waiting for a source that fails would end the caller's operation.
    const bool is_accepted = current_->accepted || (!current_->accepting.empty() && !failure().empty());
    if (!(is_accepted || current_->is_untried) || current_->usable.generation == refused) return nullptr;
  } else if (current_->refresh_at <= now) {
    ask(TokenReason::expiring, now);
  }
  return &current_->usable;
}

void TokenCache::ask(TokenReason reason, TimePoint now) {
  if (asked_) {
    if (now < asked_->since + options_.answer_timeout) return;
    failure_ = "the token source did not answer for " + util::to_text(options_.answer_timeout);
  } else if (now < not_before_) {
    return;
  }
  const AskId id{next_ask_++};
  asked_ = Asked{id, now};
  pending_ = Ask{id, reason};
}

TimePoint TokenCache::next_step() const { return asked_ ? asked_->since + options_.answer_timeout : not_before_; }

TokenCache::Step TokenCache::on_answer(AskId id, tl::expected<Token, std::string> answer, TimePoint now,
                                       double fraction) {
  if (!asking(id)) return Step::ignored;
  asked_.reset();
  if (answer) answer->text = util::trimmed(answer->text);
  std::string earlier_failure = std::exchange(
      failure_, answer ? why_invalid(*answer, now) : "the token source failed: " + util::one_line(answer.error()));
  if (!failure_.empty()) {
    redact(failure_);  // the source's error may quote the token that it could not renew
    pause(failures_++, now, fraction);
    return current_ && !current_->refused && current_->ends > now ? Step::kept : Step::failed;
  }
  recent_.push_back(answer->text);
  if (recent_.size() > most_recent) recent_.pop_front();
  const TimePoint ends = answer->expires.value_or(TimePoint::max());
  Current renewed{{options_.prefix + answer->text, ++generation_}, TimePoint::max(), ends};
  // At least half of the lifetime passes first, so that a short-lived token is not refreshed constantly.
  if (answer->expires) renewed.refresh_at = std::max(ends - options_.refresh_before, now + (ends - now) / 2);
  if (current_ && current_->refused && current_->usable.value == renewed.usable.value) {
    renewed.accepting = std::move(current_->accepting);
    renewed.earlier_failure = std::move(earlier_failure);
  }
  current_ = std::move(renewed);
  return Step::renewed;
}

std::string TokenCache::why_invalid(const Token& token, TimePoint now) const {
  if (token.text.empty()) return "the token source gave an empty token";
  if (token.text.size() > longest_token) return "the token source gave a token of more than 8192 bytes";
  if (const auto wrong = util::wrong_in_token(token.text, "the token"))
    return "the token source gave a token that can't be sent: " + *wrong;
  if (token.expires && *token.expires <= now) return "the token source gave an expired token";
  return {};
}

void TokenCache::redact(std::string& text) const {
  if (text.empty()) return;
  for (const std::string& token : recent_) {
    if (token.size() < shortest_secret) continue;
    for (std::size_t at = text.find(token); at != std::string::npos; at = text.find(token, at + redacted.size()))
      text.replace(at, token.size(), redacted);
    for (std::size_t part = std::min(token.size() - 1, text.size()); part >= shortest_part; --part) {
      if (!text.ends_with(std::string_view{token}.substr(0, part))) continue;
      text.replace(text.size() - part, part, redacted);
      break;
    }
  }
}

void TokenCache::pause(std::uint32_t retry, TimePoint now, double fraction) {
  not_before_ = now + backoff_delay(failing_source, retry, fraction);
}

void TokenCache::on_accepted(std::uint64_t generation, std::size_t node) {
  if (!current_ || is_replaced(generation)) return;
  current_->accepted = true;
  current_->accepting.insert(node);
  failures_ = 0;
}

void TokenCache::on_refused(std::uint64_t generation, std::size_t node, TimePoint now, double fraction,
                            bool is_untried) {
  if (!current_ || is_replaced(generation)) return;
  current_->is_untried = is_untried && !current_->refused;
  current_->accepting.erase(node);
  if (std::exchange(current_->refused, true)) return;
  refusals_ = now - latest_refusal_ < refusals_forgotten ? refusals_ + 1 : 0;
  latest_refusal_ = now;
  // A token that was once accepted is renewed at once. Back off if no node has accepted it, or if refusals recur
  // because one node refuses every token.
  if (!current_->accepted)
    pause(failures_++, now, fraction);
  else if (refusals_ > 0)
    pause(refusals_ - 1, now, fraction);
}

}  // namespace norikv::core
