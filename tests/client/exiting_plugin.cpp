// The part of exiting_host.cpp that uses the library.
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <string>
#include <thread>
#include <utility>

#include <norikv/client.hpp>

/// `arguments`: transport, address and file of the authority.
extern "C" int use_client(char** arguments, long run) {
  norikv::ClientOptions options{.nodes = {arguments[1]}};
  options.tls.emplace().ca.file = arguments[2];
  if (std::string{arguments[0]} == "h2") options.connection.transport = norikv::TransportKind::h2;
  auto client = norikv::Client::create(options);
  if (!client) return 2;
  if (run == 0) std::ofstream(arguments[2], std::ios::app) << "renewed\n";
  if (run % 5 == 4 && !client->set_tls({})) return 2;  // parses the system's authorities on another thread
  std::this_thread::sleep_for(std::chrono::microseconds{run % 23 * 400});
  if (run % 3 == 0) std::exit(0);  // leaves the client running
  if (run % 3 == 1) {
    static const norikv::Client global = std::move(*client);
  }
  return 0;
}
