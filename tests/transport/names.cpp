#include "transport/names.hpp"

#include <dlfcn.h>
#include <netdb.h>

#include <atomic>
#include <chrono>
#include <string_view>
#include <thread>

using namespace norikv::test;

// Interposes the system's getaddrinfo.
extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* hints, addrinfo** found) {
  static const auto system = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  const std::string_view asked = name == nullptr ? "" : name;
  if (asked == half_an_answer && hints->ai_family == AF_INET) return system("127.0.0.1", service, hints, found);
  static std::atomic<bool> answered{false}, fell_silent{false};
  if (asked == half_an_answer || asked == no_answer || (asked == silent_later && fell_silent.exchange(true))) {
    std::this_thread::sleep_for(std::chrono::seconds{3});
    return EAI_AGAIN;
  }
  if (asked == silent_later || (asked == answered_once && !answered.exchange(true)))
    return system("127.0.0.1", service, hints, found);
  if (asked == answered_once) return EAI_AGAIN;
  if (asked != two_addresses) return system(name, service, hints, found);
  if (const int error = system("127.0.0.2", service, hints, found); error != 0) return error;
  addrinfo* last = *found;
  while (last->ai_next != nullptr) last = last->ai_next;
  return system("127.0.0.1", service, hints, &last->ai_next);
}
