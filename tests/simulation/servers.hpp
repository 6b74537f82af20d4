#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/transport.hpp"
#include "simulation/agenda.hpp"
#include "simulation/authority.hpp"
#include "simulation/codec.hpp"
#include "simulation/guarantees/observed.hpp"
#include "simulation/scenario.hpp"
#include "simulation/trace.hpp"
#include "testing/model/cluster_model.hpp"
#include "testing/model/openings.hpp"
#include "testing/model/vector_model.hpp"

namespace norikv::simulation {

/// One request at a server. Shared with the network, which receives the answer and sets `client_gone`.
struct ServerCall {
  wire::Method method{};
  std::string bytes;
  std::string token;
  TimePoint deadline{};
  std::shared_ptr<ServerRecord> record;  ///< Null for a probe.
  std::function<void(core::Reply)> answer;
  bool client_gone = false;
};

/// The nodes of the cluster: the server model with fault injection.
class Servers {
 public:
  Servers(const Scenario& scenario, Agenda& agenda, Trace& trace);

  /// A request has arrived at a node that runs.
  void arrive(std::size_t node, std::shared_ptr<ServerCall> server_call);

  [[nodiscard]] bool running(std::size_t node) const { return nodes_[node].running; }
  [[nodiscard]] bool frozen(std::size_t node) const { return nodes_[node].frozen; }
  void stop(std::size_t node);
  void restart(std::size_t node);
  void freeze(std::size_t node);
  void thaw(std::size_t node);
  bool move_leader(std::uint32_t shard, std::size_t node);
  /// See `Scenario::service_time`.
  void set_service_time(Duration time) { service_time_ = time; }
  /// Stops injecting server faults.
  void stop_faults() { misbehaves_ = false; }

  /// The message with which a server rejects this token; none if the token is accepted.
  [[nodiscard]] std::optional<std::string> refusal_of(const std::string& token);
  [[nodiscard]] Authority& authority() { return authority_; }
  /// When servers of profile `norikv` were killed, which loses their times to live.
  [[nodiscard]] const std::vector<std::uint64_t>& kills() const { return kills_; }

  [[nodiscard]] const testing::Openings& openings() const { return openings_; }
  [[nodiscard]] std::optional<std::string> stored(std::string_view key) { return model_->stored(key, agenda_.now()); }
  void seed(std::string_view key, std::string_view value) { model_->seed(key, value, agenda_.now()); }
  [[nodiscard]] wire::View view(std::size_t node);
  [[nodiscard]] std::uint64_t view_epoch(std::size_t node);
  [[nodiscard]] TimePoint next_view(std::size_t node);
  [[nodiscard]] std::uint32_t max_overlapping_writes(std::uint32_t shard) const {
    return model_->max_overlapping_writes(shard);
  }

 private:
  using Shared = std::shared_ptr<ServerCall>;
  struct Node {
    bool running = true;
    bool frozen = false;
    std::uint64_t process = 0;  ///< Counts its starts.
    TimePoint busy_until{};     ///< When it will have worked through its queue.
    std::vector<Shared> held;
  };
  struct UnderWay {
    Shared server_call;
    testing::WriteTicket ticket;
    std::uint64_t process = 0;
    bool commit_times_out = false;
  };

  void serve(std::size_t node, const Shared& server_call);
  void poll_opening(const testing::Opening& opening, std::uint64_t process, const Shared& server_call,
                    const ServerRequest& request);
  void serve_key(std::size_t node, const Shared& server_call, ServerRequest request);
  bool refuse_by_script(const Shared& server_call);
  void serve_read(std::size_t node, const Shared& server_call, ServerRequest request);
  std::optional<Entry> stale_or(const ServerRequest& request, const std::optional<Entry>& entry);
  void serve_write(std::size_t node, const Shared& server_call, ServerRequest request);
  void serve_vector(std::size_t node, const Shared& server_call);
  void answer_later(std::size_t node, std::uint64_t process, const Shared& server_call, const core::Reply& made);
  void serve_snapshot(std::size_t node, const Shared& server_call, std::uint32_t shard);
  void poll_write(const std::shared_ptr<UnderWay>& write);
  void finish_write(const Shared& server_call, Version version);
  void refuse(const Shared& server_call, std::size_t node, const testing::Refusal& refusal);
  void reply(const Shared& server_call, core::Reply reply);
  void reply(const Shared& server_call, int status, std::string text) {
    core::Reply made;
    made.status = status;
    made.message = std::move(text);
    reply(server_call, std::move(made));
  }
  [[nodiscard]] std::string hint_text(std::size_t node, const testing::Refusal& refusal);
  [[nodiscard]] bool misbehave(double probability) { return misbehaves_ && dice_.chance(probability); }

  const Scenario& scenario_;
  Agenda& agenda_;
  Trace& trace_;
  Dice dice_;
  Dice token_dice_;
  Authority authority_;
  std::vector<Node> nodes_;
  std::unique_ptr<testing::ClusterModel> model_;
  testing::Openings openings_;
  Duration service_time_ = scenario_.service_time;
  TimePoint drops_from_;
  testing::VectorModel vectors_;
  std::vector<std::uint64_t> kills_;
  bool misbehaves_ = true;
  struct Told {
    std::optional<Entry> last, before;
  };
  std::map<std::string, Told> told_;  // by key: the two latest entries that reads found
};

}  // namespace norikv::simulation
