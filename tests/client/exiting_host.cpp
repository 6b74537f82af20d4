// exiting_host TRANSPORT ADDRESS CA RUN: calls `exit` while its client connects. RUN selects the moment, what happens
// to the client before, and whether the program has initialised OpenSSL itself.
#include <chrono>
#include <cstdlib>
#include <string>
#include <thread>

#include <norikv/blocking.hpp>

#include <openssl/ssl.h>

int main(int count, char** arguments) {
  if (count != 5) return 2;
  const long run = std::strtol(arguments[4], nullptr, 10);
  if (run % 2 == 0) OPENSSL_init_ssl(0, nullptr);
  norikv::ClientOptions options{.nodes = {arguments[2]}};
  options.tls.emplace().ca.file = arguments[3];
  if (std::string{arguments[1]} == "h2") options.connection.transport = norikv::TransportKind::h2;
  auto client = norikv::blocking::Client::create(options);
  if (!client) return 2;
  std::this_thread::sleep_for(std::chrono::microseconds{run % 23 * 250});
  if (run % 3 == 0) std::exit(0);  // NOLINT(concurrency-mt-unsafe): leaves the client running
  if (run % 3 == 1) static_cast<void>(client->close());
  return 0;
}
