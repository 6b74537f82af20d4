#pragma once

#include <fstream>

namespace norikv::test {

/// Whether this is one of the systems on which `Isolation::silent` promises to drop packets.
inline bool system_drops_packets() {
  int time_to_live = 0;
  return std::ifstream("/proc/sys/net/ipv4/ip_default_ttl") >> time_to_live && time_to_live < 255;
}

}  // namespace norikv::test
