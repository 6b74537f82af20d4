#include "transport/h2/exchange.hpp"

#include <algorithm>

#include "transport/tls/causes.hpp"
#include "util/given_text.hpp"

namespace norikv::transport::h2 {
namespace {

constexpr std::size_t longest_text = 1024;
// Metadata entries beyond this number are ignored.
constexpr std::size_t most_metadata = 16;

Outcome too_large() {
  return {.status = Status::resource_exhausted,
          .message = "The server's answer is larger than the client's limit for replies",
          .incident = core::Incident::too_large};
}

std::string cut(std::string_view text) { return std::string(text.substr(0, longest_text)); }

}  // namespace

void Exchange::take_header(std::string_view name, std::string_view value) {
  if (name == ":status") {
    http_status = parse_status(value);
  } else if (name == "content-type") {
    grpc_content = is_grpc(util::trimmed(value));
  } else if (name == "grpc-status") {
    grpc_status = parse_status(value);
  } else if (name == "grpc-encoding") {
    encoding = encoding_of(util::trimmed(value));
  } else if (name == "grpc-message") {
    // A percent-encoded byte takes three characters.
    message = cut(percent_decoded(value.substr(0, 3 * longest_text)));
  } else if (core::wanted_metadata(name) && reply_metadata.size() < most_metadata) {
    reply_metadata.emplace_back(name, cut(util::trimmed(value)));
  }
}

void Exchange::append_body(Output& to, std::size_t count) {
  std::size_t begin = 0;
  const auto next_of = [&](std::string_view part) {
    if (body_sent < begin) return std::string_view();  // the previous part is not complete yet
    const std::string_view next = part.substr(std::min(body_sent - begin, part.size()), count);
    begin += part.size();
    body_sent += next.size();
    count -= next.size();
    return next;
  };
  to.append(next_of({prefix.data(), prefix.size()}));
  to.append(payload, next_of(*payload));
  to.append(next_of(suffix));
}

std::optional<std::string> Exchange::next_message(std::string_view& bytes) {
  switch (reader.read(bytes)) {
    case MessageReader::Result::more:
      return std::nullopt;
    case MessageReader::Result::message:
      break;
    case MessageReader::Result::too_large:
      failure = too_large();
      return std::nullopt;
    case MessageReader::Result::malformed:
      failure = Outcome{Status::internal, "The server's answer is not framed as gRPC requires"};
      return std::nullopt;
  }
  const bool compressed = reader.compressed();
  std::string taken_out = reader.take();
  if (!compressed) return taken_out;
  auto whole = inflated(taken_out, encoding, reader.limit());
  if (whole) return std::move(*whole);
  if (whole.error() == InflateError::too_large)
    failure = too_large();
  else
    failure = Outcome{Status::internal, "The server's answer can't be decompressed"};
  return std::nullopt;
}

void Exchange::keep(std::string_view bytes) {
  // Compacts only when more than half is consumed, which amortizes the cost of the move.
  if (unread_begin > unread.size() / 2) {
    unread.erase(0, unread_begin);
    unread_begin = 0;
  }
  unread.append(bytes);
}

std::optional<std::string> Exchange::next_buffered_message() {
  std::string_view rest = std::string_view(unread).substr(unread_begin);
  std::optional<std::string> next = next_message(rest);
  if (!next) rest = {};
  const std::size_t end = unread.size() - rest.size();
  taken += end - unread_begin;
  unread_begin = end;
  if (!rest.empty()) return next;
  std::string().swap(unread);
  unread_begin = 0;
  return next;
}

Outcome Exchange::conclude() {
  if (!grpc_status)
    return {core::status_of_proxy_answer(http_status), proxy_answer(http_status), core::Sent::unknown, http_status};
  // A topology stream may still have buffered bytes, so it is checked later.
  if (*grpc_status == Status::ok && kind == Kind::call && reader.amid_message())
    return {Status::internal, cut_short_text};
  return {*grpc_status, std::move(message)};
}

void Queue::push_back(Exchange& exchange) noexcept {
  exchange.before = last_;
  exchange.behind = nullptr;
  (last_ != nullptr ? last_->behind : first_) = &exchange;
  last_ = &exchange;
  if (exchange.kind == Exchange::Kind::call) ++calls_;
}

void Queue::remove(Exchange& exchange) noexcept {
  (exchange.before != nullptr ? exchange.before->behind : first_) = exchange.behind;
  (exchange.behind != nullptr ? exchange.behind->before : last_) = exchange.before;
  exchange.before = exchange.behind = nullptr;
  if (exchange.kind == Exchange::Kind::call) --calls_;
}

Exchange& Queue::pop_front() noexcept {
  Exchange& exchange = *first_;
  remove(exchange);
  return exchange;
}

}  // namespace norikv::transport::h2
