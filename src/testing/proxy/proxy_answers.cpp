#include "testing/proxy/proxy_answers.hpp"

#include <algorithm>
#include <utility>

#include "util/own_keys.hpp"

namespace norikv::testing {
namespace {

// RFC 9113, sections 6 and 7.
constexpr char data_frame = 0, headers_frame = 1, reset_frame = 3, continuation_frame = 9;
constexpr char end_stream_flag = 1, end_headers_flag = 4;
constexpr char refused_stream_code = 7, cancel_code = 8;
// RFC 7541, section 6.2.2: a field named `:status` that does not enter the table.
constexpr char status_field = 8;

std::string short_frame(char type, char flags, std::uint32_t stream, const std::string& payload) {
  std::string frame{0, 0, static_cast<char>(payload.size()), type, flags};
  for (const int shift : {24, 16, 8, 0}) frame += static_cast<char>(stream >> shift & 0xff);
  return frame + payload;
}

std::string answer_frame(const AnswerPlan& plan, std::uint32_t stream) {
  if (!plan.http_status) return short_frame(reset_frame, 0, stream, {0, 0, 0, refused_stream_code});
  const std::string status = std::to_string(*plan.http_status);
  return short_frame(headers_frame, end_stream_flag | end_headers_flag, stream,
                     std::string{status_field, static_cast<char>(status.size())} + status);
}

}  // namespace

template <class Before>
std::string Interceptor::copy(Side& side, std::string_view bytes, Before before) {
  std::string out = std::exchange(side.held, {}).append(bytes);
  for (FrameHeaders::Header header; side.frames.next(bytes, header);) {
    const std::string inserted = before(header, bytes);
    if (!inserted.empty()) out.insert(out.size() - bytes.size() - FrameHeaders::size, inserted);
  }
  if (side.answers.empty() && side.undecided.empty()) return out;
  side.held = out.substr(out.size() - std::min(out.size(), side.frames.begun()));
  out.resize(out.size() - side.held.size());
  return out;
}

/// A test can't know when a client checks its number of shards or uses its own keys, so those requests must not use up
/// a counted answer.
void Interceptor::on_request(std::uint32_t stream, std::string_view message, std::vector<AnswerPlan>& plans) {
  constexpr std::size_t start_of_key = 7;  // after gRPC's prefix, and the tag and length of the field
  const std::string_view key = message.substr(std::min(start_of_key, message.size()));
  const bool is_internal = key.starts_with(util::search_key_prefix) || key.starts_with(util::own_key_prefix);
  for (AnswerPlan& plan : plans) {
    if (is_internal && (plan.requests.times || plan.requests.skip > 0)) continue;
    if (plan.requests.times && *plan.hits >= *plan.requests.times) continue;
    if (plan.requests.skip > 0) {
      --plan.requests.skip;
      continue;
    }
    ++*plan.hits;
    auto& side = plan.requests.moment == Moment::before_applied ? client_ : server_;
    side.answers[stream] = answer_frame(plan, stream);
    return;
  }
}

std::string Interceptor::from_client(std::string_view bytes, std::vector<AnswerPlan>& plans) {
  const std::string start{bytes.substr(0, http2_preface.size() - preface_.size())};
  preface_ += start;
  if (preface_ != http2_preface) return std::string{bytes};
  const auto before = [&](const FrameHeaders::Header& header, std::string_view rest) -> std::string {
    if (header.type == headers_frame && header.stream > last_stream_) {
      last_stream_ = header.stream;
      if (!plans.empty()) client_.undecided.insert(header.stream);
    }
    if (header.type == data_frame && client_.undecided.erase(header.stream) > 0) on_request(header.stream, rest, plans);
    if (header.type != data_frame || !client_.answers.contains(header.stream)) return {};
    due_ += client_.answers.extract(header.stream).mapped();
    return short_frame(reset_frame, 0, header.stream, {0, 0, 0, cancel_code});
  };
  return start + copy(client_, bytes.substr(start.size()), before);
}

std::string Interceptor::from_server(std::string_view bytes) {
  return copy(server_, bytes, [this](const FrameHeaders::Header& header, std::string_view) -> std::string {
    const bool has_fields = header.type == headers_frame || header.type == continuation_frame;
    may_insert_ = !has_fields || (header.flags & end_headers_flag) != 0;
    if (header.type != headers_frame || !server_.answers.contains(header.stream)) return {};
    return server_.answers.extract(header.stream).mapped();
  });
}

std::string Interceptor::take_answers() {
  return may_insert_ && server_.frames.rest() == 0 ? std::exchange(due_, {}) : std::string{};
}

}  // namespace norikv::testing
