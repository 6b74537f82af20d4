#pragma once

#include <map>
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
    if (equals == std::string::npos || waiting_.size() >= 100'000) return false;
    waiting_["sensor:" + reading.substr(0, equals)] = reading.substr(equals + 1);
    advance();
    return true;
  }

  /// Writes what is left, then closes the client.
  void stop() {
    stopping_ = true;
    advance();
  }

 private:
  void advance() {
    if (writing_) return;
    if (!waiting_.empty()) return write();
    if (stopping_) client_.close();
  }

  void write() {
    writing_ = true;
    client_.put_many(std::exchange(waiting_, {}), {.scope = scope_}, [this](const norikv::BulkResult& result) {
      log_ << "stored " << result.succeeded << std::endl;
      if (!result) log_ << "dropped the rest: " << result.error().describe() << std::endl;
      writing_ = false;
      advance();
    });
  }

  norikv::Client client_;
  std::ostream& log_;
  std::map<std::string, std::string> waiting_;
  bool writing_ = false, stopping_ = false;
  norikv::Subscription members_;
  norikv::Scope scope_;
};
