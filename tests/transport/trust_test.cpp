#include <chrono>
#include <cstdlib>
#include <optional>
#include <string>

#include "client/connections/tls.hpp"
#include "support/catch.hpp"
#include "support/certificates.hpp"
#include "support/folder.hpp"
#include "transport/scripted_server.hpp"
#include "transport/test_client.hpp"

// Cases in which gRPC and OpenSSL by themselves would judge a certificate differently.
namespace norikv::test::trust_test {
namespace {

void run(const Folder& folder, const std::string& command) {
  const int status = std::system(("cd '" + folder.path() + "' && " + command + " >log 2>&1").c_str());
  INFO(command << ": " << folder.read("log"));
  REQUIRE(status == 0);
}

/// Its common name is node1.norikv.test.
Identity self_signed(const std::string& options) {
  const Folder folder;
  run(folder,
      "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node1.norikv.test -keyout key "
      "-out pem " +
          options);
  return {folder.read("pem"), folder.read("key")};
}

void check_trust(const Identity& shown, const TlsOptions& options, bool trusted) {
  const ScriptedServer server(always({}), "127.0.0.1:0", ServerTls{shown.certificate, shown.key});
  for (const TransportKind& kind : transport_kinds()) {
    TestClient client(kind, {server.address()}, {.connect_timeout = std::chrono::seconds{5}},
                      client::load(options).value());
    const core::Reply reply = client.call(server.address());
    CAPTURE(kind.name, reply.message);
    CHECK((reply.status == 0) == trusted);
  }
}

class Variable {
 public:
  Variable(const char* name, const std::string& value) : name_(name) {
    if (const char* const before = std::getenv(name)) before_ = before;
    setenv(name, value.c_str(), 1);
  }
  ~Variable() {
    if (before_)
      setenv(name_, before_->c_str(), 1);
    else
      unsetenv(name_);
  }

 private:
  const char* name_;
  std::optional<std::string> before_;
};

TEST_CASE("trust: both transports accept the same names") {
  const auto [names, trusted] = GENERATE(table<std::string, bool>({{"DNS:*.norikv.test", true},
                                                                   {"DNS:n*.norikv.test", false},
                                                                   {"DNS:*.test", false},
                                                                   {"IP:127.0.0.1", false},
                                                                   {"", true}}));
  const Identity server = self_signed(names.empty() ? "" : "-addext 'subjectAltName=" + names + "'");
  check_trust(server, {.ca = {server.certificate}, .server_name = "node1.norikv.test"}, trusted);
}

TEST_CASE("trust: both transports treat underscores and IPv6 addresses alike") {
  const Identity server =
      self_signed("-addext 'subjectAltName=DNS:*.norikv.test,DNS:*.my_net.test,DNS:*.example,DNS:n*.part.test,IP:::1'");
  const auto [name, trusted] = GENERATE(table<std::string, bool>({{"node_1.norikv.test", true},
                                                                  {"node1.my_net.test", true},
                                                                  {"node_1.more.norikv.test", false},
                                                                  {"node_1.other.test", false},
                                                                  {"node_1.part.test", false},
                                                                  {"node_1.example", false},
                                                                  {"my_net.test", false},
                                                                  {"::1", true},
                                                                  {"0:0::1", true},
                                                                  {"::2", false}}));
  CAPTURE(name);
  check_trust(server, {.ca = {server.certificate}, .server_name = name}, trusted);
}

TEST_CASE("trust: both transports follow the environment, unless ca is set") {
  const auto [name, path] = GENERATE(table<const char*, std::string>(
      {{"SSL_CERT_FILE", "ca.pem"}, {"SSL_CERT_DIR", ""}, {"GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", "ca.pem"}}));
  const Folder folder;
  folder.write("ca.pem", certificates().ca);
  run(folder, "openssl rehash .");
  folder.write("without_hash.pem", certificates().other_ca);
  // Leaves out the system's authorities, which take long to parse.
  const Variable file("SSL_CERT_FILE", folder.path("none")), directory("SSL_CERT_DIR", folder.path("none")),
      grpc_file("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", "");
  const Variable chosen(name, folder.path(path));
  check_trust(certificates().server, {}, true);
  check_trust(certificates().foreign_server, {}, false);
  check_trust(certificates().server, {.ca = {certificates().other_ca}}, false);
}

TEST_CASE("trust: the variable of gRPC pins its authorities, and an empty selection is an error") {
  const Folder folder;
  folder.write("ca.pem", certificates().ca);
  folder.write("other.pem", certificates().other_ca);
  const Variable file("SSL_CERT_FILE", folder.path("ca.pem"));
  const Variable pinned("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", folder.path("other.pem"));
  check_trust(certificates().server, {}, false);
  const Variable mistyped("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", folder.path("none"));
  CHECK_FALSE(client::load({}));
}

// The clock's nanoseconds overflow in the year 2262.
TEST_CASE("trust: a certificate that is valid for centuries has not expired") {
  const Identity own = self_signed("-days " + std::to_string(GENERATE(150'000, 2'900'000)));
  const core::TlsMaterial material = client::load({.certificate = {own.certificate}, .key = {own.key}}).value();
  CHECK((material.certificate_ends > std::chrono::system_clock::now() + std::chrono::years{100}));
}

}  // namespace
}  // namespace norikv::test::trust_test
