// client URL: stores a key, reads it, and prints the first event about a member.
#include <iostream>
#include <optional>
#include <string>

#include <norikv/norikv.hpp>

#include <uv.h>

int main(int argc, char** argv) {
  auto client = norikv::Client::from_url(uv_default_loop(), argc == 2 ? argv[1] : nullptr);
  if (!client) {
    std::cout << client.error() << '\n';
    return 1;
  }
  std::string member;
  const auto subscription =
      client->members().take(1).subscribe([&](const norikv::MemberEvent& event) { member = event.member.id; });
  client->put("key", "value", [&](const norikv::Result<norikv::Written>& written) {
    if (!written) std::cout << written.error() << '\n';
    client->get("key", [](const norikv::Result<std::optional<norikv::Entry>>& found) {
      if (found && *found) {
        std::cout << "got " << (*found)->value << '\n';
      } else {
        std::cout << found << '\n';
      }
    });
  });
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  std::cout << "member " << member << '\n';
}
