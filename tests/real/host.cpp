// norikv::testing::Server for the scripts of this folder.
//
//   host SHARDS START-MILLISECONDS STOP-MILLISECONDS [PROGRAM]
//
// Reads the lines `stop`, `kill` and `restart`. After the start and after each line it prints
// `ok PROCESS ADDRESS HTTP-ADDRESS SHARDS FOLDER` or an error.
#include <iostream>
#include <string>

#include <norikv/testing/server.hpp>

int main(int count, char** arguments) {
  if (count < 4) return 2;
  auto server = norikv::testing::Server::start({.program = count > 4 ? arguments[4] : "",
                                                .total_shards = static_cast<std::uint32_t>(std::stoul(arguments[1])),
                                                .start_timeout = std::chrono::milliseconds{std::stoi(arguments[2])},
                                                .stop_timeout = std::chrono::milliseconds{std::stoi(arguments[3])}});
  if (!server) {
    std::cout << server.error().describe() << std::endl;
    return 1;
  }
  const norikv::ClientOptions options = server->client_options();
  std::string command;
  do {
    norikv::Result<void> done;
    if (command == "stop") done = server->stop();
    if (command == "kill") server->kill();
    if (command == "restart") done = server->restart();
    if (done) {
      std::cout << "ok " << server->process_id().value_or(0) << ' ' << options.nodes.at(0) << ' '
                << server->http_address() << ' ' << options.total_shards.value() << ' ' << server->folder()
                << std::endl;
    } else {
      std::cout << done.error().describe() << std::endl;
    }
  } while (std::cin >> command);
}
