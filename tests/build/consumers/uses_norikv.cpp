// A user's program that depends only on norikv and has a loop. It uses only functions that need no server.
#include <cstdio>
#include <cstring>

#include <norikv/norikv.hpp>

#include <uv.h>

int main() {
  const bool one_version = std::strcmp(norikv::version(), NORIKV_VERSION_STRING) == 0;
  const bool routes = norikv::shard_of("user:alice", 1) == 0;
  const auto refused = norikv::Client::create(norikv::ClientOptions{});
  const bool refuses = !refused && refused.error().code == norikv::ErrorCode::invalid_argument;
  bool closes = false;
  if (auto client = norikv::Client::create(uv_default_loop(), {.nodes = {"127.0.0.1:1"}})) {
    client->close({}, [&] { closes = true; });
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  }
  std::printf("version %d, routing %d, refusal %d, loop %d\n", one_version, routes, refuses, closes);
  return one_version && routes && refuses && closes ? 0 : 1;
}
