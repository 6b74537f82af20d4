#include "cli/arguments/arguments.hpp"

#include <chrono>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include <norikv/version.hpp>

#include "support/catch.hpp"
#include "support/folder.hpp"

namespace norikv::arguments_test {

using namespace norikv::cli;
using namespace std::chrono_literals;

namespace {

using Words = std::vector<std::string>;
using Variables = std::map<std::string, std::string>;

Outcome<Invocation> parse(const Words& words, const Variables& variables = {}) {
  return parse_arguments(words, [&](const char* name) -> std::optional<std::string> {
    const auto found = variables.find(name);
    return found == variables.end() ? std::nullopt : std::optional{found->second};
  });
}

template <class Command>
Command parsed(const Words& words, const Variables& variables = {}) {
  const Outcome<Invocation> invocation = parse(words, variables);
  INFO((invocation ? "" : invocation.error().message));
  REQUIRE(invocation);
  REQUIRE(std::holds_alternative<Command>(invocation->command));
  return std::get<Command>(invocation->command);
}

/// The error message for a command line that must be rejected.
std::string complaint(const Words& words, const Variables& variables = {}) {
  const Outcome<Invocation> invocation = parse(words, variables);
  REQUIRE_FALSE(invocation);
  CHECK(invocation.error().exit_code == ExitCode::usage);
  return invocation.error().message;
}

bool contains(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("without options a command talks to 127.0.0.1:7447 for five seconds, and has no number of shards") {
  const auto get = parsed<Get>({"get", "k"});
  CHECK(get.target.nodes == Words{"127.0.0.1:7447"});
  CHECK_FALSE(get.target.shards);
  CHECK(get.target.timeout == 5s);
  CHECK(get.consistency == Consistency::lease);
}

TEST_CASE("status waits for two seconds unless it is told otherwise") {
  CHECK(parsed<Status>({"status"}).target.timeout == 2s);
  CHECK(parsed<Status>({"--timeout", "7s", "status"}).target.timeout == 7s);
  CHECK_FALSE(parsed<Status>({"status"}).watch);
  CHECK(parsed<Status>({"status", "--watch"}).watch);
}

TEST_CASE("shared options may appear before or after the command") {
  const Words words = GENERATE(Words{"--nodes", "a:1,b:2", "--shards", "4", "--timeout", "2s", "--json", "get", "k"},
                               Words{"get", "--nodes", "a:1,b:2", "k", "--shards=4", "--timeout=2s", "--json"});
  const auto get = parsed<Get>(words);
  CHECK(get.target.nodes == Words{"a:1", "b:2"});
  CHECK(get.target.shards == 4);
  CHECK(get.target.timeout == 2s);
  CHECK(parse(words)->json);
}

TEST_CASE("an option after the command overrides one before it, which overrides the variable") {
  const Variables variables{{"NORIKV_NODES", "env:1"}, {"NORIKV_SHARDS", "8"}};
  CHECK(parsed<Get>({"get", "k"}, variables).target.nodes == Words{"env:1"});
  CHECK(parsed<Get>({"get", "k"}, variables).target.shards == 8);
  CHECK(parsed<Get>({"--nodes", "out:1", "get", "k"}, variables).target.nodes == Words{"out:1"});
  CHECK(parsed<Get>({"--nodes", "out:1", "get", "k", "--nodes", "in:1"}, variables).target.nodes == Words{"in:1"});
}

TEST_CASE("a URL gives the options, and the other options override its parts") {
  const std::string url = "norikvs://a:1,b?timeout=3s&shards=4&key_prefix=p/&tls_server_name=n";
  const Target plain = parsed<Get>({"--url", url, "get", "k"}, {{"NORIKV_SHARDS", "8"}}).target;
  CHECK(plain.nodes == Words{"a:1", "b:7447"});
  CHECK(plain.timeout == 3s);
  CHECK(plain.shards == 4);
  CHECK_FALSE(plain.base.pin_shards);
  CHECK(plain.base.key_prefix == "p/");
  const Target changed =
      parsed<Get>({"get", "k", "--timeout", "1s", "--shards", "2", "--tls-ca", "ca"}, {{"NORIKV_URL", url}}).target;
  CHECK(changed.timeout == 1s);
  CHECK(changed.shards == 2);
  CHECK_FALSE(changed.base.pin_shards);
  CHECK(changed.tls->ca.file == "ca");
  CHECK(changed.tls->server_name == "n");
  CHECK_FALSE(parsed<Get>({"get", "k", "--url", "a"}).target.shards);
  CHECK(parsed<Get>({"get", "k", "--url", "a?shards=4&pin_shards=true"}).target.base.pin_shards);
  CHECK(complaint({"get", "k"}, {{"NORIKV_URL", "a?colour=red"}}).starts_with("NORIKV_URL: "));
}

TEST_CASE("an option that names a cluster overrides both variables, and two of a kind are refused") {
  const Variables both{{"NORIKV_URL", "u:1?timeout=2s&shards=4"}, {"NORIKV_NODES", "n:1"}};
  CHECK(parsed<Get>({"get", "k", "--url", "a:1"}, both).target.nodes == Words{"a:1"});
  CHECK(parsed<Get>({"get", "k", "--nodes", "a:1"}, both).target.nodes == Words{"a:1"});
  CHECK(contains(complaint({"get", "k"}, both), "NORIKV_URL and NORIKV_NODES"));
  CHECK(contains(complaint({"--url", "a:1", "get", "k", "--nodes", "a:1"}), "--url and --nodes"));
}

TEST_CASE("--nodes is refused if it would drop the key prefix, TLS or the token of NORIKV_URL") {
  const test::Folder folder;
  folder.write("token", "secret\n");
  const std::string with_token = "u:1?token_in_plaintext=true&token_file=" + folder.path("token");
  for (const auto& [url, dropped] : {std::pair<std::string, std::string>{"u:1?key_prefix=p", "key prefix"},
                                     {"norikvs://u:1", "TLS settings"},
                                     {with_token, "token"}}) {
    CAPTURE(url);
    const Variables variables{{"NORIKV_URL", url}};
    const std::string start = "--nodes would drop the " + dropped + " of NORIKV_URL";
    CHECK(complaint({"del", "k", "--nodes", "a:1"}, variables).starts_with(start));
    CHECK(complaint({"--nodes", "a:1", "import", "-"}, variables).starts_with(start));
    CHECK(complaint({"--nodes", "a:1", "shard", "k", "--shards", "4"}, variables).starts_with(start));
  }
}

TEST_CASE("--nodes is refused beside an invalid NORIKV_URL, which may be meant to have a key prefix") {
  CHECK(complaint({"del", "k", "--nodes", "a:1"}, {{"NORIKV_URL", "u:1?keyprefix=p"}}).starts_with("NORIKV_URL: "));
}

TEST_CASE("a command that uses no keys accepts --nodes beside a key prefix, but not beside TLS") {
  for (const char* command : {"status", "warm", "watch", "count-shards"}) {
    CAPTURE(command);
    CHECK(parse({command, "--nodes", "a:1"}, {{"NORIKV_URL", "u:1?key_prefix=p"}}).has_value());
    CHECK(contains(complaint({command, "--nodes", "a:1"}, {{"NORIKV_URL", "norikvs://u:1?key_prefix=p"}}), "TLS"));
  }
}

TEST_CASE("shard takes the number and the prefix from a URL, and status ignores prefix and timeout") {
  const auto shard = parsed<Shard>({"shard", "k"}, {{"NORIKV_URL", "a?shards=4&key_prefix=p"}});
  CHECK(shard.shards == 4);
  CHECK(shard.key_prefix == "p");
  CHECK(contains(complaint({"shard", "k", "--url", "a"}), "shards=N"));
  const Target status = parsed<Status>({"status", "--url", "a?key_prefix=p&timeout=9s"}).target;
  CHECK(status.base.key_prefix.empty());
  CHECK(status.timeout == 2s);
}

TEST_CASE("TLS is used when one of its options is given") {
  CHECK_FALSE(parsed<Get>({"get", "k"}).target.tls);
  CHECK(parsed<Get>({"--tls", "get", "k"}).target.tls);
  const auto get = parsed<Get>(
      {"--tls-ca", "ca.pem", "get", "k", "--tls-cert=me.pem", "--tls-key", "me.key", "--tls-server-name", "node"});
  REQUIRE(get.target.tls);
  CHECK(get.target.tls->ca.file == "ca.pem");
  CHECK(get.target.tls->certificate.file == "me.pem");
  CHECK(get.target.tls->key.file == "me.key");
  CHECK(get.target.tls->server_name == "node");
  CHECK(parsed<Watch>({"watch", "--tls-ca", "ca.pem"}).target.tls->ca.file == "ca.pem");
  CHECK(contains(complaint({"get", "k", "--tls-ca", ""}), "--tls-ca"));
}

TEST_CASE("serve takes certificates in pairs, and a token") {
  const auto serve =
      parsed<Serve>({"serve", "--tls-cert", "c", "--tls-key", "k", "--tls-client-ca", "a", "--token", "abc"});
  CHECK(serve.tls_cert == "c");
  CHECK(serve.tls_key == "k");
  CHECK(serve.tls_client_ca == "a");
  REQUIRE(serve.config.tokens);
  CHECK(serve.config.tokens->accepted == Words{"abc"});
  CHECK_FALSE(parsed<Serve>({"serve"}).config.tokens);
  CHECK(contains(complaint({"serve", "--tls-cert", "c"}), "--tls-key"));
  CHECK(contains(complaint({"serve", "--tls-client-ca", "a"}), "--tls-cert"));
  CHECK(contains(complaint({"--tls-ca", "a", "serve"}), "after serve"));
}

TEST_CASE("a token comes from an option, a file or the environment") {
  CHECK(parsed<Get>({"get", "k", "--tls", "--token", "abc"}).target.token == "abc");
  CHECK(parsed<Get>({"--token-file", "f", "--tls", "get", "k"}).target.token_file == "f");
  CHECK(parsed<Get>({"get", "k", "--tls"}, {{"NORIKV_TOKEN", "env"}}).target.token == "env");
  const auto both = parsed<Get>({"get", "k", "--tls", "--token-file", "f"}, {{"NORIKV_TOKEN", "env"}});
  CHECK(both.target.token_file == "f");
  CHECK(both.target.token.empty());
  CHECK(contains(complaint({"get", "k", "--tls", "--token", "abc", "--token-file", "f"}), "give one"));
}

TEST_CASE("a token is not sent in plain text unless that is allowed, and the error does not reveal it") {
  for (const Words& words : {Words{"get", "k", "--token", "secret"}, Words{"get", "k", "--token-file", "secret"}}) {
    const std::string text = complaint(words);
    CHECK(contains(text, "--tls"));
    CHECK_FALSE(contains(text, "secret"));
  }
  CHECK(contains(complaint({"get", "k"}, {{"NORIKV_TOKEN", "secret"}}), "NORIKV_TOKEN"));
  CHECK(parsed<Get>({"get", "k", "--token", "abc", "--token-in-plaintext"}).target.token_in_plaintext);
}

TEST_CASE("white space around an option or a variable does not count") {
  const auto get =
      parsed<Get>({"get", "k", "--tls", "--timeout", "2s\n"},
                  {{"NORIKV_NODES", "a:1\nb:2\n"}, {"NORIKV_SHARDS", " 4\r\n"}, {"NORIKV_TOKEN", "abc\n"}});
  CHECK(get.target.nodes == Words{"a:1", "b:2"});
  CHECK(get.target.shards == 4);
  CHECK(get.target.timeout == 2s);
  CHECK(get.target.token == "abc");
  CHECK(parsed<Serve>({"serve", "--token", "abc\n"}).config.tokens->accepted == Words{"abc"});
}

TEST_CASE("the error for an invalid token names its source and the character, but not the token") {
  for (const auto& [source, text] :
       {std::pair{"NORIKV_TOKEN", complaint({"get", "k", "--tls"}, {{"NORIKV_TOKEN", "sec\nret"}})},
        std::pair{"--token", complaint({"get", "k", "--tls", "--token", "sec\nret"})}}) {
    CHECK(text.find(std::string(source) + ": character 4") == 0);
    CHECK_FALSE(contains(text, "ret"));
  }
}

TEST_CASE("values that NoriKV 0.1.0 can't read back need --allow-large") {
  CHECK_FALSE(parsed<Put>({"put", "k", "v"}).allow_large);
  CHECK(parsed<Put>({"put", "k", "v", "--allow-large"}).allow_large);
  const std::string text = complaint({"bench", "--value-bytes", "131062"});
  CHECK(text.find("--value-bytes: ") == 0);
  CHECK(contains(text, "--allow-large"));
  CHECK(parsed<Bench>({"bench", "--value-bytes", "131000"}).value_bytes == 131'000);
  CHECK(parsed<Bench>({"bench", "--value-bytes", "1048576", "--allow-large"}).allow_large);
}

TEST_CASE("an empty variable is not set") {
  const auto get = parsed<Get>({"get", "k"}, {{"NORIKV_NODES", ""}, {"NORIKV_SHARDS", ""}});
  CHECK(get.target.nodes == Words{"127.0.0.1:7447"});
  CHECK_FALSE(get.target.shards);
}

TEST_CASE("the error names an invalid variable") {
  CHECK(contains(complaint({"get", "k"}, {{"NORIKV_SHARDS", "many"}}), "NORIKV_SHARDS: the value "));
  CHECK(contains(complaint({"serve"}, {{"NORIKV_SHARDS", "0"}}), "NORIKV_SHARDS: the value "));
  CHECK(parsed<Get>({"get", "k"}, {{"NORIKV_NODES", "nonsense"}}).target.nodes_source == "NORIKV_NODES");
}

TEST_CASE("a bad variable does not matter where an option overrules it") {
  CHECK(parsed<Get>({"get", "k", "--shards", "2"}, {{"NORIKV_SHARDS", "many"}}).target.shards == 2);
}

TEST_CASE("put takes its conditions from options") {
  const auto put = parsed<Put>(
      {"put", "k", "v", "--ttl", "30s", "--unenforced", "--if-version", "0:7", "--idempotency-key", "once"});
  CHECK(put.key == "k");
  CHECK(put.value == "v");
  CHECK(put.ttl == Duration{30s});
  CHECK(put.if_version == Version{0, 7});
  CHECK(put.idempotency_key == "once");
}

TEST_CASE("--ttl needs --unenforced") {
  CHECK(contains(complaint({"put", "k", "v", "--ttl", "30s"}), "accept that with --unenforced"));
  CHECK(contains(complaint({"import", "-", "--ttl", "30s"}), "accept that with --unenforced"));
  CHECK(parsed<Import>({"import", "-", "--ttl", "30s", "--unenforced"}).ttl == Duration{30s});
  CHECK_FALSE(parsed<Put>({"put", "k", "v", "--unenforced"}).ttl);
}

TEST_CASE("put without options has no conditions") {
  const auto put = parsed<Put>({"put", "k", "v"});
  CHECK_FALSE(put.ttl);
  CHECK_FALSE(put.if_version);
  CHECK_FALSE(put.idempotency_key);
}

TEST_CASE("the value - means stdin") {
  CHECK_FALSE(parsed<Put>({"put", "k", "-"}).value);
  CHECK_FALSE(parsed<Put>({"put", "k", "-", "--"}).value);
  CHECK(parsed<Put>({"put", "-", "v"}).key == "-");
}

TEST_CASE("options that would have no effect or contradict each other are refused") {
  CHECK(contains(complaint({"put", "k", "v", "--if-absent", "--if-version", "0:1"}), "--if-absent"));
  CHECK(contains(complaint({"get", "k", "--keys", "f"}), "give one"));
  CHECK(contains(complaint({"del", "k", "--format", "csv"}), "--keys"));
  CHECK(contains(complaint({"get", "a", "b", "--watch"}), "one KEY"));
  CHECK(contains(complaint({"get", "a", "--interval", "1s"}), "--watch"));
  CHECK(contains(complaint({"import", "f", "--format", "lines"}), "no values"));
}

TEST_CASE("warm knows where a given number is from") {
  CHECK(parsed<Warm>({"warm"}).target.shards_source.empty());
  CHECK(parsed<Warm>({"warm", "--shards", "1024"}).target.shards_source == "--shards");
  CHECK(parsed<Warm>({"warm", "--url", "a?shards=4"}).target.shards_source == "the URL parameter shards");
}

TEST_CASE("a key and a value may be any text") {
  const std::string text =
      GENERATE("", " ", "{}", "[]", "[a,b]", "++", "=", "==x", "a=b", "\"q\"", "'q'", "put", "watch", "%%", "\\", "\n",
               "\xff\x01", "{\"a\":[1,2]}", "$HOME", "@file", "#x", "/h");
  CAPTURE(text);
  const auto put = parsed<Put>({"put", text, text});
  CHECK(put.key == text);
  CHECK(put.value == text);
  CHECK(parsed<Get>({"get", text}).key == text);
  const auto shard = parsed<Shard>({"shard", "--shards=4", text, "x", text});
  REQUIRE(shard.keys.size() == 3);
  CHECK(shard.keys[0].bytes == text);
  CHECK(shard.keys[2].bytes == text);
}

TEST_CASE("after -- a key and a value may begin with a dash") {
  const std::string text = GENERATE("-x", "--json", "--", "--nodes=a:1", "---", "-5");
  CAPTURE(text);
  const auto put = parsed<Put>({"put", "--ttl", "1s", "--unenforced", "--", text, text});
  CHECK(put.key == text);
  CHECK(put.value == text);
  const auto shard = parsed<Shard>({"shard", "--shards=4", "a", "--", text, text});
  REQUIRE(shard.keys.size() == 3);
  CHECK(shard.keys[1].bytes == text);
  CHECK_FALSE(parse({"shard", "--shards=4", "--", text})->json);
}

TEST_CASE("the text of an option may be any text") {
  const std::string text = GENERATE("{}", "[a,b]", "++", "=x", "put");
  CHECK(parsed<Put>({"put", "k", "v", "--idempotency-key", text}).idempotency_key == text);
  CHECK(parsed<Put>({"put", "k", "v", "--idempotency-key=" + text}).idempotency_key == text);
  CHECK(parsed<Get>({"--nodes", text, "get", "k"}).target.nodes_source == "--nodes");
}

TEST_CASE("a dash that begins no option is pointed out") {
  CHECK(contains(complaint({"put", "k", "-value"}), "goes after --"));
  CHECK(contains(complaint({"get", "--bogus", "k"}), "argument 2 is not expected here"));
}

TEST_CASE("a word that is not understood is shown without what may be a secret") {
  CHECK(contains(complaint({"get", "a", "--tokn=SECRET"}), "\"--tokn\" is not expected here; did you mean --token?"));
  CHECK(contains(complaint({"--tokn", "SECRET", "get", "a"}), "\"--tokn\" is not expected before"));
  for (const std::string word : {"--tokn=SECRET", "-token=SECRET", "token=SECRET", "norikv://SECRET@db"}) {
    CHECK_FALSE(contains(complaint({"status", word}), "SECRET"));
    CHECK_FALSE(contains(complaint({word, "status"}), "SECRET"));
  }
}

TEST_CASE("the error names missing and surplus arguments") {
  CHECK(contains(complaint({"put"}), "KEY is required"));
  CHECK(contains(complaint({"put", "k"}), "VALUE is required"));
  CHECK(contains(complaint({"get"}), "KEY is required"));
  CHECK(contains(complaint({"shard"}), "KEY is required"));
  CHECK(contains(complaint({"put", "k", "v", "w"}), "argument 4 is not expected here"));
  CHECK(contains(complaint({"put", "--", "k", "k", "k"}), "argument 5 is not expected here"));
  CHECK(contains(complaint({"watch", "w"}), "argument 2 is not expected here"));
}

TEST_CASE("the error for a missing or unknown command lists the commands") {
  CHECK(contains(complaint({}), "name a command: put, get, del, status, watch, serve, shard, bench"));
  CHECK(contains(complaint({"--json"}), "name a command"));
  CHECK(complaint({"frob", "x"}) ==
        "the given word is not a command: use one of put, get, del, status, watch, serve, shard, bench, count-shards, "
        "import, verify, warm, completion, man, help");
  CHECK(contains(complaint({"set", "--wat"}), "\"set\" is not a command"));
}

TEST_CASE("a mistyped command or option gets a suggestion") {
  const auto [typed, meant] = GENERATE(table<std::string, std::string>({{"improt", "import"},
                                                                        {"stat", "status"},
                                                                        {"gte", "get"},
                                                                        {"PUT", "put"},
                                                                        {"set", "put"},
                                                                        {"count_shards", "count-shards"}}));
  CHECK(contains(complaint({typed, "x"}), "did you mean " + meant + "?"));
  CHECK(contains(complaint({"help", typed}), "did you mean " + meant + "?"));
  CHECK(contains(complaint({"import", "f", "--dryrun"}), "did you mean --dry-run?"));
}

TEST_CASE("help with a command prints the help of that command") {
  CHECK(parsed<Show>({"help", "import"}).text == parsed<Show>({"import", "--help"}).text);
  CHECK(contains(parsed<Show>({"help", "import"}).text, "Usage: norikv import FILE"));
  CHECK(parsed<Show>({"help"}).text == parsed<Show>({"--help"}).text);
}

TEST_CASE("an option that lacks its text, or comes twice, is a usage error") {
  CHECK(contains(complaint({"put", "k", "v", "--ttl"}), "--ttl"));
  CHECK(contains(complaint({"get", "k", "--nodes", "a:1", "--nodes", "b:1"}), "--nodes"));
}

TEST_CASE("the error for a malformed value names the option") {
  CHECK(contains(complaint({"put", "k", "v", "--ttl", "30"}), "--ttl: the value "));
  CHECK(contains(complaint({"put", "k", "v", "--ttl", "0s"}), "--ttl: the value "));
  CHECK(contains(complaint({"put", "k", "v", "--ttl", "-1s"}), "--ttl: the value "));
  CHECK(contains(complaint({"put", "k", "v", "--if-version", "7"}), "--if-version: the value "));
  CHECK(contains(complaint({"put", "k", "v", "--idempotency-key", ""}), "--idempotency-key"));
  CHECK(contains(complaint({"get", "k", "--consistency", "strong"}), "--consistency: the value "));
  CHECK(contains(complaint({"get", "k", "--timeout", "5"}), "--timeout: the value "));
  CHECK(contains(complaint({"--timeout", "0s", "get", "k"}), "--timeout: the value "));
  CHECK(contains(complaint({"get", "k", "--shards", "0"}), "--shards: the value "));
  CHECK(contains(complaint({"shard", "--shards=4", "--hex", "ff", "xy"}), "--hex: \"xy\""));
}

TEST_CASE("serve serves one node of the norikv profile at port 7447, with as many shards as clients expect") {
  const auto serve = parsed<Serve>({"serve"});
  CHECK(serve.config.nodes == 1);
  CHECK(serve.config.port == 7447);
  CHECK(serve.config.total_shards == 1024);
  CHECK(serve.config.profile == testing::Profile::norikv);
  CHECK_FALSE(serve.config.commit_delay);
  CHECK(serve.config.overlap_window == Duration{0});
  CHECK_FALSE(serve.until_stdin_closes);
}

TEST_CASE("serve takes a number of nodes, shards, a port, a profile and the commit delay") {
  const auto serve = parsed<Serve>(
      {"serve", "--nodes", "3", "--shards", "4", "--port", "0", "--profile", "replicated", "--commit-delay"});
  CHECK(serve.config.nodes == 3);
  CHECK(serve.config.port == 0);
  CHECK(serve.config.total_shards == 4);
  CHECK(serve.config.profile == testing::Profile::replicated);
  CHECK(serve.config.commit_delay);
  CHECK(serve.config.write_loss == testing::WriteLoss::measured);
  CHECK(parsed<Serve>({"serve"}).config.write_loss == testing::WriteLoss::within_window);
}

TEST_CASE("serve does not take the addresses of a cluster for its own") {
  CHECK(parsed<Serve>({"serve"}, {{"NORIKV_NODES", "a:1"}}).config.nodes == 1);
  CHECK(contains(complaint({"--nodes", "a:1", "serve"}), "serve --nodes N"));
  CHECK(contains(complaint({"serve", "--nodes", "a:1"}), "--nodes: the value "));
}

TEST_CASE("serve refuses numbers out of range") {
  CHECK(contains(complaint({"serve", "--shards", "0"}), "--shards"));
  CHECK(contains(complaint({"serve", "--shards", "1048577"}), "--shards"));
  CHECK(contains(complaint({"serve", "--nodes", "0"}), "--nodes"));
  CHECK(contains(complaint({"serve", "--port", "65536"}), "--port"));
  CHECK(contains(complaint({"serve", "--port", "65534", "--nodes", "3"}), "--port"));
  CHECK(parsed<Serve>({"serve", "--port", "65534", "--nodes", "2"}).config.port == 65534);
  CHECK(contains(complaint({"serve", "--profile", "raft"}), "--profile: the value "));
}

TEST_CASE("shard keeps hex keys as they were given") {
  const auto shard = parsed<Shard>({"shard", "--shards=4", "--hex", "00FF", ""});
  REQUIRE(shard.keys.size() == 2);
  CHECK(shard.keys[0].given == "00FF");
  CHECK(shard.keys[0].bytes == std::string("\x00\xff", 2));
  CHECK(shard.keys[1].bytes.empty());
}

TEST_CASE("help and version are shown wherever they are asked for") {
  const Words words =
      GENERATE(Words{"--help"}, Words{"-h"}, Words{"put", "--help"}, Words{"shard", "-h"}, Words{"--version"});
  CHECK_FALSE(parsed<Show>(words).text.empty());
}

TEST_CASE("the version is the library's") {
  CHECK(parsed<Show>({"--version"}).text == std::string{"norikv "} + version() + "\n");
}

TEST_CASE("--json is detected in an invalid command line") {
  CHECK(asks_for_json({"frob", "--json"}));
  CHECK_FALSE(asks_for_json({"put", "--", "--json"}));
  CHECK_FALSE(asks_for_json({"put"}));
}

TEST_CASE("a bench without options gets 1000 keys of 100 bytes for ten seconds, 64 in flight") {
  const auto bench = parsed<Bench>({"bench"});
  CHECK(bench.verb == Verb::get);
  CHECK(bench.time == 10s);
  CHECK(bench.in_flight == 64);
  CHECK(bench.value_bytes == 100);
  CHECK(bench.keys == 1000);
  CHECK_FALSE(bench.rate);
  CHECK(bench.transport == default_transport());
  CHECK_FALSE(bench.writes_per_shard);
  CHECK(bench.prefix == "norikv-bench/");
}

TEST_CASE("every option of a bench is taken") {
  const auto bench = parsed<Bench>({"bench", "--op",      "put", "--time",        "3s", "--in-flight",
                                    "16",    "--rate",    "500", "--value-bytes", "0",  "--keys",
                                    "7",     "--prefix",  "",    "--transport",   "h2", "--writes-per-shard",
                                    "0",     "--timeout", "1s"});
  CHECK(bench.verb == Verb::put);
  CHECK(bench.time == 3s);
  CHECK(bench.in_flight == 16);
  CHECK(bench.rate == 500U);
  CHECK(bench.value_bytes == 0);
  CHECK(bench.keys == 7);
  CHECK(bench.prefix.empty());
  CHECK(bench.transport == TransportKind::h2);
  CHECK(bench.writes_per_shard == 0);
  CHECK(bench.target.timeout == 1s);
}

TEST_CASE("a bench refuses what is out of bounds, naming the option") {
  const auto [option, text] = GENERATE(table<const char*, std::string>({{"--op", "del"},
                                                                        {"--time", "10"},
                                                                        {"--in-flight", "0"},
                                                                        {"--rate", "0"},
                                                                        {"--value-bytes", "1048577"},
                                                                        {"--keys", "0"},
                                                                        {"--transport", "http"},
                                                                        {"--writes-per-shard", "-1"},
                                                                        {"--prefix", std::string(1001, 'p')}}));
  CAPTURE(option);
  CHECK(complaint({"bench", option, text}).starts_with(std::string{option} + ": "));
}

TEST_CASE("repeatable and fail_fast of a URL apply, but warm still waits") {
  const std::string url = "--url=a?repeatable=true&fail_fast=true";
  CHECK(parsed<Del>({"del", "k", url}).repeatable);
  CHECK(parsed<DelMany>({"del", "k", "l", url}).repeatable);
  CHECK(parsed<Bench>({"bench", url}).repeatable);
  CHECK(parsed<Put>({"put", "k", "v", "--if-absent", url}).target.base.writes.repeatable);
  CHECK(parsed<Get>({"get", "k", url}).target.base.fail_fast);
  CHECK_FALSE(parsed<Warm>({"warm", url}).target.base.fail_fast);
}

TEST_CASE("--repeatable is off unless given, and excludes conditions") {
  CHECK_FALSE(parsed<Put>({"put", "k", "v"}).repeatable);
  CHECK_FALSE(parsed<Del>({"del", "k"}).repeatable);
  CHECK_FALSE(parsed<DelMany>({"del", "k", "l"}).repeatable);
  CHECK_FALSE(parsed<Bench>({"bench"}).repeatable);
  CHECK(parsed<Put>({"put", "k", "v", "--repeatable"}).repeatable);
  CHECK(parsed<Del>({"del", "k", "--repeatable"}).repeatable);
  CHECK(parsed<Bench>({"bench", "--repeatable"}).repeatable);
  CHECK(contains(complaint({"put", "k", "v", "--repeatable", "--if-version", "0:1"}), "can't be combined"));
}

}  // namespace norikv::arguments_test
