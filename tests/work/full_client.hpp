#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "flow/flow.hpp"
#include "support/driver.hpp"
#include "watch/poller.hpp"

namespace norikv::work_test {

/// The client of a plain URL in virtual time, with one server and limits for `size` operations.
class FullClient : private test::Driver::Host, private watch::Server {
 public:
  /// Returns when the client has found the number of shards.
  FullClient(std::size_t size, bool fails_fast);
  virtual ~FullClient() = default;

  // The loads. Each freezes the server, and fills the client.
  void start_gets();
  void start_puts();
  void start_bulk_calls();
  void start_watches();

  // The events.
  void break_connection();
  void restart();
  void restart_with_more_shards();
  void stay_frozen() {}
  void thaw();
  void end_scope();
  void close();
  void replace_node();
  void refuse_token();

  void run_for(Duration time);
  /// The most work of one turn since the last call.
  [[nodiscard]] std::uint64_t take_longest_turn() { return std::exchange(longest_turn_, 0); }
  /// The operations and bulk calls without a result, and the watches.
  [[nodiscard]] std::size_t pending() const { return pending_.size() + watches_.size(); }

 private:
  enum class State : std::uint8_t { answers, frozen, dead };

  // The user's side.
  [[nodiscard]] core::Request request_for(core::Effect effect, const std::string& key);
  void submit(core::Effect effect, const std::string& key);
  core::OpId poll(const std::string& key, GetCallback callback);
  void turn();
  void start_polls();

  // The server's side.
  void receive(core::Call call);
  void reply(core::CallId id, core::Reply reply);
  void end_connection();
  void send_view();

  // test::Driver::Host
  std::span<core::Action> take_actions() override { return session_.take_actions(); }
  void execute(core::Action& action) override;
  void deliver(core::Delivery& delivery) override;
  void on_overdue(core::CallId id) override;

  // watch::Server
  [[nodiscard]] bool awaits_listing(std::uint64_t hash) const override;
  [[nodiscard]] std::uint32_t total_shards() const override { return session_.total_shards(); }
  /// It keeps changing, so that the random `OpeningDelay` can't end for only one of two clients that are compared.
  [[nodiscard]] std::uint64_t progress() const override { return now_.time_since_epoch() / std::chrono::seconds{1}; }
  [[nodiscard]] std::optional<Error> failure_of(const watch::Poller::Key& key) const override;
  void test(Duration timeout, TimePoint now) override;

  const std::size_t size_;
  const ClientOptions options_;
  TimePoint now_{std::chrono::hours{1}};
  mutable core::Session session_{options_, 1};  // `failure_of` is const
  flow::Admission admission_{options_.limits, session_.leader_table(), 1};
  flow::Flow flow_{options_, session_, admission_, [this] { return now_; },
                   [](const auto&) { return core::LinkTraffic{}; }};
  test::Driver driver_{*this, options_, session_, &flow_, [this] { return now_; }};
  watch::Poller poller_{*this, 1};
  std::set<std::uint64_t> pending_;
  std::vector<watch::SubscriberId> watches_;
  std::map<const watch::Poller::Key*, core::OpId> polls_;
  std::deque<std::vector<Result<std::optional<Entry>>>> found_;
  std::uint64_t next_id_ = 1;
  std::uint64_t longest_turn_ = 0;
  int tokens_ = 0;

  State state_ = State::answers;
  std::uint32_t shards_ = 4;
  std::string lock_;  // The values of all other keys are empty.
  std::set<std::uint32_t> open_{0};
  std::map<std::string, std::uint64_t> indices_;  // of the stored keys
  std::map<core::CallId, core::Call> held_;
  std::optional<core::WatchId> stream_;
  std::string refused_token_;
  std::uint64_t last_index_ = 0, epoch_ = 0;
  TimePoint next_view_ = now_;
};

}  // namespace norikv::work_test
