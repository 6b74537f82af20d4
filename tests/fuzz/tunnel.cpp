#include "transport/h2/tunnel.hpp"

#include <algorithm>
#include <string>

#include "fuzz/property.hpp"

// Input: a byte for the chunk size, then a proxy's response to CONNECT. The result must not depend on the chunk size.
namespace {

using norikv::fuzz::require;
using norikv::transport::h2::Tunnel;

struct Answered {
  Tunnel::Result result = Tunnel::Result::more;
  std::string error;
  std::size_t left = 0;
};

Answered answer(std::string_view bytes, std::size_t piece) {
  Tunnel tunnel;
  Answered answered;
  while (!bytes.empty() && answered.result == Tunnel::Result::more) {
    std::string_view next = bytes.substr(0, piece);
    const std::size_t size = next.size();
    answered.result = tunnel.receive(next);
    require(next.size() <= size);
    require(answered.result != Tunnel::Result::more || next.empty());
    bytes.remove_prefix(size - next.size());
  }
  answered.error = tunnel.error();
  answered.left = bytes.size();
  return answered;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes = norikv::fuzz::text_of(data + 1, size - 1);
  const Answered whole = answer(bytes, bytes.size());
  const Answered cut = answer(bytes, data[0] + std::size_t{1});
  require(whole.result == cut.result && whole.error == cut.error);
  require(whole.error.empty() == (whole.result != Tunnel::Result::refused) && whole.error.size() < 300);
  if (whole.result != Tunnel::Result::open) return 0;
  require(whole.left == cut.left);
  const std::string_view head = bytes.substr(0, bytes.size() - whole.left);
  require(head.find("\r\n\r\n") == head.size() - 4);
  const std::string_view status = head.substr(8, 4);
  require(head.starts_with("HTTP/1.") && status.starts_with(" 2"));
  require(std::ranges::all_of(status.substr(1), [](char c) { return c >= '0' && c <= '9'; }));
  return 0;
}
