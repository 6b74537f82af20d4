#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <norikv/client.hpp>
#include <norikv/watch.hpp>

#include "cli/commands/closing.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/stop.hpp"
#include "cli/output/events.hpp"
#include "cli/output/output.hpp"

namespace norikv::cli {
namespace {

/// Queues lines from the client's thread for the main thread, which does all writing. So a slow or stopped reader
/// blocks neither the client nor shutdown.
class Lines {
 public:
  struct Line {
    std::string text;
    bool is_warning;
  };

  explicit Lines(const Stop& stop) : stop_(stop) {}

  void push(Line line) {
    {
      const std::lock_guard lock(mutex_);
      lines_.push_back(std::move(line));
    }
    stop_.wake();
  }

  [[nodiscard]] std::vector<Line> take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(lines_, {});
  }

 private:
  const Stop& stop_;
  std::mutex mutex_;
  std::vector<Line> lines_;
};

/// Returns success on a stop signal or when the reader closes stdout.
Outcome<void> print_until_stopped(Stop& stop, Lines& lines) {
  while (stop.wait_with_reader()) {
    for (const Lines::Line& line : lines.take()) {
      if (stop.requested()) return {};
      if (line.is_warning) {
        write_stderr(line.text);
      } else if (auto written = write_stdout(line.text + '\n'); !written) {
        const bool reader_is_gone = written.error().name == "broken_pipe";
        return stop.requested() || reader_is_gone ? Outcome<void>{} : written;
      }
    }
    if (stop.requested()) return {};
  }
  return {};
}

}  // namespace

Outcome<void> run(const WatchKey& watch, Format format) {
  if (const std::size_t size = watch.target.base.key_prefix.size() + watch.key.size(); size > max_key_size)
    return tl::unexpected(usage_failure(fmt::format("the key has {} bytes, and the limit is {}", size, max_key_size)));
  Stop stop{Stop::Hangup::stops};
  Lines lines{stop};
  Outcome<Client> client = connect(watch.target);
  if (!client) return tl::unexpected(std::move(client.error()));
  const auto print = [&lines, &watch, format](const KeyEvent& event) {
    const bool json = format == Format::json;
    lines.push({json ? to_json(event, watch.target) : to_line(event, watch.target), !event.has_new_state()});
  };
  const Subscription changes = client->watch(watch.key, {.interval = watch.interval}).subscribe(print);
  stop.listen();
  return close_client(*client, stop, print_until_stopped(stop, lines), format);
}

Outcome<void> run(const Watch& watch, Format format) {
  Stop stop;
  Lines lines{stop};
  ClusterView latest;  // only the client's thread uses it
  Outcome<Client> client = connect(watch.target);
  if (!client) return tl::unexpected(std::move(client.error()));
  const bool json = format == Format::json;
  const Subscription warnings = client->warnings().subscribe([&lines, &watch, json](const WarningEvent& event) {
    lines.push({json ? to_json(event, watch.target) : to_line(event, watch.target), true});
  });
  const Subscription events = client->topology().subscribe([&lines, &latest, json](const TopologyEvent& event) {
    latest = *event.after;
    lines.push({json ? to_json(event) : to_line(event), false});
  });
  const Subscription members = client->members().subscribe([&lines, &latest, json](const MemberEvent& event) {
    lines.push({json ? to_json(event, latest) : to_line(event), false});
  });
  stop.listen();
  return close_client(*client, stop, print_until_stopped(stop, lines), format);
}

}  // namespace norikv::cli
