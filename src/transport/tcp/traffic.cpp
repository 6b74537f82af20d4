#include "transport/tcp/traffic.hpp"

namespace norikv::transport::tcp {

std::optional<Traffic> traffic_of(platform::Socket socket) noexcept {
  const std::optional<platform::TcpStatistics> known = platform::statistics_of(socket);
  if (!known) return std::nullopt;
  return Traffic{known->received, known->acknowledged, known->sending, known->quiet_for, known->unreachable};
}

}  // namespace norikv::transport::tcp
