#include "util/given_text.hpp"

#include "support/catch.hpp"

namespace norikv::given_text_test {

using norikv::util::trimmed;
using norikv::util::wrong_in_token;

TEST_CASE("White space around a text and byte-order marks in front of it do not belong to it") {
  const char* const text = GENERATE("a b", " a b ", "a b\n", "\r\n\t\v\fa b\r\n",
                                    "\xef\xbb\xbf"
                                    "a b",
                                    "\n\xef\xbb\xbf \xef\xbb\xbf"
                                    "a b");
  CAPTURE(text);
  CHECK(trimmed(text) == "a b");
}

TEST_CASE("A text of nothing but white space is empty") {
  CHECK(trimmed("").empty());
  CHECK(trimmed(" \r\n").empty());
  CHECK(trimmed("\xef\xbb\xbf\n").empty());
}

TEST_CASE("The first invalid character of a token is reported with its position, and nothing else of the token") {
  CHECK_FALSE(wrong_in_token("open sesame~", "it"));
  CHECK(wrong_in_token("ses\rame\n", "it") ==
        "character 4 of it is a line break; it must be one line of printable ASCII");
  CHECK(wrong_in_token("s\xc3\xa9same", "it")->starts_with("character 2 of it is 0xc3;"));
  CHECK(wrong_in_token("\x7f", "it")->starts_with("character 1 of it is 0x7f;"));
}

}  // namespace norikv::given_text_test
