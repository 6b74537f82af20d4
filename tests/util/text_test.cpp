#include "util/text.hpp"

#include "support/catch.hpp"
#include "util/encoding.hpp"

namespace norikv::text_test {

using namespace std::chrono_literals;
using util::one_line;
using util::to_text;

TEST_CASE("A duration is written in the unit that suits it") {
  CHECK(to_text(0ns) == "0 s");
  CHECK(to_text(250ns) == "250 ns");
  CHECK(to_text(1500us) == "1.5 ms");
  CHECK(to_text(999us) == "999 us");
  CHECK(to_text(5s) == "5 s");
  CHECK(to_text(1234567us) == "1.235 s");
  CHECK(to_text(2h) == "7200 s");
  CHECK(to_text(-20ms) == "-20 ms");
  CHECK(to_text(100s) == "100 s");
}

TEST_CASE("A text from the network stays on one line") {
  CHECK(one_line("a\nb\r\n\tc\x7f") == "a b   c ");
  CHECK(one_line(std::string_view("a\0b", 3)) == "a b");
}

TEST_CASE("Controls beyond ASCII, and bytes that are not UTF-8, are escaped") {
  // C1, the controls of the writing direction, a line separator, a byte-order mark, and a lone byte of C1.
  for (const std::string shown :
       {R"(\xc2\x80)", R"(\xc2\x85)", R"(\xc2\x9f)", R"(\xd8\x9c)", R"(\xe2\x80\x8f)", R"(\xe2\x80\xae)",
        R"(\xe2\x81\xa6)", R"(\xe2\x81\xa9)", R"(\xe2\x80\xa8)", R"(\xef\xbb\xbf)", R"(\x9b)"}) {
    std::string bytes;
    for (std::size_t at = 0; at < shown.size(); at += 4)
      bytes += static_cast<char>(std::stoi(shown.substr(at + 2, 2), nullptr, 16));
    CHECK(one_line(bytes + ".") == shown + ".");
    CHECK(util::in_quotes(bytes) == '"' + shown + '"');
  }
}

TEST_CASE("Text of any language is not escaped") {
  // The last two are a no-break space, and an emoji with a joiner.
  for (const std::string text : {"Größe", "世界", "\u05e9\u05dc", "\u00a0", "\U0001f469\u200d\U0001f4bb"}) {
    CHECK(one_line(text) == text);
    CHECK(util::in_quotes(text) == '"' + text + '"');
  }
}

TEST_CASE("A long text is cut, and says so") {
  CHECK(one_line("abcdef", 6) == "abcdef");
  CHECK(one_line("abcdefg", 6) == "abcdef...");
  CHECK(one_line("\xff\xff", 4) == R"(\xff...)");
}

TEST_CASE("A text is not cut inside a character") {
  CHECK(one_line("ab世界", 4) == "ab...");
  CHECK(one_line("ab\U0001f680\U0001f680", 3) == "ab...");
}

TEST_CASE("UTF-8 is told from what only looks like it") {
  using namespace std::string_view_literals;
  for (const std::string_view good :
       {""sv, "plain"sv, "\0"sv, "caf\xc3\xa9"sv, "\xe4\xb8\x96"sv, "\xf0\x9f\x9a\x80"sv, "\xf4\x8f\xbf\xbf"sv}) {
    CHECK(util::is_utf8(good));
  }
  // A lone continuation, cut short, overlong, a surrogate, beyond the last code point, and never a lead byte.
  for (const std::string_view bad :
       {"\x80"sv, "\xc3"sv, "\xc3("sv, "\xc0\x80"sv, "\xe0\x80\x80"sv, "\xed\xa0\x80"sv, "\xf0\x80\x80\x80"sv,
        "\xf4\x90\x80\x80"sv, "\xf5\x80\x80\x80"sv, "ok\xe4\xb8"sv}) {
    CHECK_FALSE(util::is_utf8(bad));
  }
}

TEST_CASE("base64 is RFC 4648's, with padding") {
  CHECK(util::base64("") == "");
  CHECK(util::base64("f") == "Zg==");
  CHECK(util::base64("fo") == "Zm8=");
  CHECK(util::base64("foo") == "Zm9v");
  CHECK(util::base64("foobar") == "Zm9vYmFy");
  CHECK(util::base64(std::string("\x00\xff\xfe", 3)) == "AP/+");
}

TEST_CASE("Bytes become base64 without padding") {
  const std::vector<std::pair<std::string, std::string>> known{
      {"", ""}, {"f", "Zg"}, {"fo", "Zm8"}, {"foo", "Zm9v"}, {"foob", "Zm9vYg"}, {"\xff\xfe\xfd", "//79"}};
  for (const auto& [bytes, text] : known) CHECK(util::base64(bytes, util::Padding::without) == text);
}

}  // namespace norikv::text_test
