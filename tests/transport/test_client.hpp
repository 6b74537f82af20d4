#pragma once

#include <uv.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <norikv/options.hpp>

#include "core/transport.hpp"
#include "loop/event_loop.hpp"

namespace norikv::test {

/// One transport under test: the same cases run for all of them.
struct TransportKind {
  const char* name;
  std::unique_ptr<core::Transport> (*make)(loop::EventLoop&, core::TransportSink&, const ConnectionOptions&,
                                           const std::vector<std::string>&, const std::optional<core::TlsMaterial>&);
};

[[nodiscard]] const std::vector<TransportKind>& transport_kinds();
/// Has the test case run once for each of them.
[[nodiscard]] TransportKind each_kind();
[[nodiscard]] bool is_grpc(const TransportKind& kind);
[[nodiscard]] const TransportKind& grpc_kind();

/// The parameters of a test call.
struct CallSpec {
  std::string body = "request";
  std::string suffix{};
  Duration timeout = std::chrono::seconds{10};
  core::Metadata metadata{};
  wire::Method method = wire::Method::put;
  std::optional<Duration> connect_within{};
  std::optional<Duration> server_timeout{};  ///< What the server is told, if that is more than `timeout`.
};

/// A transport on a uv loop of its own, and everything that it reports. Its destructor closes both and ends the process
/// if a call or a stream did not end exactly once, or if the loop does not close cleanly.
class TestClient final : public core::TransportSink, public loop::TurnHandler {
 public:
  TestClient(const TransportKind& kind, std::vector<std::string> addresses, ConnectionOptions options = {},
             const std::optional<core::TlsMaterial>& tls = {});
  ~TestClient();
  TestClient(const TestClient&) = delete;
  TestClient& operator=(const TestClient&) = delete;

  core::CallId start(const std::string& address, CallSpec spec = {});
  core::CallId start(core::Call call);
  /// Enqueues the calls that `starts` starts, as a turn of a client does.
  void start_together(const std::function<void()>& starts);
  core::WatchId watch(const std::string& address, const core::Metadata& metadata = {});
  [[nodiscard]] core::Transport& transport() noexcept { return *transport_; }

  /// Turns the loop until the condition holds. False if it did not within the limit.
  [[nodiscard]] bool run_until(const std::function<bool()>& condition, Duration limit = std::chrono::seconds{10});
  /// Runs one loop iteration, which waits a millisecond at most. A timer keeps the loop alive, because a transport
  /// leaves that to its client.
  void turn();

  /// Runs the loop until nothing keeps it alive. Returns false if that does not happen within `limit`.
  [[nodiscard]] bool runs_out(Duration limit = std::chrono::seconds{10});

  /// Waits for a reply.
  core::Reply reply_of(core::CallId id);
  core::Reply call(const std::string& address, CallSpec spec = {}) { return reply_of(start(address, std::move(spec))); }
  core::StreamEnd end_of(core::WatchId id);

  [[nodiscard]] bool replied(core::CallId id) const { return !replies.at(id).empty(); }
  [[nodiscard]] bool ended(core::WatchId id) const { return !ends.at(id).empty(); }

  /// Starts closing the transport. It and then the `EventLoop` are destroyed when they have closed.
  void begin_close();
  [[nodiscard]] bool closed() const noexcept { return closed_; }
  void close();

  std::map<core::CallId, std::vector<core::Reply>> replies;
  std::map<core::WatchId, std::vector<core::StreamEnd>> ends;
  std::map<core::WatchId, std::vector<wire::LeaderView>> views;
  std::vector<std::string> ended_outages;
  std::vector<core::OutdatedAnswer> outdated_answers;
  /// Called in `on_view`, `on_reply` and `on_stream_end`.
  std::function<void()> on_anything;

 private:
  void on_reply(core::Reply&& reply) override;
  void on_view(core::WatchId id, wire::LeaderView view) override;
  void on_stream_end(core::StreamEnd end) override;
  void on_outage_end(const std::string& address) override { ended_outages.push_back(address); }
  void on_outdated_answer(const core::OutdatedAnswer& answer) override { outdated_answers.push_back(answer); }
  void on_turn() override;
  void check_ends() const;

  uv_loop_t loop_{};
  uv_timer_t tick_{};
  std::unique_ptr<loop::EventLoop> events_;
  std::unique_ptr<core::Transport> transport_;
  std::uint64_t next_id_ = 1;
  bool inside_transport_ = false;
  bool enqueues_ = false;
  bool closing_ = false;
  bool closed_ = false;
  bool loop_closed_ = false;
};

}  // namespace norikv::test
