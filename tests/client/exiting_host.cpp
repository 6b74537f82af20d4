// exiting_host PLUGIN TRANSPORT ADDRESS CA RUN: ends while the client of its plug-in connects. RUN selects the moment,
// what happens to the client, and whether OpenSSL is initialised before the library is loaded or after that.
#include <dlfcn.h>
#include <unistd.h>

#include <cstdlib>

#include <openssl/ssl.h>

int main(int count, char** arguments) {
  if (count != 6) return 2;
  static const long run = std::strtol(arguments[5], nullptr, 10);
  // Runs after OpenSSL's exit handler, and gives other threads time to meet what that has freed. In the first run the
  // time suffices for two reads of the renewed file.
  std::atexit([] { usleep(run == 0 ? 1'200'000 : 20'000); });
  if (run % 2 == 0) OPENSSL_init_ssl(0, nullptr);
  void* const plugin = dlopen(arguments[1], RTLD_LAZY);
  if (plugin == nullptr) return 2;
  if (run % 4 == 1) OPENSSL_init_ssl(0, nullptr);
  const auto use_client = reinterpret_cast<int (*)(char**, long)>(dlsym(plugin, "use_client"));
  return use_client(arguments + 2, run);
}
