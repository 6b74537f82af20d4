// exiting URL MICROSECONDS: exits this long after it has created a client, and leaves the client running.
#include <chrono>
#include <cstdlib>
#include <string>
#include <thread>

#include <norikv/norikv.hpp>

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  // This runs after any exit handler of OpenSSL, and gives other threads time to use what that has freed.
  if (std::atexit([] { std::this_thread::sleep_for(std::chrono::milliseconds{50}); }) != 0) return 2;
  const auto client = norikv::Client::from_url(argv[1]);
  if (!client) return 2;
  std::this_thread::sleep_for(std::chrono::microseconds{std::stoi(argv[2])});
  std::exit(0);
}
