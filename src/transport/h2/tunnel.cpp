#include "transport/h2/tunnel.hpp"

#include <algorithm>
#include <utility>

#include "transport/h2/grpc_protocol.hpp"
#include "util/encoding.hpp"
#include "util/text.hpp"

namespace norikv::transport::h2 {
namespace {

std::string basic(std::string_view user_and_password) {
  return "Basic " + util::base64(percent_decoded(user_and_password));
}

}  // namespace

std::string Tunnel::request(const Proxy& proxy, const util::Address& node) {
  const std::string target = host_and_port(node);
  std::string text = "CONNECT " + target + " HTTP/1.1\r\nHost: " + target + "\r\n";
  if (!proxy.credentials.empty()) text += "Proxy-Authorization: " + basic(proxy.credentials) + "\r\n";
  return text + "\r\n";
}

Tunnel::Result Tunnel::receive(std::string_view& input) {
  constexpr std::string_view end = "\r\n\r\n";
  const std::size_t before = answer_.size();
  answer_.append(input.substr(0, longest_answer - before));
  // The terminator may start in the previous input.
  const std::size_t found = answer_.find(end, before - std::min(before, end.size() - 1));
  if (found == std::string::npos) {
    input.remove_prefix(answer_.size() - before);
    return answer_.size() < longest_answer ? Result::more : refuse("its answer to CONNECT exceeds 16 KiB");
  }
  input.remove_prefix(found + end.size() - before);
  const std::string_view line = std::string_view(answer_).substr(0, answer_.find("\r\n"));
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const bool is_http = line.starts_with("HTTP/1.") && line.size() >= 12 && line[8] == ' ' &&
                       std::ranges::all_of(line.substr(9, 3), is_digit);
  if (!is_http) return refuse("it does not speak HTTP/1: \"" + util::one_line(line) + "\"");
  return line[9] == '2' ? Result::open : refuse("it answered \"" + util::one_line(line) + "\"");
}

Tunnel::Result Tunnel::refuse(std::string why) {
  error_ = std::move(why);
  return Result::refused;
}

}  // namespace norikv::transport::h2
