#include "cli/output/json.hpp"

#include <string>

#include "support/catch.hpp"

namespace norikv::json_test {

using namespace norikv::cli;

TEST_CASE("a JSON string escapes quotes, backslashes and control characters") {
  CHECK(json_string(std::string("a\"\\\n\t\x01\x7f\0z", 9)) == R"("a\"\\\n\t\u0001\u007f\u0000z")");
}

TEST_CASE("a JSON string has no character that a terminal acts on") {
  CHECK(json_string("\xc2\x9b\xc2\xa0") == "\"\\u009b\xc2\xa0\"");
}

TEST_CASE("fields come in the order in which they were written") {
  CHECK(JsonObject{}.text("b", "x").number("a", 18446744073709551615U).boolean("c", true).raw("d", "null").str() ==
        R"({"b":"x","a":18446744073709551615,"c":true,"d":null})");
  CHECK(JsonObject{}.str() == "{}");
}

TEST_CASE("bytes that are not UTF-8 come in base64 under another name") {
  CHECK(JsonObject{}.bytes("value", "caf\xc3\xa9").str() == "{\"value\":\"caf\xc3\xa9\"}");
  CHECK(JsonObject{}.bytes("value", "\xff").str() == R"({"value_base64":"/w=="})");
}

TEST_CASE("a text that is not UTF-8 still makes valid JSON") {
  CHECK(JsonObject{}.text("message", "a\xff\xc3\xa9").str() == "{\"message\":\"a\xef\xbf\xbd\xc3\xa9\"}");
}

}  // namespace norikv::json_test
