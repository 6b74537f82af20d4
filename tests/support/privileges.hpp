#pragma once

#include <array>

#ifdef __linux__
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>
#endif

#include "support/system_calls.hpp"

namespace norikv::test {

/// While it exists, the calling thread and the threads that it starts have no capabilities. A test that root runs then
/// sees what an ordinary user sees. It does nothing on other systems than Linux.
class WithoutPrivileges {
 public:
  WithoutPrivileges(const WithoutPrivileges&) = delete;
  WithoutPrivileges& operator=(const WithoutPrivileges&) = delete;

#ifdef __linux__
  WithoutPrivileges() {
    checked("capget", ::syscall(SYS_capget, &header_, before_.data()));
    Capabilities none = before_;
    for (auto& part : none) part.effective = 0;
    checked("capset", ::syscall(SYS_capset, &header_, none.data()));
  }
  ~WithoutPrivileges() { ::syscall(SYS_capset, &header_, before_.data()); }

 private:
  using Capabilities = std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3>;

  __user_cap_header_struct header_{_LINUX_CAPABILITY_VERSION_3, 0};
  Capabilities before_{};
#else
  WithoutPrivileges() = default;
#endif
};

}  // namespace norikv::test
