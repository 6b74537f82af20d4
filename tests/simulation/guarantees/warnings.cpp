#include <algorithm>
#include <map>
#include <string_view>

#include "simulation/guarantees/guarantees.hpp"

// What the client says about a shard that does not store its writes is true.
namespace norikv::simulation {
namespace {

// docs/server.md: the client reports a shard that drops writes after no fewer losses in a row than these.
constexpr std::size_t many_losses = 3;

// The first read of the operation that succeeded after the write was acknowledged; null if there is none.
const ObservedRequest* read_after(const ObservedOperation& operation, const ObservedRequest& write) {
  const ObservedRequest* read = nullptr;
  for (const ObservedRequest& each : operation.requests) {
    if (each.is_write() || !each.succeeded() || each.sent < write.answered) continue;
    if (read == nullptr || each.answered < read->answered) read = &each;
  }
  return read;
}

}  // namespace

void Guarantees::warning(const WarningEvent& event) {
  // The client may have raised the warning at any time since its loop was idle.
  if (event.kind == WarningKind::writes_dropped) drop_warnings_.push_back({event, last_idle_, agenda_.stamp()});
}

void Guarantees::check_drop_warnings() const {
  for (const DropWarning& warning : drop_warnings_) {
    if (losses_in_a_row(warning.event.shard, warning.since, warning.until) < many_losses)
      fail("false-warning", warning.event.message);
  }
}

void Guarantees::check_loss_count(const ObservedOperation& operation) const {
  if (!operation.error) return;
  const std::string& message = operation.error->message;
  const std::size_t end = message.find(" times, never stored");
  if (end == std::string::npos) return;
  const std::size_t count = std::stoul(message.substr(message.rfind(' ', end - 1)));
  // An entry that its bulk call has skipped gets the call's error, which can name the shard of another entry.
  const std::uint32_t shard =
      operation.may_be_skipped ? operation.error->shard.value_or(operation.shard) : operation.shard;
  if (count < many_losses || count > losses_in_a_row(shard, operation.begin, operation.end))
    fail("false-warning", operation, "its error has a wrong count: " + message);
}

/// The longest series of this client's writes to the shard that were acknowledged and did not take effect, at any
/// moment between the two stamps. A series ends when the client reads back a value that it has stored.
std::size_t Guarantees::losses_in_a_row(std::uint32_t shard, std::uint64_t since, std::uint64_t until) const {
  std::map<std::uint64_t, bool> stored;  // by the stamp of the write's read-back
  for (const ObservedOperation* operation : senders_) {
    if (operation->shard != shard) continue;
    for (const ObservedRequest& write : operation->requests) {
      const ObservedRequest* const read =
          write.is_write() && write.succeeded() ? read_after(*operation, write) : nullptr;
      if (read == nullptr || read->answered > until) continue;
      if (!write.server->took_effect())
        stored[read->answered] = false;
      else if (read->value == write.value && write.value != missing)
        stored[read->answered] = true;
    }
  }
  std::size_t series = 0, longest = 0;
  for (const auto& [stamp, is_stored] : stored) {
    series = is_stored ? 0 : series + 1;
    longest = stamp < since ? series : std::max(longest, series);
  }
  return longest;
}

}  // namespace norikv::simulation
