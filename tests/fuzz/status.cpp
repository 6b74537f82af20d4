#include <algorithm>
#include <string>

#include "core/operations/status_policy.hpp"
#include "fuzz/property.hpp"

// Classification of failed requests. Input: a byte each for the status, the method and `Sent`, then a line with the
// server's pushback time, then its message.
namespace {

using namespace norikv;
using norikv::fuzz::require;

std::string written(const VersionMismatch& mismatch) {
  const auto version = [](const std::optional<Version>& it) {
    return "term=" + std::to_string(it->term) + " index=" + std::to_string(it->index);
  };
  return "Version mismatch: expected " + version(mismatch.expected) + ", got " + version(mismatch.actual);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 3) return 0;
  std::string_view rest = fuzz::text_of(data + 3, size - 3);
  core::Reply reply;
  reply.status = data[0] % 20;  // 16 is the last that gRPC knows
  const auto method = static_cast<wire::Method>(data[1] % wire::method_count);
  reply.sent = static_cast<core::Sent>(data[2] % 3);
  reply.metadata.emplace_back("grpc-retry-pushback-ms", fuzz::take_until('\n', rest));
  reply.message = rest;

  const core::Verdict verdict = core::classify(reply, method);
  require(verdict.detail.size() <= 203);
  require(std::ranges::none_of(verdict.detail, [](char c) { return (c >= 0 && c < ' ') || c == 0x7f; }));
  require(verdict.pause >= Duration{0} && verdict.pause <= core::max_pushback);
  require(reply.message.contains(verdict.leader));
  // Only a write that may have reached the server can have been applied.
  require(!verdict.applied_unknown ||
          (core::effect_of(method) == core::Effect::write && reply.sent == core::Sent::unknown));
  if (const auto mismatch = core::parse_version_mismatch(reply.message)) {
    const auto again = core::parse_version_mismatch(written(*mismatch));
    require(again && again->expected == mismatch->expected && again->actual == mismatch->actual);
  }
  return 0;
}
