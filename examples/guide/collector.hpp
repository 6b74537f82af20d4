#pragma once

#include <chrono>
#include <ostream>
#include <string>
#include <utility>

#include <norikv/norikv.hpp>

/// Stores the latest reading of each sensor, and logs changes of the cluster's members.
class Collector {
 public:
  Collector(norikv::Client client, std::ostream& log) : client_(std::move(client)), log_(log) {
    members_ = client_.members().subscribe([this](const norikv::MemberEvent& event) {
      log_ << event.member.id << ' ' << to_string(event.change) << std::endl;
    });
  }

  /// Accepts `SENSOR=VALUE`. False if it is malformed, or too many readings wait.
  bool add(const std::string& reading) {
    const auto equals = reading.find('=');
    if (equals == std::string::npos || !client_.has_room()) return false;
    const std::string key = "sensor:" + reading.substr(0, equals);
    client_.put(key, reading.substr(equals + 1), {.scope = scope_}, [this, key](const auto& written) {
      const char* outcome = written ? "stored" : written.error().maybe_applied ? "perhaps stored" : "not stored";
      log_ << key << ": " << outcome << (written ? "" : ": " + written.error().describe()) << std::endl;
    });
    return true;
  }

  /// Finishes the pending writes, then closes the client.
  void stop() { client_.close({.grace = std::chrono::seconds{10}}, {}); }

 private:
  norikv::Client client_;
  std::ostream& log_;
  norikv::Subscription members_;
  norikv::Scope scope_;
};
