#include <iostream>

#include <norikv/norikv.hpp>

#include <uv.h>

int main(int argc, char** argv) {
  auto client = norikv::Client::from_url(uv_default_loop(), argc > 1 ? argv[1] : "norikv://127.0.0.1:7447");
  if (!client) {
    std::cerr << client.error() << '\n';
    return 1;
  }
  const auto subscription = client->members().subscribe([](const norikv::MemberEvent& event) {
    std::cout << event.member.id << ' ' << event.change << std::endl;  // "node0 joined"
  });
  client->get("user:alice", [](const norikv::Result<std::optional<norikv::Entry>>& found) {
    std::cout << "user:alice: " << found << std::endl;  // an entry, no entry, or an error
  });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);  // The subscription keeps it running, until Ctrl-C.
}
