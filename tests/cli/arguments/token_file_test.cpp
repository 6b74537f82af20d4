#include "cli/arguments/token_file.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <future>
#include <string>
#include <system_error>
#include <thread>

#include "support/catch.hpp"
#include "support/system_calls.hpp"

namespace norikv::token_file_test {

using namespace norikv::cli;
using namespace std::chrono_literals;

namespace {

/// A file that is gone when the test has ended.
class Scratch {
 public:
  Scratch() {
    std::string folder = "/tmp/norikv-token-XXXXXX";
    if (::mkdtemp(folder.data()) == nullptr) throw std::system_error(errno, std::generic_category(), "mkdtemp");
    folder_ = folder;
    path = folder + "/token";
  }
  ~Scratch() {
    (void)::unlink(path.c_str());
    (void)::rmdir(folder_.c_str());
  }
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;

  void write(const std::string& text) const { std::ofstream(path, std::ios::binary) << text; }

  std::string path;

 private:
  std::string folder_;
};

Failure failure_of(const std::string& path, Duration time_limit = 1s) {
  const auto read = read_token_file(path, time_limit);
  REQUIRE_FALSE(read);
  CHECK(read.error().message.find("--token-file") == 0);
  return read.error();
}

/// The token that a source gives, or its message.
std::string answer_of(const TokenSource& source, TokenReason reason = TokenReason::first) {
  std::promise<std::string> promise;
  std::future<std::string> answer = promise.get_future();
  source(reason, TokenReply{[promise = std::move(promise)](const tl::expected<Token, std::string>& token) mutable {
           promise.set_value(token ? token->text : token.error());
         }});
  return answer.get();
}

}  // namespace

TEST_CASE("a token is the first line of its file that is not blank, without white space around it") {
  const Scratch file;
  for (const char* text : {"sesame", "sesame\n", "sesame\r\n", "sesame \n", "\nsesame\n", " sesame\n", "\t\r\n sesame",
                           "\xef\xbb\xbfsesame\n", "\xef\xbb\xbf\r\nsesame\r\n"}) {
    CAPTURE(text);
    file.write(text);
    const auto read = read_token_file(file.path, 1s);
    REQUIRE(read);
    CHECK(answer_of(*read) == "sesame");
    CHECK(answer_of(*read, TokenReason::refused) == "sesame");
  }
  file.write("open sesame\nand more\n");
  const TokenSource source = read_token_file(file.path, 1s).value();
  CHECK(answer_of(source) == "open sesame");
  CHECK(answer_of(source, TokenReason::refused).contains("a token is one line"));
}

TEST_CASE("a regular file is read again for each token") {
  const Scratch file;
  file.write("old");
  const TokenSource source = read_token_file(file.path, 1s).value();
  file.write("new");
  CHECK(answer_of(source) == "new");
  test::checked("unlink", ::unlink(file.path.c_str()));
  CHECK(answer_of(source) == "new");  // A client's first token needs no readable file.
  CHECK(answer_of(source, TokenReason::refused).contains("No such file"));
}

TEST_CASE("after refusals, a file that can't be renewed gives its error and the last token in turn") {
  const Scratch file;
  file.write("sesame\nand more\n");
  const TokenSource source = read_token_file(file.path, 1s).value();
  const std::array clients{source, source};  // Each copy takes its own turns.
  const auto check_turns = [&](const char* error) {
    for (int round = 0; round < 2; ++round) {
      for (const TokenSource& client : clients) CHECK(answer_of(client, TokenReason::refused).contains(error));
      for (const TokenSource& client : clients) CHECK(answer_of(client, TokenReason::refused) == "sesame");
    }
  };
  check_turns("a token is one line");
  test::checked("unlink", ::unlink(file.path.c_str()));
  check_turns("No such file");
}

TEST_CASE("the error for a file without a valid token names the option and the reason, but not the content") {
  const Scratch file;
  for (const auto& [text, why] : {std::pair{"", "white space"}, std::pair{"\r\n \n", "white space"},
                                  std::pair{"ses\x01me\n", "character 4 of the token is 0x01"},
                                  std::pair{"s\xc3\xa9same", "character 2 of the token is 0xc3"}}) {
    CAPTURE(why);
    file.write(text);
    const Failure failure = failure_of(file.path);
    CHECK(failure.exit_code == ExitCode::usage);
    CHECK(failure.message.starts_with("--token-file: "));
    CHECK(failure.message.contains(why));
    CHECK(!failure.message.contains("same"));
  }
}

TEST_CASE("the error for an unreadable file gives the reason") {
  CHECK(failure_of("/nowhere/token").message.contains("No such file"));
  CHECK(failure_of("/tmp").message.contains("directory"));
  CHECK(failure_of("/dev/zero").exit_code == ExitCode::usage);
}

TEST_CASE("a pipe is read up to its first line, and only once") {
  const Scratch pipe;
  test::checked("mkfifo", ::mkfifo(pipe.path.c_str(), 0600));
  std::promise<void> done;
  std::thread writer([&] {
    std::ofstream out(pipe.path);
    out << "ses" << std::flush;
    out << "ame\n" << std::flush;
    done.get_future().wait();  // the pipe stays open
  });
  const auto read = read_token_file(pipe.path, 20s);
  done.set_value();
  writer.join();
  REQUIRE(read);
  CHECK(answer_of(*read) == "sesame");
  CHECK(answer_of(*read, TokenReason::refused) == "sesame");
}

TEST_CASE("reading a pipe without a writer times out") {
  const Scratch pipe;
  test::checked("mkfifo", ::mkfifo(pipe.path.c_str(), 0600));
  const Failure failure = failure_of(pipe.path, 20ms);
  CHECK(failure.exit_code == ExitCode::unreachable);
  CHECK(failure.message.contains("within 20 ms"));
}

}  // namespace norikv::token_file_test
