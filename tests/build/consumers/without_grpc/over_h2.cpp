// A user's program that links a norikv without gRPC: over_h2 NODE
#include <cstdio>
#include <optional>

#include <norikv/norikv.hpp>

#include <uv.h>

int main(int, char** arguments) {
  norikv::ClientOptions options{.nodes = {arguments[1]}};
  options.connection.transport = norikv::TransportKind::grpc;
  const auto refused = norikv::Client::create(uv_default_loop(), options);
  std::printf("grpc: %s\n", refused ? "accepted" : refused.error().describe().c_str());

  auto client = norikv::Client::create(uv_default_loop(), {.nodes = {arguments[1]}});
  if (!client) {
    std::printf("%s\n", client.error().describe().c_str());
    return 1;
  }
  client->put("user:alice", "hello", [&](norikv::Result<norikv::Written> written) {
    if (!written) return static_cast<void>(std::printf("%s\n", written.error().describe().c_str()));
    client->get("user:alice", [](norikv::Result<std::optional<norikv::Entry>> found) {
      std::printf("read: %s\n", found && *found ? (*found)->value.c_str() : "nothing");
    });
  });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  client->close();
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
