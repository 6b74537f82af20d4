#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "cli/commands/cluster_status.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/node_check.hpp"
#include "cli/commands/stop.hpp"
#include "cli/output/output.hpp"
#include "cli/output/status_report.hpp"

namespace norikv::cli {
namespace {

using Clock = TimePoint::clock;
using std::chrono::milliseconds;

/// Waits until the cluster is healthy or the timeout expires: a new shard has no leader at first, and nodes send their
/// views once a second.
std::vector<NodeReport> wait_until_healthy(Checks& checks, const Target& target, const Stop* stop = nullptr) {
  const auto end = Clock::now() + target.timeout;
  for (auto pause = milliseconds{5};; pause = std::min(2 * pause, milliseconds{200})) {
    for (NodeCheck& check : checks) check.read();
    std::this_thread::sleep_for(pause);
    std::vector<NodeReport> reports = reports_of(checks);
    const bool is_over = Clock::now() >= end || (stop != nullptr && stop->requested());
    if (is_over || (std::ranges::all_of(checks, &NodeCheck::complete) && judge(reports, target).healthy()))
      return reports;
  }
}

std::string to_output(const ClusterStatus& status, Format format) {
  return format == Format::json ? to_json(status) + '\n' : to_text(status);
}

Outcome<void> show(const Target& target, Format format) {
  Outcome<Checks> checks = start_checks(target);
  if (!checks) return tl::unexpected(std::move(checks.error()));
  const std::vector<NodeReport> reports = wait_until_healthy(*checks, target);
  if (auto failure = no_answer(reports, target)) return tl::unexpected(std::move(*failure));
  const ClusterStatus status = judge(reports, target);
  if (auto written = write_stdout(to_output(status, format)); !written) return written;
  if (!status.healthy()) return tl::unexpected(Failure{ExitCode::refused, "not_well", {}});
  return {};
}

/// Prints successive states: in place on a terminal, otherwise only when more than the round-trip times changed.
class Display {
 public:
  explicit Display(Format format) : format_(format), in_place_(format == Format::text && stdout_is_terminal()) {}

  Outcome<void> show(const ClusterStatus& status) {
    constexpr const char* clear_terminal = "\x1b[H\x1b[J";
    if (in_place_) return write_stdout(clear_terminal + to_output(status, format_));
    ClusterStatus without_times = status;
    for (ClusterStatus::Node& node : without_times.nodes) node.round_trip.reset();
    if (without_times == last_) return {};
    const char* const gap = last_ && format_ == Format::text ? "\n" : "";
    last_ = std::move(without_times);
    return write_stdout(gap + to_output(status, format_));
  }

 private:
  Format format_;
  bool in_place_;
  std::optional<ClusterStatus> last_;
};

/// Implements --watch. Returns success on a stop signal or when the reader closes stdout.
Outcome<void> follow(const Target& target, Format format) {
  Stop stop;
  Outcome<Checks> checks = start_checks(target);
  if (!checks) return tl::unexpected(std::move(checks.error()));
  stop.listen();
  Display display{format};
  std::vector<NodeReport> reports = wait_until_healthy(*checks, target, &stop);
  while (!stop.requested()) {
    if (auto written = display.show(judge(reports, target)); !written) {
      const bool reader_has_ended = written.error().name == "broken_pipe";
      return stop.requested() || reader_has_ended ? Outcome<void>{} : written;
    }
    for (NodeCheck& check : *checks) check.read();
    if (!stop.wait_with_reader(Clock::now() + std::chrono::seconds{1})) break;
    reports = reports_of(*checks);
  }
  return {};
}

}  // namespace

Outcome<void> run(const Status& status, Format format) {
  return status.watch ? follow(status.target, format) : show(status.target, format);
}

}  // namespace norikv::cli
