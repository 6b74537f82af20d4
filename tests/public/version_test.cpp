#include <norikv/version.hpp>

#include <string>

#include "support/catch.hpp"

namespace norikv::version_test {

TEST_CASE("The library that is loaded has the version of the headers") {
  CHECK(std::string(norikv::version()) == NORIKV_VERSION_STRING);
}

}  // namespace norikv::version_test
