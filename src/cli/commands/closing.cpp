#include "cli/commands/closing.hpp"

#include <future>
#include <utility>

#include <norikv/detail/client_access.hpp>

#include "cli/commands/connect.hpp"

namespace norikv::cli {
namespace {

/// A new shard opens in less time, and needs no explanation.
constexpr Duration longest_silent_wait = std::chrono::seconds{1};

std::future<void> begin_close(Client& client) {
  std::promise<void> closed;
  std::future<void> result = closed.get_future();
  detail::ClientAccess::close_after_turn(client, [closed = std::move(closed)]() mutable { closed.set_value(); });
  return result;
}

bool awaits_openings(Client& client) {
  std::promise<bool> awaits;
  std::future<bool> result = awaits.get_future();
  detail::ClientAccess::ask_awaits_openings(
      client, [awaits = std::move(awaits)](bool answer) mutable { awaits.set_value(answer); });
  return result.get();
}

void close_and_wait(Client& client, const Stop& stop, Format format) {
  const std::future<void> closed = begin_close(client);
  const TimePoint explain_at = TimePoint::clock::now() + longest_silent_wait;
  bool has_ended_turn = false;
  bool has_explained = false;
  do {
    if (stop.requested() && !std::exchange(has_ended_turn, true)) client.close({.grace = Duration{0}});
    const bool is_noticed = has_ended_turn || TimePoint::clock::now() >= explain_at;
    if (has_explained || !is_noticed || !awaits_openings(client)) continue;
    has_explained = true;
    write_note(
        "waiting for the server to open a shard, because cancelling that can damage its data; only a second Ctrl-C "
        "ends the command sooner",
        format);
  } while (closed.wait_for(signal_check_interval) != std::future_status::ready);
}

}  // namespace

Outcome<void> close_client(Client& client, const Stop& stop, Outcome<void> outcome, Format format) {
  if (!outcome) print_failure(outcome.error(), format);
  close_and_wait(client, stop, format);
  return outcome;
}

Outcome<void> with_client(const Target& target, ClientOptions options, Format format,
                          const std::function<Outcome<void>(Client&, const Stop&)>& use) {
  Outcome<Client> client = connect(target, std::move(options));
  if (!client) return tl::unexpected(std::move(client.error()));
  Stop stop{Stop::Hangup::stops, Stop::Ignored::stay_ignored};
  stop.listen();
  Outcome<void> outcome = attempt([&] {
    if (Outcome<void> used = use(*client, stop); !used) throw std::move(used.error());
  });
  outcome = close_client(*client, stop, stop.requested() ? Outcome<void>{} : std::move(outcome), format);
  // After a signal, `main` does not get to repeat the failure.
  if (!outcome) print_failure(outcome.error(), format);
  stop.terminate_if_requested();
  return outcome;
}

}  // namespace norikv::cli
