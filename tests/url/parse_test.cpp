#include "url/parse.hpp"

#include <string>
#include <utility>
#include <vector>

#include "support/catch.hpp"

namespace norikv::url_parse_test {

using namespace std::chrono_literals;
using Nodes = std::vector<std::string>;

namespace {

ClientOptions options_of(const std::string& text) {
  auto settings = url::parse(text);
  if (!settings) FAIL(settings.error());
  return std::move(settings->options);
}

std::string error_of(const std::string& text) {
  const auto settings = url::parse(text);
  return settings ? "accepted" : settings.error();
}

}  // namespace

TEST_CASE("A URL lists nodes of every kind, with or without a scheme and a port") {
  CHECK(options_of("norikv://a:1,b,10.0.0.1,[::1],[::2]:2,unix:/run/a%2Cb@c.sock").nodes ==
        Nodes{"a:1", "b:7447", "10.0.0.1:7447", "[::1]:7447", "[::2]:2", "unix:/run/a,b@c.sock"});
  for (const char* text : {"a:7447", "a", "norikv://a/", "NoriKV://a/?", " norikv://a\r\n", "\xef\xbb\xbfnorikv://a"}) {
    CAPTURE(text);
    CHECK(options_of(text).nodes == Nodes{"a:7447"});
    CHECK_FALSE(options_of(text).tls);
  }
  CHECK(options_of("a:1, b:2?timeout=1s").nodes == Nodes{"a:1", "b:2"});
  CHECK(options_of("unix:/a").nodes == Nodes{"unix:/a"});
}

TEST_CASE("A URL without parameters gives the same options as its nodes alone") {
  const ClientOptions options = options_of("norikv://a");
  CHECK(detail::Printable{options}.text == detail::Printable{ClientOptions{.nodes = {"a:7447"}}}.text);
  CHECK_FALSE(options.total_shards);
  CHECK((options.writes.combine && options.writes.in_flight_per_shard > 1));
}

TEST_CASE("Each parameter of a URL sets its option") {
  const ClientOptions options =
      options_of("norikv://a?timeout=2s&connect_timeout=250ms&transport=h2&shards=1024&key_prefix=a+b=%26%00%ff&");
  CHECK(options.timeout == 2s);
  CHECK(options.connection.connect_timeout == 250ms);
  CHECK(options.connection.transport == TransportKind::h2);
  CHECK((options.total_shards == 1024 && !options.pin_shards));
  CHECK(options_of("a?pin_shards=true&shards=7").pin_shards);
  CHECK_FALSE(url::parse("a?pin_shards=true"));
  CHECK(options.key_prefix == std::string("a+b=&\0\xff", 7));
  CHECK(options_of("a?shards=7").total_shards == 7);
  CHECK(options_of("a?key_prefix=http:%2F/b@c/").key_prefix == "http://b@c/");
  CHECK(options_of("a?token_file=t&token_in_plaintext=true").tokens.allow_plaintext);

  const auto secure = url::parse("norikvs://a?tls_ca=1&tls_cert=2&tls_key=3&tls_server_name=n&token_file=/my%20t");
  REQUIRE(secure);
  const TlsOptions tls = secure->options.tls.value();
  CHECK(Nodes{tls.ca.file, tls.certificate.file, tls.key.file, tls.server_name} == Nodes{"1", "2", "3", "n"});
  CHECK(secure->token_file == "/my t");
}

TEST_CASE("The parameter `writes` turns combining off, or gives the order per shard back") {
  const WriteOptions separate = options_of("a?writes=pipelined").writes;
  CHECK((!separate.combine && separate.in_flight_per_shard > 1));
  const WriteOptions ordered = options_of("a?writes=ordered").writes;
  CHECK((!ordered.combine && ordered.in_flight_per_shard == 1));
  CHECK(options_of("a?writes=combined").writes.combine);
}

TEST_CASE("The parameter `confirm` holds before and after `writes`") {
  CHECK(options_of("a").writes.confirm == Confirm::always);
  CHECK(options_of("a?confirm=automatic").writes.confirm == Confirm::automatic);
  CHECK(options_of("a?confirm=always&writes=ordered").writes.confirm == Confirm::always);
  CHECK(options_of("a?writes=pipelined&confirm=never").writes.confirm == Confirm::never);
  CHECK(options_of("a?confirm=never").writes.combine);
}

TEST_CASE("The error for a wrong parameter begins with its name") {
  for (const std::string pair : {"timeout=2",
                                 "timeout=0s",
                                 "timeout=1.5s",
                                 "timeout=-1s",
                                 "timeout=99999999999999999999d",
                                 "timeout",
                                 "timeout=1s&timeout=1s",
                                 "connect_timeout=x",
                                 "transport=H3",
                                 "shards=0",
                                 "shards=1048577",
                                 "shards=4x",
                                 "key_prefix=",
                                 "key_prefix=%",
                                 "key_prefix=%4",
                                 "key_prefix=%-1",
                                 "key_prefix=a?timeout=1s",
                                 "writes=fast",
                                 "confirm=true",
                                 "fail_fast=1",
                                 "repeatable=yes",
                                 "tls_ca=f",
                                 "tls_server_name=n",
                                 "token_file=t",
                                 "token_in_plaintext=1",
                                 "timeuot=1s",
                                 "Timeout=1s",
                                 "verbose"}) {
    CAPTURE(pair);
    CHECK(error_of("a?" + pair).starts_with("URL parameter " + pair.substr(0, pair.find('=')) + ": "));
  }
  CHECK(error_of("norikvs://a?tls_cert=f") == "URL parameter tls_cert: it needs tls_key");
  CHECK(error_of("norikvs://a?tls_key=f") == "URL parameter tls_key: it needs tls_cert");
  CHECK(error_of("norikvs://a?tls_ca=f%00g").contains("zero byte"));
  CHECK(error_of("a?key_prefix=" + std::string(1025, 'x')).contains("1024 bytes"));
  CHECK(error_of("a?nothing=1").contains("the parameters are timeout, connect_timeout"));
}

TEST_CASE("The error for a wrong scheme or node says which part is wrong") {
  for (const auto& [text, part] :
       {std::pair{" ", "it is empty"}, std::pair{"http://a", "norikv://"},
        std::pair{"norikv://", "node 1: it is missing"}, std::pair{"a,,b", "node 2: it is missing"},
        std::pair{"a,a:7447", "node 2: named twice"}, std::pair{"a:0", "node 1: the port"},
        std::pair{"a:", "node 1: the port"}, std::pair{"::1", "brackets"}, std::pair{"norikv://a/0", "key_prefix"},
        std::pair{"norikv://a,norikv://b", "node 2: only the first"}, std::pair{"a?key_prefix=b#c", "%23"},
        std::pair{"a\nb", "character 2"}, std::pair{"unix:/a%20", "white space"}}) {
    CAPTURE(text);
    CHECK(error_of(text).starts_with("URL: "));
    CHECK(error_of(text).contains(part));
  }
}

TEST_CASE("A URL with a secret is refused, and the error does not repeat it") {
  for (const char* text :
       {"norikv://me:s3cret@a", "norikv://s3cret@a", "norikv://me:s3cret/x@a", "norikv://me:s3cret,x@a",
        "norikv://me:s3cret?x@a", "norikv://me:1?s3cret@a", "s3cret://a", "a?token=s3cret", "a?password=s3cret",
        "a?s3cret", "a?s3cret==", "a?timeout=s3cret", "a#s3cret", "norikvs://a?tls_ca=-----BEGIN%20s3cret"}) {
    CAPTURE(text);
    CHECK(error_of(text).starts_with("URL"));
    CHECK(!error_of(text).contains("s3cret"));
  }
  CHECK(error_of("norikv://me:x@a").contains("token_file"));
  CHECK(error_of("a?token=x").contains("holds no secrets"));
}

TEST_CASE("A socket may be written with three slashes, as any node") {
  CHECK(options_of("unix:///run/a").nodes == Nodes{"unix:/run/a"});
  CHECK(options_of("norikv://unix:///run/a?timeout=1s").nodes == Nodes{"unix:/run/a"});
  CHECK(options_of("b,unix:///run/a").nodes == Nodes{"b:7447", "unix:/run/a"});
}

TEST_CASE("A host may be named like the scheme") {
  CHECK(options_of("norikv").nodes == Nodes{"norikv:7447"});
  CHECK(options_of("norikv/").nodes == Nodes{"norikv:7447"});
  CHECK(options_of("norikv:1 ,norikvs:2/").nodes == Nodes{"norikv:1", "norikvs:2"});
}

TEST_CASE("The error for a usual mistake in a URL names that mistake") {
  const std::vector<std::pair<std::string, std::string>> mistakes{
      {"\"norikv://db:7447\"", "quote"},
      {"'db:7447'", "quote"},
      {"norikv://db?timeout=2s\"", "quote"},
      {"norikv://${HOST}:7447", "variable"},
      {"norikv://db?shards=${SHARDS}", "variable"},
      {"norikv://db\\?timeout=2s", "backslash"},
      {"unix://run/a", "write unix:/path"},
      {"unix:/run/a&timeout=2s", "write ? before"},
      {"norikv://db:tcp://10.0.0.1:7447", "the port is a URL"},
      {"db:tcp://10.0.0.1:7447", "the port is a URL"},
      {"norikv://tcp://10.0.0.1:7447", "one scheme"},
      {"norikv://[fe80::1%25eth0]:7447", "zone"},
      {"norikv://[fe80::1%eth0]", "zone"},
      {"norikv:db:7447", "begin with norikv://"},
      {"norikvs:/db", "begin with norikv://"},
      {"norikv//db", "begin with norikv://"},
      {"norikv://db&timeout=2s", "write ? before"},
      {"norikv://db/timeout=2s", "write ? before"},
      {"norikv://a:1;b:2", "comma"},
      {"norikv://db?timeout=2s;shards=4", "& between"}};
  for (const auto& [text, part] : mistakes) {
    CAPTURE(text, error_of(text));
    CHECK(error_of(text).contains(part));
  }
}

TEST_CASE("A key prefix that looks like a mistake is refused, unless it is percent-encoded") {
  for (const std::string rest :
       {";timeout=2s", ",Shards=4", "; writes=ordered", "|confirm=never", " &timeout=2s", ",NoriKVs://b", ",unix:///b",
        "\"", "`", "\xe2\x80\x9d", "\xc2\xa0", ",norikv://b", "${STAGE}:"}) {
    CAPTURE(rest);
    CHECK(error_of("a?key_prefix=shop:" + rest).starts_with("URL parameter key_prefix: it "));
  }
  CHECK(options_of("a?key_prefix=%24{a}%22%5C%3Btimeout=%20").key_prefix == "${a}\"\\;timeout= ");
  for (const std::string prefix : {"a;b,c d:", "{user}$:", "logs/shards=4/", "a;my_timeout=1", "a;timeout"})
    CHECK(options_of("a?key_prefix=" + prefix).key_prefix == prefix);
  CHECK(options_of("a?token_in_plaintext=true&token_file=/it's\\here").tokens.allow_plaintext);
}

TEST_CASE("A key prefix may have backslashes, apostrophes and other URLs") {
  for (const std::string prefix :
       {"App\\Cache\\", "cache:https://shop.example/", "o'brien:", "l\u2019un:", "://", "mynorikv://", "x-norikv://"}) {
    CHECK(options_of("a?key_prefix=" + prefix).key_prefix == prefix);
    const ClientOptions options = options_of("norikv://a?key_prefix=" + prefix + "&timeout=2s");
    CHECK(options.key_prefix == prefix);
    CHECK(options.timeout == 2s);
  }
  CHECK(error_of("a?key_prefix=app;fail_fast=true").contains("the parameter fail_fast"));
  CHECK(error_of("a?timeout=2s\\&shards=4").contains("backslash"));
}

TEST_CASE("The parameters `fail_fast` and `repeatable` are off by default, and hold before and after `writes`") {
  for (const char* text : {"a", "a?fail_fast=false&repeatable=false"}) {
    CHECK_FALSE(options_of(text).fail_fast);
    CHECK_FALSE(options_of(text).writes.repeatable);
  }
  CHECK(options_of("a?fail_fast=true").fail_fast);
  CHECK(options_of("a?repeatable=true&writes=ordered").writes.repeatable);
  CHECK(options_of("a?writes=pipelined&repeatable=true").writes.repeatable);
}

}  // namespace norikv::url_parse_test
