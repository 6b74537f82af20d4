#include "util/address.hpp"

#include <string>

#include "platform/endpoints.hpp"
#include "support/catch.hpp"

namespace norikv::address_test {

using norikv::util::is_host;
using norikv::util::parse_address;

TEST_CASE("An invalid character in an address is reported with its position") {
  CHECK(parse_address("no de:7447").error() == "character 3 can't be part of host:port");
  CHECK(parse_address("node:74\n47").error() == "character 8 can't be part of host:port");
  CHECK(parse_address("a:1 b:2").error() == "character 4 can't be part of host:port");
  CHECK(parse_address("[::1\t]:7447").error() == "character 5 can't be part of host:port");
  CHECK(parse_address("n\xc3\xb6"
                      "de:7447")
            .error() == "character 2 can't be part of host:port");
}

TEST_CASE("The path of a socket may hold anything but a zero byte") {
  if (!platform::has_unix_sockets) return test::skip("this system has no Unix sockets");
  CHECK(parse_address("unix:/a b\n,c")->host == "/a b\n,c");
  CHECK(parse_address(std::string("unix:/a\0b", 9)).error().starts_with("character 8 is a zero byte"));
}

TEST_CASE("A Unix socket is refused where the system has none") {
  const auto address = parse_address("unix:/a");
  REQUIRE(address.has_value() == platform::has_unix_sockets);
  if (!address) CHECK(address.error().ends_with("write host:port"));
}

TEST_CASE("Text after a zero byte is not ignored") {
  CHECK(is_host("::1"));
  CHECK_FALSE(is_host(std::string("::1\0x", 5)));
}

}  // namespace norikv::address_test
