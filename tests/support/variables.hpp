// Removes environment variables. A test program calls these functions before it starts a thread.
#pragma once

#include <cstdlib>
#include <initializer_list>

namespace norikv::test {

inline void remove_variable(const char* name) {
#ifdef _WIN32
  _putenv_s(name, "");
#else
  ::unsetenv(name);
#endif
}

/// gRPC's own channels would use the user's proxy even for loopback, and the user's variables would override those that
/// a case sets. The scripts that start the tests keep the variables, because they download packages.
inline void remove_proxy_variables() {
  for (const char* const name : {"grpc_proxy", "https_proxy", "http_proxy", "no_grpc_proxy", "no_proxy"})
    remove_variable(name);
}

}  // namespace norikv::test
