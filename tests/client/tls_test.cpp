#include <algorithm>
#include <ctime>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/connections/tls.hpp"
#include "client/connections/tls_files.hpp"
#include "client/connections/tls_renewal.hpp"
#include "client/guest.hpp"
#include "support/certificates.hpp"
#include "support/folder.hpp"
#include "transport/tls/pem.hpp"

namespace norikv::tls_test {

// TLS through the public client: each option reaches the transport, and failures reach the user. The kinds of failure
// are tested in tests/transport/security_test.cpp.
using namespace norikv::test;

namespace {

testing::ServerTls shown(const Identity& identity, const std::string& client_ca = {}) {
  return {identity.certificate, identity.key, client_ca};
}

Cluster serving(const std::optional<testing::ServerTls>& tls) {
  ClusterConfig config{.election = 5ms};
  config.tls = tls;
  return start(config);
}

TlsOptions trusting(const std::string& ca) { return {.ca = {.text = ca}}; }
TlsOptions known_as(const Identity& identity) {
  return {
      .ca = {.text = certificates().ca}, .certificate = {.text = identity.certificate}, .key = {.text = identity.key}};
}
TlsOptions naming(const std::string& name) { return {.ca = {.text = certificates().ca}, .server_name = name}; }

/// A client's diagnostic output, other than operation results.
struct Heard {
  std::string log;
  std::string streams;
};

ClientOptions options_for(const Cluster& cluster, const std::optional<TlsOptions>& tls, Heard* heard = nullptr) {
  ClientOptions options = cluster.client_options();
  options.tls = tls;
  options.connection.reconnect = {20ms, 100ms};
  if (heard != nullptr) {
    options.log_level = LogLevel::debug;
    options.log = [heard](LogLevel, std::string_view line) { heard->log.append(line).append("\n"); };
  }
  return options;
}

bool holds(const std::string& text, const std::string& words) { return text.find(words) != std::string::npos; }

/// Whether a text holds a part of a PEM text.
bool leaks(const std::string& text, const std::string& pem) {
  for (std::size_t at = pem.find('\n') + 1; at + 12 <= pem.size(); at += 4) {
    if (holds(text, pem.substr(at, 12))) return true;
  }
  return false;
}

void check_success(const testing::ServerTls& server, const TlsOptions& client) {
  Cluster cluster = serving(server);
  Guest guest{options_for(cluster, client)};
  CHECK(ended(guest.ready({.timeout = 10s, .need = Need::all_nodes})) == "ok");
  CHECK(ended(guest.put("key", "value")) == "ok");
  CHECK(value_of(guest.get("key")) == "value");
  CHECK(ended(guest.remove("key")) == "ok");
}

/// The error of a write, the log and the connection's event name the cause, and none of them a secret.
void check_failure(const std::optional<testing::ServerTls>& server, const std::optional<TlsOptions>& client,
                   const std::string& cause) {
  Cluster cluster = serving(server);
  Heard heard;
  Guest guest{options_for(cluster, client, &heard)};
  const auto subscription = guest->connections().subscribe(
      [&](const ConnectionEvent& event) { heard.streams.append(event.detail).append("\n"); });
  Result<Written> written = guest.put("key", "value", {.timeout = 500ms});
  REQUIRE_FALSE(written.has_value());
  // A busy machine may need longer for its first handshake: the error then lists no attempt yet.
  for (int tries = 0; written.error().attempts.empty() && tries < 20; ++tries) {
    written = guest.put("key", "value", {.timeout = 500ms});
    REQUIRE_FALSE(written.has_value());
  }
  const std::string told = written.error().describe();
  INFO(told);
  CHECK((written.error().code == ErrorCode::unavailable || written.error().code == ErrorCode::deadline_exceeded));
  CHECK_FALSE(written.error().maybe_applied);
  CHECK(holds(told, cause));
  REQUIRE(guest.loop().run_until([&] { return holds(heard.streams, cause) && holds(heard.log, cause); }));
  for (const std::string& text : {told, heard.log, heard.streams}) {
    if (!client) continue;
    CHECK_FALSE(leaks(text, client->ca.text));
    CHECK_FALSE(leaks(text, client->certificate.text));
    CHECK_FALSE(leaks(text, client->key.text));
  }
  CHECK(cluster.counters().puts == 0);
  CHECK_FALSE(cluster.stored("key").has_value());
}

}  // namespace

TEST_CASE("TLS with several authorities takes a server of any of them") {
  check_success(shown(certificates().server), trusting(certificates().other_ca + certificates().ca));
}
TEST_CASE("A server certificate of another authority is reported as such, or as expired") {
  check_failure(shown(certificates().foreign_server), trusting(certificates().ca),
                "not signed by any of the client's CA certificates");
}
TEST_CASE("Without an authority of its own the client trusts the system's") {
  check_failure(shown(certificates().server), TlsOptions{}, "not signed by an authority of the system");
}

TEST_CASE("A server that does not hold the expected name is reported with that name") {
  check_failure(shown(certificates().server), naming("node.norikv.test"), "\"node.norikv.test\"");
}

TEST_CASE("A client certificate of another authority is reported as the likely cause") {
  check_failure(shown(certificates().server, certificates().ca), known_as(certificates().foreign_client),
                "may refuse the client certificate (CA, revocation, clientAuth)");
}
TEST_CASE("An expired client certificate is reported as the likely cause") {
  check_failure(shown(certificates().server, certificates().ca), known_as(certificates().expired_client),
                "the client certificate, which has expired");
}

TEST_CASE("An operation that waits for a connection goes on when the right certificates come") {
  Cluster cluster = serving(shown(certificates().server, certificates().ca));
  Guest guest{options_for(cluster, trusting(certificates().other_ca))};
  const PutOutcome written;
  guest->put("key", "value", {.timeout = 20s}, written.callback());
  guest.loop().run_for(50ms);  // real time, to check that it stays pending
  REQUIRE_FALSE(written.came());
  REQUIRE(guest->set_tls(known_as(certificates().client)).has_value());
  REQUIRE(guest.wait(written, 20s));
  CHECK(ended(written) == "ok");
  CHECK(ended(guest.ready({.timeout = 10s, .need = Need::all_nodes})) == "ok");
}

TEST_CASE("With fail_fast, the first operation after the right certificates have come succeeds") {
  Cluster cluster = serving(shown(certificates().server, certificates().ca));
  ClientOptions options = options_for(cluster, trusting(certificates().other_ca));
  options.fail_fast = true;
  options.timeout = 20s;
  Guest guest{options};
  REQUIRE(ended(guest.get("key")) == "unavailable");
  REQUIRE(guest->set_tls(known_as(certificates().client)).has_value());
  CHECK(ended(guest.get("key")) == "ok");
}

TEST_CASE("Certificates are replaced under load: calls under way end, and none fails") {
  Cluster cluster = serving(shown(certificates().server, certificates().ca));
  ClientOptions options = options_for(cluster, known_as(certificates().client));
  options.retry.attempt_timeout = 20s;  // calls stay under way however long the rest takes
  Guest guest{options};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  const auto before = cluster.counters().connections;

  cluster.freeze(0);
  const std::vector<GetOutcome> under_way(8);
  const auto arrived = cluster.counters().gets + 8;
  for (const GetOutcome& outcome : under_way) guest->get("key", {.timeout = 20s}, outcome.callback());
  REQUIRE(guest.loop().run_until([&] { return cluster.counters().gets >= arrived; }));
  REQUIRE(guest->set_tls(known_as(certificates().renewed_client)).has_value());
  const std::vector<GetOutcome> later(8);
  for (const GetOutcome& outcome : later) guest->get("key", {.timeout = 20s}, outcome.callback());
  REQUIRE(guest.loop().run_until([&] { return cluster.counters().gets >= arrived + 8; }));
  CHECK(cluster.counters().connections == before + 1);
  cluster.thaw(0);
  REQUIRE(guest.wait(under_way));
  REQUIRE(guest.wait(later));
  for (const GetOutcome& outcome : under_way) CHECK(ended(outcome) == "ok");
  for (const GetOutcome& outcome : later) CHECK(ended(outcome) == "ok");
}

TEST_CASE("Topology streams move to a connection with the new certificates, without an error") {
  Cluster cluster = serving(shown(certificates().server, certificates().ca));
  Guest guest{options_for(cluster, known_as(certificates().client))};
  REQUIRE(ended(guest.ready({.timeout = 10s, .need = Need::all_nodes})) == "ok");
  std::vector<ConnectionState> states;
  const auto subscription =
      guest->connections().subscribe([&](const ConnectionEvent& event) { states.push_back(event.state); });
  REQUIRE(guest.loop().run_until([&] { return states.size() == 1; }));
  const auto before = cluster.counters();
  REQUIRE(guest->set_tls(known_as(certificates().renewed_client)).has_value());
  REQUIRE(guest.loop().run_until([&] { return states.size() == 3; }));
  using enum ConnectionState;
  CHECK(states == std::vector{connected, connecting, connected});
  CHECK(cluster.counters().connections == before.connections + 1);
  CHECK(guest->cluster()->nodes[0].health == NodeHealth::up);
  CHECK(ended(guest.put("key", "value")) == "ok");
  CHECK(cluster.counters().connections == before.connections + 1);
}

TEST_CASE("A server that comes back with a certificate of another authority is reached once the client knows it") {
  Cluster cluster = serving(shown(certificates().server));
  Guest guest{options_for(cluster, trusting(certificates().ca))};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  REQUIRE(cluster.set_tls(shown(certificates().foreign_server)).has_value());
  cluster.stop(0);
  REQUIRE(cluster.restart(0));
  CHECK_FALSE(guest.get("key", {.timeout = 500ms}).has_value());
  REQUIRE(guest->set_tls(trusting(certificates().other_ca)).has_value());
  CHECK(value_of(guest.get("key", {.timeout = 20s})) == "value");
}

TEST_CASE("Files are read again when certificates are set again") {
  const Folder folder;
  folder.write("ca.pem", certificates().other_ca);
  const TlsOptions files{.ca = {.file = folder.path("ca.pem")}};
  Cluster cluster = serving(shown(certificates().server));
  Guest guest{options_for(cluster, files)};
  CHECK_FALSE(guest.get("key", {.timeout = 300ms}).has_value());
  folder.write("ca.pem", certificates().ca);
  REQUIRE(guest->set_tls(files).has_value());
  folder.write("ca.pem", "");  // so that only set_tls can have read it
  CHECK(ended(guest.get("key", {.timeout = 20s})) == "ok");
}

namespace {

struct Secret {
  explicit Secret(const Identity& identity) {
    folder.write("ca", certificates().ca);
    write(identity);
  }
  void write(const Identity& identity) const {
    folder.write("certificate", identity.certificate);
    folder.write("key", identity.key);
  }

  Folder folder;
  TlsOptions options{{.file = folder.path("ca")}, {.file = folder.path("certificate")}, {.file = folder.path("key")}};
};

}  // namespace

// Takes a second: the files are polled.
TEST_CASE("New connections use renewed files") {
  const Secret secret(certificates().foreign_client);
  Cluster cluster = serving(shown(certificates().server, certificates().ca));
  Guest guest{options_for(cluster, secret.options)};
  secret.write(certificates().client);
  CHECK(ended(guest.ready({.timeout = 20s, .need = Need::all_nodes})) == "ok");
  CHECK(ended(guest.get("key", {.timeout = 20s})) == "ok");
}

// tests/real/proxies_test.py checks the effect behind nginx.
TEST_CASE("Status 400 or 403 may refuse a certificate, but 403 on a stream only if that node has sent views") {
  NodeView with_views, without_views;
  with_views.address = "with-views:1";
  with_views.incarnation = 1;
  without_views.address = "without-views:1";
  ClusterView cluster;
  cluster.nodes = {with_views, without_views};
  const auto refuses = [&](const char* address, int http_status, bool is_stream) {
    return client::may_refuse_certificate({address, http_status, is_stream}, cluster);
  };
  for (const bool is_stream : {false, true}) {
    CHECK(refuses("without-views:1", 400, is_stream));
    CHECK(refuses("with-views:1", 403, is_stream));
    CHECK(refuses("without-views:1", 403, is_stream) == !is_stream);
    for (const int other : {0, 200, 401, 502}) CHECK_FALSE(refuses("with-views:1", other, is_stream));
  }
  CHECK_FALSE(refuses("removed:1", 403, true));
}

TEST_CASE("Renewed files are taken once, when two reads agree") {
  const Secret secret(certificates().client);
  client::TlsFiles files(secret.options, client::load(secret.options).value());
  CHECK_FALSE(files.take_renewed());
  secret.write(certificates().renewed_client);
  CHECK_FALSE(files.take_renewed());
  CHECK(files.take_renewed().value().key == certificates().renewed_client.key);
  CHECK_FALSE(files.take_renewed());
}

TEST_CASE("Files that are incomplete or do not belong together are not taken, and reported once") {
  const Secret secret(certificates().client);
  client::TlsFiles files(secret.options, client::load(secret.options).value());
  const Identity& renewed = certificates().renewed_client;
  SECTION("half written") { secret.write({renewed.certificate.substr(0, 200), renewed.key}); }
  SECTION("the old key") { secret.write({renewed.certificate, certificates().client.key}); }
  SECTION("empty") { secret.folder.write("ca", ""); }
  SECTION("missing") { std::filesystem::remove(secret.folder.path("ca")); }
  for (int i = 0; i < 3; ++i) CHECK_FALSE(files.take_renewed());
  CHECK_FALSE(files.take_problem());  // a renewal may be in progress
  for (int i = 0; i < 2; ++i) CHECK_FALSE(files.take_renewed());
  CHECK(files.take_problem().value().starts_with("the "));
  CHECK_FALSE(files.take_renewed());
  CHECK_FALSE(files.take_problem());
  secret.folder.write("ca", certificates().ca);
  secret.write(renewed);
  CHECK_FALSE(files.take_renewed());
  CHECK(files.take_renewed());
}

// Takes more than two seconds, because a shorter problem is not logged.
TEST_CASE("Files that stay invalid are logged, and the last valid ones stay in use") {
  const Secret secret(certificates().client);
  Cluster cluster = serving(shown(certificates().server, certificates().ca));
  Heard heard;
  Guest guest{options_for(cluster, secret.options, &heard)};
  secret.folder.write("key", certificates().renewed_client.key);
  CHECK(guest.loop().run_until([&] { return heard.log.find("the key setting does not belong") != std::string::npos; },
                               30s));
  CHECK(ended(guest.get("key", {.timeout = 20s})) == "ok");
}

// Compares processor times, which depend little on the load of the machine.
TEST_CASE("New authorities are parsed on another thread than the loop's") {
  const auto seconds_of = [](const auto& work) {
    timespec begin{}, end{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &begin);
    work();
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &end);
    return static_cast<double>(end.tv_sec - begin.tv_sec) + static_cast<double>(end.tv_nsec - begin.tv_nsec) / 1e9;
  };
  std::string bundle = certificates().ca;
  for (int i = 0; i < 500; ++i) bundle += certificates().other_ca;
  Cluster cluster = serving(shown(certificates().server));
  ClientOptions options = options_for(cluster, trusting(certificates().ca));
  options.retry.attempt_timeout = options.connection.connect_timeout = 30s;
  Guest guest{options};
  const auto replace_and_read = [&](const std::string& ca) {
    // From another thread, so that all work of the loop happens in the measured turns.
    REQUIRE(std::async(std::launch::async, [&] { return guest->set_tls(trusting(ca)); }).get().has_value());
    const GetOutcome found;
    guest->get("key", {.timeout = 60s}, found.callback());
    double longest_turn = 0;
    while (!found.came())
      longest_turn = std::max(longest_turn, seconds_of([&] { uv_run(guest.loop().loop(), UV_RUN_ONCE); }));
    CHECK(ended(found) == "ok");
    return longest_turn;
  };
  const double usual = replace_and_read(certificates().ca);
  const double parsing = seconds_of([&] { CHECK(transport::pem::read_certificates(bundle).read.size() == 501); });
  CHECK(replace_and_read(bundle) < usual + parsing / 2);
}

TEST_CASE("Of certificates that are set in quick succession the last ones are used") {
  Cluster cluster = serving(shown(certificates().server));
  Guest guest{options_for(cluster, std::nullopt)};
  for (const std::string& ca : {certificates().other_ca, certificates().other_ca, certificates().ca})
    REQUIRE(guest->set_tls(trusting(ca)).has_value());
  CHECK(ended(guest.get("key", {.timeout = 20s})) == "ok");
}

TEST_CASE("Only regular files are read again") {
  CHECK_FALSE(client::TlsFiles(known_as(certificates().client), {}).any());
  CHECK_FALSE(client::TlsFiles({.ca = {.file = "/dev/null"}}, {}).any());
}

TEST_CASE("Certificates that are refused change nothing") {
  Cluster cluster = serving(shown(certificates().server));
  Guest guest{options_for(cluster, trusting(certificates().ca))};
  REQUIRE(ended(guest.put("key", "value")) == "ok");
  const auto before = cluster.counters().connections;
  CHECK_FALSE(guest->set_tls(trusting("nonsense")).has_value());
  CHECK(ended(guest.put("key", "value")) == "ok");
  CHECK(cluster.counters().connections == before);
}

TEST_CASE("Certificates may be set from any thread") {
  Cluster cluster = serving(shown(certificates().server));
  Client client = made(create(options_for(cluster, trusting(certificates().other_ca))));
  CHECK(client.set_tls(trusting(certificates().ca)).has_value());
  const GetOutcome found;
  client.get("key", {.timeout = 20s}, found.callback());
  REQUIRE(found.wait(20s));
  CHECK(ended(found) == "ok");
}

}  // namespace norikv::tls_test
