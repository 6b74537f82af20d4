#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <norikv/security.hpp>

#include "core/transport.hpp"
#include "simulation/agenda.hpp"

namespace norikv::simulation {

/// Issues tokens to the clients' token sources, and validates them for the servers.
class Authority {
 public:
  explicit Authority(const Agenda& agenda) : agenda_(agenda) {}

  /// Without a `lifetime` the token never expires.
  [[nodiscard]] Token issue(std::optional<Duration> lifetime);
  [[nodiscard]] bool is_good(const std::string& token) const;
  void revoke(const std::string& token) { issued_.erase(token); }
  void revoke_all() { issued_.clear(); }

 private:
  const Agenda& agenda_;
  std::map<std::string, TimePoint> issued_;  // expiry time by token
  std::uint64_t count_ = 0;
};

/// The token that a request or a stream carries; empty if there is none.
[[nodiscard]] std::string token_in(const core::Metadata& metadata);

}  // namespace norikv::simulation
