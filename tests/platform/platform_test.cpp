#include <array>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

#include <uv.h>

#include "platform/endpoints.hpp"
#include "platform/errors.hpp"
#include "platform/files.hpp"
#include "platform/process.hpp"
#include "support/catch.hpp"
#include "util/random.hpp"

namespace norikv::platform::platform_test {
namespace {

const std::string beyond_ascii = "\xc3\xb6\xe6\xb5\xb7\xf0\x9f\x94\x91";  // of two, three and four bytes

/// A temporary folder whose name is not ASCII.
struct Place {
  Place() { std::filesystem::create_directory(to_path(folder)); }
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;
  ~Place() {
    std::error_code ignored;
    std::filesystem::remove_all(to_path(folder), ignored);
  }

  [[nodiscard]] std::string write(const std::string& name, const std::string& text) const {
    std::string path = folder + "/" + name;
    std::ofstream(to_path(path), std::ios::binary) << text;
    return path;
  }

  const std::string folder =
      to_text(std::filesystem::temp_directory_path() / "norikv-test-") + beyond_ascii + util::random_token();
};

std::string content_of(const InputFile& file) {
  std::array<char, 64> bytes{};
  const std::ptrdiff_t count = file.read(bytes).value();
  REQUIRE(count >= 0);
  return {bytes.data(), static_cast<std::size_t>(count)};
}

std::ptrdiff_t first_read_of(const std::string& path) {
  std::array<char, 1> byte{};
  return InputFile{path, InputFile::Opening::waits}.read(byte).value();
}

TEST_CASE("A file with a name in UTF-8 is read byte for byte") {
  const Place place;
  const std::string path = place.write("file",
                                       "a\r\n\x1a"
                                       "b");
  CHECK(check_readable(path) == 0);
  const InputFile file{path, InputFile::Opening::waits};
  CHECK(file.is_regular());
  CHECK(content_of(file).size() == 5);
  CHECK(content_of(file).empty());
  CHECK(absolute_path(path).contains(beyond_ascii));
}

TEST_CASE("A file that is being read can be moved away, as a renewal does") {
  const Place place;
  const std::string path = place.write("file", "old");
  const InputFile file{path, InputFile::Opening::waits};
  std::filesystem::rename(to_path(path), to_path(path + ".old"));
  CHECK(content_of(InputFile{place.write("file", "new"), InputFile::Opening::waits}) == "new");
  CHECK(content_of(file) == "old");
}

TEST_CASE("A file that can't be read gives the same error on all systems") {
  const Place place;
  CHECK(check_readable(place.folder + "/missing") == UV_ENOENT);
  CHECK(first_read_of(place.folder + "/missing") == UV_ENOENT);
  CHECK(first_read_of(place.folder) == UV_EISDIR);
  CHECK(error_text(UV_ECONNREFUSED).ends_with("onnection refused"));
}

TEST_CASE("A path that is not valid UTF-8 is a missing file, and no exception") {
  CHECK(first_read_of("\xff\xc3") < 0);
  CHECK(to_path(absolute_path("\xff\xc3")).is_absolute());
}

TEST_CASE("A variable is seen as it is now, and an empty one is set") {
  const char* const name = "NORIKV_TEST_VARIABLE";
  CHECK_FALSE(variable(name));
  for (const std::string& value : {beyond_ascii, std::string{}, std::string(5000, 'x')}) {
    REQUIRE(uv_os_setenv(name, value.c_str()) == 0);
    CHECK(variable(name) == value);
    CHECK(trusted_variable(name) == value);
  }
  REQUIRE(uv_os_unsetenv(name) == 0);
  CHECK_FALSE(variable(name));
}

TEST_CASE("IP addresses are read by the same rules on all systems") {
  CHECK(parse_ip(Family::ipv4, "10.0.0.255") == IpAddress{10, 0, 0, 255});
  CHECK(parse_ip(Family::ipv6, "1::2") == IpAddress{0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2});
  for (const char* wrong : {"", "1.2.3", "1.2.3.256", "0x1.2.3.4", "1.2.3.4:1", "::1"})
    CHECK_FALSE(parse_ip(Family::ipv4, wrong));
  for (const char* wrong : {"", "1.2.3.4", "[::1]", "1::2::3"}) CHECK_FALSE(parse_ip(Family::ipv6, wrong));
}

}  // namespace
}  // namespace norikv::platform::platform_test
