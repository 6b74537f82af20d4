#include "util/trace_context.hpp"

#include <algorithm>
#include <string>

#include "fuzz/property.hpp"

// Trace contexts. Input: a line with the traceparent, then the tracestate. A propagated context is short and valid in a
// header, and each member of its state is valid on its own.
namespace {

using namespace norikv::fuzz;
using norikv::util::is_tracestate;

bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

void check_members(std::string_view state) {
  while (!state.empty()) {
    const std::string_view member = take_until(',', state);
    const bool is_blank = member.find_first_not_of(' ') == std::string_view::npos;
    require(is_blank || is_tracestate(member));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view state = text_of(data, size);
  const std::string_view parent = take_until('\n', state);
  if (is_tracestate(state)) {
    require(state.size() <= 512 && is_printable(state));
    check_members(state);
    require(!is_tracestate(std::string{state}.append(",").append(state)));  // each name once
  }
  const auto context = norikv::util::well_formed({std::string{parent}, std::string{state}});
  if (context == nullptr) return 0;
  require(context->traceparent == parent && parent.size() >= 55 && parent.size() <= 256 && is_printable(parent));
  std::string_view sent = is_tracestate(state) ? state : std::string_view{};
  while (sent.starts_with(' ')) sent.remove_prefix(1);
  while (sent.ends_with(' ')) sent.remove_suffix(1);
  require(context->tracestate == sent);
  // A traceparent of a later version is valid as version 0 after truncation.
  require(norikv::util::is_traceparent("00" + std::string{parent.substr(2, 53)}));
  return 0;
}
