#include "cli/commands/warnings.hpp"

#include <mutex>
#include <set>
#include <utility>

#include "cli/output/events.hpp"
#include "cli/output/output.hpp"

namespace norikv::cli {

struct Warnings::Collected {
  std::mutex mutex;
  std::set<WarningKind> kinds;
  std::vector<std::string> lines;
};

Warnings::Warnings(Client& client, const Target& target, Format format)
    : collected_(std::make_shared<Collected>()),
      subscription_(client.warnings().subscribe([collected = collected_, target, format](const WarningEvent& event) {
        const std::lock_guard lock(collected->mutex);
        if (!collected->kinds.insert(event.kind).second) return;
        collected->lines.push_back(format == Format::json ? to_json(event, target) : to_line(event, target));
      })) {}

Warnings::~Warnings() {
  for (const std::string& line : take()) write_stderr(line);
}

std::vector<std::string> Warnings::take() {
  const std::lock_guard lock(collected_->mutex);
  return std::exchange(collected_->lines, {});
}

}  // namespace norikv::cli
