#include <set>
#include <string>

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

TEST_CASE("The error for a file of a URL names the parameter, and not the path, which might be a secret") {
  const Folder folder;
  folder.write("text", "no certificate\n");
  const std::string start = "norikvs://unix:" + folder.path("socket");
  CHECK(error_of(start + "?token_file=s3cret") ==
        "URL parameter token_file: can't read the file: No such file or directory");
  CHECK(error_of(start + "?tls_ca=s3cret") == "URL parameter tls_ca: can't read the file: No such file or directory");
  CHECK(error_of(start + "?tls_ca=" + folder.path("text")) ==
        "URL parameter tls_ca: it holds no certificate in the PEM format");
  CHECK_FALSE(blocking::Client::from_url(start + "?timeout=2"));
}

}  // namespace norikv::url_client_test
