#include <filesystem>
#include <set>
#include <string>
#include <utility>

#include <norikv/blocking.hpp>
#include <norikv/testing/loop_runner.hpp>
#include <norikv/url.hpp>

#include "client/guest.hpp"
#include "support/certificates.hpp"
#include "support/folder.hpp"

namespace norikv::url_client_test {

using namespace norikv::test;

namespace {

std::string url_of(const Cluster& cluster, const std::string& scheme = "norikv") {
  return scheme + "://" + cluster.addresses().front() +
         "?shards=4&timeout=30s&transport=" + std::string{to_string(chosen_transport())};
}

blocking::Client client_of(const std::string& url) {
  Result<blocking::Client> client = blocking::Client::from_url(url);
  if (!client) FAIL(client.error().message);
  return std::move(*client);
}

std::string error_of(const std::string& url) {
  const Result<Client> client = Client::from_url(url);
  REQUIRE_FALSE(client);
  CHECK(client.error().code == ErrorCode::invalid_argument);
  return client.error().message;
}

bool says(const std::string& text, const std::string& part) { return text.contains(part); }

}  // namespace

TEST_CASE("A client from a URL takes a thousand puts in a loop, on the caller's loop") {
  const Cluster cluster = start({.commit_delay = true, .election = 5ms, .overlap_window = 0ms});
  testing::LoopRunner loop;
  Result<Client> client = Client::from_url(loop.loop(), url_of(cluster));
  REQUIRE(client);
  int ended = 0;
  std::set<std::string> errors;
  for (int i = 0; i < 1000; ++i) {
    client->put("key" + std::to_string(i % 500), std::to_string(i), [&](const Result<Written>& written) {
      ++ended;
      if (!written) errors.insert(written.error().message);
    });
  }
  REQUIRE(loop.run_until([&] { return ended == 1000; }, 60s));
  CAPTURE(errors);
  CHECK(errors.empty());
  CHECK(cluster.stored("key7") == "507");
  client->close();
  CHECK(loop.run_until_idle(60s));
}

TEST_CASE("One URL gives mutual TLS, a token that is renewed in its file, and a key prefix") {
  const Certificates& made = certificates();
  Cluster cluster = start({.election = 5ms,
                           .tls = testing::ServerTls{made.named_server.certificate, made.named_server.key, made.ca},
                           .tokens = testing::RequiredTokens{{"old"}}});
  const Folder folder;
  folder.write("ca", made.ca);
  folder.write("cert", made.client.certificate);
  folder.write("key", made.client.key);
  folder.write("token", "old\n");
  blocking::Client client =
      client_of(url_of(cluster, "norikvs") + "&tls_server_name=node.norikv.test&tls_ca=" + folder.path("ca") +
                "&tls_cert=" + folder.path("cert") + "&tls_key=" + folder.path("key") +
                "&token_file=" + folder.path("token") + "&key_prefix=app:");
  CHECK(ended(client.put("key", "1")) == "ok");
  folder.write("token", "new\n");
  cluster.require_tokens(testing::RequiredTokens{{"new"}});
  CHECK(ended(client.put("key", "2")) == "ok");
  CHECK(cluster.stored("app:key") == "2");
}

TEST_CASE("While its token file is gone, a client names that error after a refusal, and keeps trying the last token") {
  Cluster cluster = start({.election = 5ms, .tokens = testing::RequiredTokens{{"old"}}});
  const Folder folder;
  folder.write("token", "old\n");
  const Result<ClientOptions> options =
      options_from_url(url_of(cluster) + "&token_in_plaintext=true&token_file=" + folder.path("token"));
  std::filesystem::remove(folder.path("token"));
  const bool is_refused_at_start = GENERATE(false, true);
  if (is_refused_at_start) cluster.require_tokens(testing::RequiredTokens{{"new"}});
  Guest guest{options.value()};
  if (!is_refused_at_start) {
    CHECK(ended(guest.get("key")) == "ok");
    cluster.require_tokens(testing::RequiredTokens{{"new"}});
  }
  for (int operation = 0; operation < 2; ++operation) {
    const Error error = guest.get("key").error();
    CHECK(error.code == ErrorCode::unauthenticated);
    CHECK(says(error.message, "can't read the file"));
  }
  cluster.require_tokens(testing::RequiredTokens{{"old"}});
  static_cast<void>(guest.get("key"));  // It may be the turn of the error.
  CHECK(ended(guest.get("key")) == "ok");
}

TEST_CASE("The error for a file of a URL names the parameter, and not a text that might be a secret") {
  const Folder folder;
  folder.write("text", "no certificate\n");
  const std::string start = "norikvs://unix:" + folder.path("socket");
  CHECK(error_of(start + "?token_file=s3cret") ==
        "URL parameter token_file: can't read the file: No such file or directory");
  CHECK(error_of(start + "?tls_ca=s3cret") == "URL parameter tls_ca: can't read the file: No such file or directory");
  CHECK(options_from_url(start + "?tls_ca=" + folder.path("text")).error().message ==
        "URL parameter tls_ca: it holds no certificate in the PEM format");
  CHECK(error_of(start + "?tls_ca=/dev/null") == "URL parameter tls_ca: it holds no certificate in the PEM format");
  CHECK_FALSE(blocking::Client::from_url(start + "?timeout=2"));
}

TEST_CASE("The error for a missing CA or certificate file of a URL shows the path, and that for a key does not") {
  CHECK(error_of("norikvs://a?tls_ca=no/ca.pem") ==
        "URL parameter tls_ca: can't read the file no/ca.pem: No such file or directory");
  CHECK(error_of("norikvs://a?tls_cert=no/me.pem&tls_key=/dev/null") ==
        "URL parameter tls_cert: can't read the file no/me.pem: No such file or directory");
  CHECK(error_of("norikvs://a?tls_cert=/dev/null&tls_key=no/me.key") ==
        "URL parameter tls_key: can't read the file: No such file or directory");
}

TEST_CASE("The errors of a client from a URL name no option of ClientOptions") {
  const Cluster cluster = start({.election = 60s});
  blocking::Client client = client_of(url_of(cluster) + "&writes=ordered");
  const std::string large(200'000, 'x');
  const std::string advice = "limits.entry_bytes in the client's options";
  CHECK(says(client.put("key", large).error().message, advice));
  CHECK(says(client.put_many({{"key", large}}).error().message, advice));
  CHECK(client.put("key", "1", {.ttl = 0s}).error().option == "PutOptions::ttl");

  for (int i = 0; i < 100; ++i) client.client().put("key", "1", {});
  const std::string busy = client.put("key", "1").error().message;
  CAPTURE(busy);
  CHECK(says(busy, "set to ordered writes"));
  CHECK_FALSE(says(busy, "Options"));
}

TEST_CASE("The warning about a wrong number of shards in a URL is in plain words") {
  const Cluster cluster = start();
  testing::LoopRunner loop;
  Client client = made(Client::from_url(loop.loop(), cluster.addresses().front() + "?shards=2&pin_shards=true"));
  std::string warning;
  client.warnings().subscribe([&](const WarningEvent& event) { warning = event.message; }).detach();
  client.get(key_of(3), {});
  REQUIRE(loop.run_until([&] { return !warning.empty(); }, 30s));
  CAPTURE(warning);
  CHECK(says(warning, "the configured number of shards is 2"));
  client.close();
  CHECK(loop.run_until_idle(60s));
}

TEST_CASE("The result of getenv for a variable that is not set is an error") {
  const char* const unset = nullptr;
  testing::LoopRunner loop;
  for (const Error& error : {options_from_url(unset).error(), Client::from_url(unset).error(),
                             Client::from_url(loop.loop(), unset).error(), blocking::Client::from_url(unset).error()}) {
    CHECK(error.code == ErrorCode::invalid_argument);
    CHECK(says(error.message, "not set"));
  }
  CHECK(token_from_file(unset).error().code == ErrorCode::invalid_argument);
}

TEST_CASE("A URL can be any text, and options_from_url can be passed as a function") {
  CHECK(Result<std::string>{"a"}.and_then(options_from_url));
  CHECK_FALSE(options_from_url({}));
  CHECK_FALSE(Client::from_url({}));
}

}  // namespace norikv::url_client_test
