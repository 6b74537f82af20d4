#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "flow/flow.hpp"
#include "simulation/flow/mutation.hpp"
#include "simulation/guarantees/flow_guarantees.hpp"
#include "simulation/loop.hpp"
#include "simulation/network.hpp"
#include "support/own_key_server.hpp"

namespace norikv::simulation {

/// One client with its `flow::Flow`, which it drives as `ClientCore` does. Users may use it only inside a step that
/// they have given to `post`, and inside callbacks.
class FlowHost final : private NetworkSink, private test::Driver::Host {
 public:
  FlowHost(const Scenario& scenario, Agenda& agenda, Trace& trace, Servers& servers, FlowChecks& guarantees,
           const FlowMutation* mutation, std::size_t client = 0);
  FlowHost(const FlowHost&) = delete;
  FlowHost& operator=(const FlowHost&) = delete;

  /// Runs the step in the next turn.
  void post(Step step) { loop_.post(std::move(step)); }
  /// The process does not run for this time.
  void pause(Duration time);
  /// User code keeps the loop's thread for this time, while the servers and the network continue.
  void compute(Duration time);

  /// Starts the operation with this number in `FlowChecks::asked`, and returns its id for `Flow::cancel`.
  std::uint64_t submit(std::uint64_t number, const std::string& value, Duration timeout, core::Callback callback,
                       UpdateFunction update = {});
  void snapshot(std::uint32_t shard, ShardInfoCallback callback);
  /// A bulk call whose entries have the numbers from `first` on. The user adds the source and the callback.
  [[nodiscard]] flow::BulkOrder order_of(std::uint64_t first);
  void start(flow::BulkOrder order);
  void close(Duration grace);

  /// For the end of a run.
  void check_released();
  [[nodiscard]] bool closing() const { return session_.is_closing(); }
  [[nodiscard]] bool has_room() const { return admission_.has_room(); }
  [[nodiscard]] flow::Flow& flow() { return flow_; }
  [[nodiscard]] const core::Session& session() const { return session_; }
  [[nodiscard]] Network& network() { return network_; }

 private:
  // NetworkSink
  void on_reply(core::Reply reply) override;
  void on_view(core::WatchId id, wire::View view) override;
  void on_stream_end(core::StreamEnd end) override;
  void on_outage(std::size_t node, std::optional<core::Outage> outage) override;

  // test::Driver::Host
  std::span<core::Action> take_actions() override { return session_.take_actions(); }
  void execute(core::Action& action) override;
  void deliver(core::Delivery& delivery) override;
  void on_overdue(core::CallId id) override;

  [[nodiscard]] core::Request request_of(std::uint64_t number, const std::string& value);
  void submit(core::Request request, Duration timeout, core::Callback callback);
  void send(core::Call call);
  void check_calls_to(std::size_t node);
  [[nodiscard]] std::string describe(const core::Call& call) const;
  template <class What>
  What mutated(What what) const {
    const auto* const change = mutation_ == nullptr ? nullptr : std::get_if<void (*)(What&)>(&mutation_->change);
    if (change != nullptr) (*change)(what);
    return what;
  }

  const Scenario& scenario_;
  const std::size_t client_;
  Agenda& agenda_;
  Trace& trace_;
  FlowChecks& guarantees_;
  const FlowMutation* mutation_;
  Network network_;
  core::Session session_;
  flow::Admission admission_;
  flow::Flow flow_;
  test::Driver driver_{*this, scenario_.options, session_, &flow_, [this] { return agenda_.now(); }};
  Loop loop_{agenda_, driver_, [this] { guarantees_.on_idle(); }};
  test::OwnKeyServer private_keys_;
  std::uint64_t next_id_ = 1;
  std::map<core::CallId, std::size_t> own_calls_;  // the nodes of the calls in flight that are for own keys
};

}  // namespace norikv::simulation
