#include "testing/proxy/proxy_http2.hpp"

#include <algorithm>

namespace norikv::testing {
namespace {

constexpr int rst_stream = 3;
constexpr char goaway = 7;
constexpr char enhance_your_calm = 11;

std::uint32_t number(std::string_view bytes) {
  std::uint32_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

}  // namespace

bool FrameHeaders::next(std::string_view& bytes, Header& header) {
  const std::size_t skipped = std::min(payload_, bytes.size());
  payload_ -= skipped;
  bytes.remove_prefix(skipped);
  const std::string_view part = bytes.substr(0, size - begun_.size());
  begun_ += part;
  bytes.remove_prefix(part.size());
  if (begun_.size() < size) return false;
  const std::string_view whole = begun_;
  payload_ = number(whole.substr(0, 3));
  header = {whole[3], number(whole.substr(5)) & 0x7fffffff, whole[4]};
  begun_.clear();
  return true;
}

std::uint64_t Http2Watch::from_client(std::string_view bytes) {
  const std::string_view start = bytes.substr(0, http2_preface.size() - preface_read_);
  is_http2_ = is_http2_ && http2_preface.substr(preface_read_).starts_with(start);
  if (!is_http2_) return 0;
  preface_read_ += start.size();
  bytes.remove_prefix(start.size());
  std::uint64_t resets = 0;
  for (FrameHeaders::Header header; client_.next(bytes, header);) {
    last_stream_ = std::max(last_stream_, header.stream);
    if (header.type == rst_stream) ++resets;
  }
  resets_in_a_row_ += resets;
  return resets;
}

void Http2Watch::from_server(std::string_view bytes) {
  if (!is_http2_) return;
  for (FrameHeaders::Header header; server_.next(bytes, header);) resets_in_a_row_ = 0;
}

std::string Http2Watch::goaway_frame() const {
  std::string frame{0, 0, 8, goaway, 0, 0, 0, 0, 0};
  for (const int shift : {24, 16, 8, 0}) frame += static_cast<char>(last_stream_ >> shift & 0xff);
  return frame.append({0, 0, 0, enhance_your_calm});
}

}  // namespace norikv::testing
