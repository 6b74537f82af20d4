#pragma once

#include <memory>
#include <string>
#include <vector>

#include <norikv/client.hpp>

#include "cli/commands/commands.hpp"

namespace norikv::cli {

/// Collects the first of each kind of a client's warnings, for the main thread to print. The destructor prints those
/// that were not taken.
class Warnings {
 public:
  Warnings(Client& client, const Target& target, Format format);
  ~Warnings();
  Warnings(const Warnings&) = delete;
  Warnings& operator=(const Warnings&) = delete;

  /// The lines for stderr that have been collected since the last call.
  [[nodiscard]] std::vector<std::string> take();

 private:
  struct Collected;
  std::shared_ptr<Collected> collected_;
  Subscription subscription_;
};

}  // namespace norikv::cli
