#include <optional>
#include <string>
#include <utility>

#include <norikv/future.hpp>

#include "cli/arguments/parse.hpp"
#include "cli/commands/closing.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/connect.hpp"
#include "cli/commands/work.hpp"
#include "cli/input/key_list.hpp"
#include "cli/output/events.hpp"
#include "cli/output/json.hpp"
#include "cli/output/output.hpp"
#include "util/escapes.hpp"

namespace norikv::cli {
namespace {

std::string version_json(const std::string& key, Version version) {
  return JsonObject{}.bytes("key", key).text("version", to_text(version)).str() + '\n';
}

/// The deadline of a command that starts now. It also covers waiting for the token.
TimePoint deadline_of(const Target& target) { return TimePoint::clock::now() + target.timeout; }

PutOptions options_of(const Put& put, TimePoint deadline) {
  PutOptions options;
  options.deadline = deadline;
  options.ttl = put.ttl;
  options.unenforced = put.ttl.has_value();
  if (put.repeatable) options.repeatable = true;  // otherwise the URL decides, for a put without a condition
  if (put.if_version) options.precondition = at(*put.if_version);
  if (put.if_absent) options.precondition = absent;
  if (put.idempotency_key) options.idempotency_key = *put.idempotency_key;
  return options;
}

}  // namespace

Outcome<void> run(const Put& put, Format format) {
  Outcome<std::string> value = put.value ? Outcome<std::string>{*put.value} : read_stdin(max_value_size);
  if (!value) return tl::unexpected(std::move(value.error()));
  if (auto too_large =
          check_entry(put.target.base.key_prefix.size() + put.key.size() + value->size(), put.allow_large)) {
    return tl::unexpected(std::move(*too_large));
  }
  const TimePoint deadline = deadline_of(put.target);
  const auto store = [&](Client& client, const Stop& stop) -> Outcome<void> {
    const auto written = result_of(future::put(client, put.key, *value, options_of(put, deadline)), stop);
    if (!written) return tl::unexpected(client_failure(written.error(), put.target));
    return write_stdout(format == Format::json ? version_json(put.key, written->version)
                                               : to_text(written->version) + '\n');
  };
  return with_client(put.target, options_for_writes(put.target, put.allow_large), format, store);
}

Outcome<void> run(const Get& get, Format format) {
  GetOptions options;
  options.deadline = deadline_of(get.target);
  options.consistency = get.consistency;
  return with_client(get.target, get.target.base, format, [&](Client& client, const Stop& stop) -> Outcome<void> {
    const auto found = result_of(future::get(client, get.key, options), stop);
    if (!found) return tl::unexpected(client_failure(found.error(), get.target));
    if (!*found) return tl::unexpected(missing_key_failure());
    const Entry& entry = **found;
    if (format == Format::json) return write_stdout(to_json(get.key, entry) + '\n');
    if (!stdout_is_terminal()) return write_stdout(entry.value);
    return write_stdout(util::escaped(entry.value, {.kept = "\t\n"}) + '\n');
  });
}

Outcome<void> run(const Del& del, Format format) {
  RemoveOptions options;
  options.deadline = deadline_of(del.target);
  options.repeatable = del.repeatable;
  return with_client(del.target, del.target.base, format, [&](Client& client, const Stop& stop) -> Outcome<void> {
    const auto removed = result_of(future::remove(client, del.key, options), stop);
    if (!removed) return tl::unexpected(client_failure(removed.error(), del.target));
    PaddedKeys padded;
    padded.add({del.key, {}});
    if (const auto note = padded.note("was not removed")) write_note(note->message, format);
    return format == Format::json ? write_stdout(version_json(del.key, removed->version)) : Outcome<void>{};
  });
}

}  // namespace norikv::cli
