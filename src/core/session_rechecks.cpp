#include <utility>

#include "core/server_assumptions.hpp"
#include "core/session.hpp"

// NoriKV 0.1.0 can commit another client's write between the check of a condition and the conditional write, which then
// overwrites it. The read-back can't show that. So the key is read while the write waits for its own commit: these
// reads are its rechecks. The write does not wait for them, so they can't make it fail unless they find another entry.
namespace norikv::core {

/// The write request has just been sent. A condition that the server does not check on arrival is rechecked at once,
/// because a slow loop or network would bring the later recheck after the write's own commit.
void Session::schedule_rechecks(Operation& write, TimePoint now) {
  if (!write.write.needs_recheck(write_context(now))) return;
  end_rechecks(write, now);
  if (write.request().only_client_checks()) start_recheck(write, now);
  write.timers.recheck =
      env_.timers.schedule(now + server::recheck_delay, {TimerKind::recheck, static_cast<std::uint64_t>(write.id())});
}

void Session::start_recheck(Operation& write, TimePoint now) {
  if (!write.awaits_write()) return;
  const Request& written = write.request();
  Request request;
  request.origin = Request::Origin::background;
  request.rechecks = write.id();
  request.key = written.key;
  request.shard = written.shard;
  request.payload = std::make_shared<const std::string>(wire::encode_get_of(*written.payload));
  request.deadline = written.deadline;
  request.trace = written.trace;
  Operation& read = add_own_read(std::move(request), now);
  read.set_reason(AttemptReason::confirm);
  write.rechecks.push_back(read.id());
  operations_.resume(read);
}

void Session::on_recheck_end(const Operation& read, const Outcome& outcome) {
  if (!outcome) return;
  operations_.at(read.request().rechecks).write.on_recheck(confirmer_, std::get<std::optional<Entry>>(*outcome));
}

void Session::end_rechecks(Operation& write, TimePoint now) {
  env_.timers.cancel(write.timers.recheck);
  for (const OpId read : std::exchange(write.rechecks, {}))
    fail(read, ErrorCode::cancelled, "its write has ended", now);
}

}  // namespace norikv::core
