#include "exit_wait.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include <norikv/detail/client_access.hpp>

namespace norikv::node {
namespace {

using namespace std::chrono_literals;

// A new shard is listed within this time, and needs no explanation.
constexpr Duration longest_silent_wait = 2s;
// No view will list the shard if its request was never sent, or if the server can't open it.
constexpr Duration longest_wait = 2min;

thread_local std::set<const ExitWait*> instances;

/// Returns true when a view lists the shard, and false when views stop coming or `may_go_on` says so.
bool await_listing(const detail::AwaitedOpening& opening, ClientOptions options,
                   const std::function<bool()>& may_go_on) {
  options.nodes = {opening.node};
  std::atomic<bool> has_stream_ended = false;
  const Result<Client> watcher = Client::create(std::move(options));
  if (!watcher) return false;
  const Subscription streams = watcher->connections().subscribe([&](const ConnectionEvent& event) {
    if (event.state == ConnectionState::backing_off) has_stream_ended = true;
  });
  for (; !has_stream_ended && may_go_on(); std::this_thread::sleep_for(20ms)) {
    const std::shared_ptr<const ClusterView> view = watcher->cluster();
    const auto is_listed = [&](std::size_t shard) { return shard < view->shards.size() && view->shards[shard].listed; };
    if (std::ranges::any_of(opening.shards, is_listed)) return true;
    if (view->nodes.front().health == NodeHealth::down) break;
  }
  return false;
}

}  // namespace

ExitWait::ExitWait(const Client& client, const ClientOptions& options) : client_(client) {
  options_.connection = options.connection;
  options_.tls = options.tls;
  options_.tokens.allow_plaintext = options.tokens.allow_plaintext;
  instances.insert(this);
}

ExitWait::~ExitWait() { instances.erase(this); }

void ExitWait::wait_for_all(std::function<void()> on_slow) {
  const TimePoint began = TimePoint::clock::now();
  const auto may_go_on = [&] {
    const Duration waited = TimePoint::clock::now() - began;
    if (on_slow && waited >= longest_silent_wait) std::exchange(on_slow, nullptr)();
    return waited < longest_wait;
  };
  std::set<std::string> lost_nodes;
  for (const ExitWait* const each : instances) {
    for (const detail::AwaitedOpening& opening : detail::ClientAccess::awaited_openings(each->client_)) {
      if (lost_nodes.contains(opening.node)) continue;
      ClientOptions options = each->options_;
      // The user's function for tokens needs Node's loop.
      if (const Token token{detail::ClientAccess::last_token(each->client_)}; !token.text.empty())
        options.tokens.source = [token](TokenReason, const TokenReply& reply) { reply.succeed(token); };
      if (!await_listing(opening, std::move(options), may_go_on)) lost_nodes.insert(opening.node);
    }
  }
}

}  // namespace norikv::node
