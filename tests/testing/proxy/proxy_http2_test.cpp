// What a proxy sees of HTTP/2, without a socket.
#include <string>

#include "support/catch.hpp"
#include "testing/proxy/proxy_answers.hpp"
#include "testing/proxy/proxy_http2.hpp"

namespace norikv::proxy_http2_test {

using namespace norikv::testing;

namespace {

constexpr std::string_view preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

std::string frame(char type, char stream, std::string_view payload) {
  const auto size = static_cast<char>(payload.size());
  return std::string{0, 0, size, type, 0, 0, 0, 0, stream}.append(payload);
}

const std::string reset = frame(3, 7, "code");

}  // namespace

TEST_CASE("RST_STREAM frames are found however the bytes are divided, and never in a payload") {
  const std::string bytes = std::string(preface) + frame(4, 0, "") + frame(0, 7, reset) + reset + frame(0, 9, reset);
  const std::size_t part = GENERATE(1, 2, 8, 9, 10, 1000);
  Http2Watch watch;
  std::uint64_t resets = 0;
  for (std::size_t at = 0; at < bytes.size(); at += part) resets += watch.from_client(bytes.substr(at, part));
  CHECK(resets == 1);
  CHECK(watch.resets_in_a_row() == 1);
}

TEST_CASE("Nothing is seen in bytes that are no HTTP/2 in plain text") {
  const std::string start = GENERATE("\x16\x03\x01", "PRI * HTTP/1.1\r\n\r\nSM\r\n\r\n", "");
  Http2Watch watch;
  CHECK(watch.from_client(start) == 0);
  CHECK(watch.from_client(reset + reset + reset + reset) == 0);
}

TEST_CASE("A frame of the server ends a row of resets as soon as its header is there") {
  Http2Watch watch;
  watch.from_client(std::string(preface) + reset + reset);
  const std::string answer = frame(0, 7, "0123");
  watch.from_server(answer.substr(0, 8));
  CHECK(watch.resets_in_a_row() == 2);
  CHECK(watch.rest_of_frame() == 1);
  watch.from_server(answer.substr(8, 2));
  CHECK(watch.resets_in_a_row() == 0);
  CHECK(watch.rest_of_frame() == 3);
  watch.from_server(answer.substr(10));
  CHECK(watch.rest_of_frame() == 0);
}

TEST_CASE("The GOAWAY frame names the client's last stream") {
  Http2Watch watch;
  watch.from_client(std::string(preface) + frame(1, 9, "headers") + reset);
  CHECK(watch.goaway_frame() == frame(7, 0, {"\0\0\0\x09\0\0\0\x0b", 8}));
}

TEST_CASE("A proxy's answer goes between frames however the bytes are divided") {
  const std::size_t part = GENERATE(1, 2, 8, 9, 10, 1000);
  const Moment moment = GENERATE(Moment::before_applied, Moment::after_applied);
  std::vector<AnswerPlan> plans{{std::nullopt, {moment, 1, 1}, std::make_shared<std::atomic<std::uint64_t>>(0)}};
  const std::string head = std::string(preface) + frame(1, 1, "a") + frame(0, 1, "b") + frame(1, 3, "c");
  const std::string tail = frame(0, 3, "d") + frame(1, 5, "e") + frame(0, 5, "f");
  const std::string settings = frame(4, 0, "values");
  const std::string reply = moment == Moment::after_applied ? frame(1, 3, "g") : "";
  Interceptor interceptor;
  std::string to_server, to_client;
  for (std::size_t at = 0; at < head.size() + tail.size(); at += part)
    to_server += interceptor.from_client((head + tail).substr(at, part), plans);
  CHECK(interceptor.take_answers().empty());
  for (std::size_t at = 0; at < settings.size() + reply.size(); at += part) {
    to_client += interceptor.from_server((settings + reply).substr(at, part));
    to_client += interceptor.take_answers();
  }
  const std::string cancel = moment == Moment::before_applied ? frame(3, 3, std::string{0, 0, 0, 8}) : "";
  CHECK(to_server == head + cancel + tail);
  CHECK(to_client == settings + frame(3, 3, std::string{0, 0, 0, 7}) + reply);
}

}  // namespace norikv::proxy_http2_test
