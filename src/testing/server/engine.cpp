#include "testing/server/engine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <norikv/routing.hpp>

#include "testing/model/gossip.hpp"
#include "testing/model/lock_record.hpp"

namespace norikv::testing {
namespace {

TimePoint now() { return std::chrono::steady_clock::now(); }

// The low bits of a request id hold the node's index.
constexpr std::uint64_t node_bits = 8;
RequestId request_id(std::uint64_t number, NodeIndex node) { return RequestId{number << node_bits | node}; }
NodeIndex node_of(RequestId id) {
  return static_cast<NodeIndex>(static_cast<std::uint64_t>(id) & ((1u << node_bits) - 1));
}

}  // namespace

/// A request that may have to wait. Accessed only under the engine's mutex.
class Engine::Request {
 public:
  explicit Request(NodeIndex asked) : node(asked) {}
  virtual ~Request() = default;
  /// Makes as much progress as possible. Returns when to call it again, or nullopt if the request is complete.
  virtual std::optional<TimePoint> step(Engine& engine, RequestId id, TimePoint time, Outbox& outbox) = 0;
  virtual void abandon(Engine&) {}

  const NodeIndex node;
  TimePoint next_step = TimePoint::max();  ///< The earliest step that is scheduled on the timer.

 protected:
  template <class T>
  static std::nullopt_t answer(Engine& engine, Outbox& outbox, Done<T>& done, Answer<T> answer) {
    if (!answer && is_not_leader(answer.error())) ++engine.counters_.not_leader;
    outbox.emplace_back([done = std::move(done), answer = std::move(answer)]() mutable { done(std::move(answer)); });
    return std::nullopt;
  }
};

/// A request that the model answers at once, unless the node is frozen.
template <class T, class Ask>
class Engine::ImmediateRequest final : public Request {
 public:
  ImmediateRequest(NodeIndex asked, Ask ask, Done<T> done)
      : Request(asked), ask_(std::move(ask)), done_(std::move(done)) {}

  std::optional<TimePoint> step(Engine& engine, RequestId, TimePoint time, Outbox& outbox) override {
    if (engine.nodes_[node].frozen) return TimePoint::max();
    return answer<T>(engine, outbox, done_, ask_(*engine.model_, time));
  }

 private:
  Ask ask_;
  Done<T> done_;
};

/// A request that opens the shard of its key first.
class Engine::KeyRequest : public Request {
 public:
  using Request::Request;

  void abandon(Engine& engine) override {
    if (!opening_) return;
    if (engine.nodes_[node].running)
      engine.openings_.cancel(*opening_);
    else
      engine.openings_.abort(*opening_);
  }

 protected:
  /// Returns when to call it again, or nullopt once the shard is open.
  std::optional<TimePoint> open(Engine& engine, std::string_view key, TimePoint time) {
    if (!opening_) opening_ = engine.openings_.try_begin(node, key, time);
    if (!opening_) return std::nullopt;
    if (time < opening_->ends) return opening_->ends;
    engine.openings_.finish(*opening_, time);
    opening_.reset();
    return std::nullopt;
  }

 private:
  std::optional<Opening> opening_;
};

class Engine::ReadRequest final : public KeyRequest {
 public:
  ReadRequest(NodeIndex asked, std::string key, std::string consistency, Done<std::optional<Entry>> done)
      : KeyRequest(asked), key_(std::move(key)), consistency_(std::move(consistency)), done_(std::move(done)) {}

  std::optional<TimePoint> step(Engine& engine, RequestId, TimePoint time, Outbox& outbox) override {
    if (engine.nodes_[node].frozen) return TimePoint::max();
    if (const std::optional<TimePoint> opened = open(engine, key_, time)) return opened;
    return answer<std::optional<Entry>>(engine, outbox, done_, engine.model_->read(node, key_, consistency_, time));
  }

 private:
  std::string key_;
  std::string consistency_;
  Done<std::optional<Entry>> done_;
};

class Engine::WriteRequest final : public KeyRequest {
 public:
  WriteRequest(NodeIndex asked, TimePoint deadline, Write write, Done<Version> done)
      : KeyRequest(asked), deadline_(deadline), write_(std::move(write)), done_(std::move(done)) {}

  std::optional<TimePoint> step(Engine& engine, RequestId, TimePoint time, Outbox& outbox) override {
    if (engine.nodes_[node].frozen) return TimePoint::max();
    if (!ticket_) {
      if (const std::optional<TimePoint> opened = open(engine, write_.key, time)) return opened;
      write_.dropped = engine.dropping_.contains(shard_of(write_.key, engine.total_shards_));
      Answer<WriteStart> started = engine.model_->begin_write(node, std::move(write_), time);
      if (!started) return answer<Version>(engine, outbox, done_, tl::unexpected(std::move(started.error())));
      if (started->repeated) return answer<Version>(engine, outbox, done_, *started->repeated);
      ticket_ = started->ticket;
    }
    WriteProgress progress = engine.model_->poll_write(*ticket_, time);
    if (progress.answer) return answer<Version>(engine, outbox, done_, std::move(*progress.answer));
    if (deadline_ <= time) {
      abandon(engine);
      return answer<Version>(engine, outbox, done_, tl::unexpected(timeout_expired()));
    }
    return std::min(progress.ask_again, deadline_);
  }

  void abandon(Engine& engine) override {
    KeyRequest::abandon(engine);
    if (ticket_) engine.model_->abandon_write(*ticket_, now());
  }

 private:
  TimePoint deadline_;
  Write write_;
  Done<Version> done_;
  std::optional<WriteTicket> ticket_;
};

/// A request of the Vector service: handled unless the node is frozen, answered when it is due.
template <class Message>
class Engine::VectorRequest final : public Request {
 public:
  using Reply = VectorReply<Message>;
  VectorRequest(NodeIndex asked, TimePoint deadline, Message message, Done<Reply> done)
      : Request(asked), deadline_(deadline), message_(std::move(message)), done_(std::move(done)) {}

  std::optional<TimePoint> step(Engine& engine, RequestId, TimePoint time, Outbox& outbox) override {
    if (engine.nodes_[node].frozen) return TimePoint::max();
    if (!handled_) {
      handled_ = engine.vectors_->handle({node, engine.model_->leader(0, time), time}, message_);
      due_ = engine.vectors_->answer_due();
    }
    if (due_ <= time) return answer<Reply>(engine, outbox, done_, std::move(*handled_));
    if (deadline_ <= time) return answer<Reply>(engine, outbox, done_, tl::unexpected(timeout_expired()));
    return std::min(due_, deadline_);
  }

 private:
  TimePoint deadline_;
  Message message_;
  Done<Reply> done_;
  std::optional<Answer<Reply>> handled_;
  TimePoint due_{};
};

class Engine::Stream final : public Request {
 public:
  Stream(NodeIndex asked, Arrival arrival, ViewSink view, UniqueFunction<void()> ended)
      : Request(asked),
        arrival_(arrival),
        view_(std::make_shared<ViewSink>(std::move(view))),
        ended_(std::move(ended)) {}

  std::optional<TimePoint> step(Engine& engine, RequestId id, TimePoint time, Outbox& outbox) override {
    const Node& source = engine.nodes_[node];
    if (source.frozen) return TimePoint::max();
    if (arrival_ <= source.streams_ended_up_to) {
      outbox.push_back(std::move(ended_));
      return std::nullopt;
    }
    if (sending_) return TimePoint::max();
    const State state{engine.model_->view_epoch(node, time), source.view_changes};
    if (state == sent_) return engine.model_->next_view(node, time);
    sent_ = state;
    sending_ = true;
    outbox.emplace_back([sink = view_, id, view = engine.view_of(node, time)] { (*sink)(id, view); });
    return TimePoint::max();
  }

  void sent() noexcept { sending_ = false; }

 private:
  struct State {
    std::uint64_t epoch = 0;
    std::uint64_t changes = 0;
    friend bool operator==(const State&, const State&) = default;
  };
  Arrival arrival_;
  std::shared_ptr<ViewSink> view_;  ///< Shared with pending outbox entries.
  UniqueFunction<void()> ended_;
  std::optional<State> sent_;
  bool sending_ = false;
};

Engine::Engine(const ModelConfig& config, TimePoint start, TimerThread& timer)
    : timer_(timer),
      nodes_(config.cluster.nodes),
      model_(make_model(config, start)),
      openings_(config.cluster, *model_),
      total_shards_(config.cluster.total_shards),
      is_ideal_(config.cluster.profile == Profile::replicated) {
  if (config.cluster.vectors != VectorService::none) vectors_.emplace(config.cluster, start);
  // The first client would otherwise spend seconds on proving the number. A cluster of several nodes has no lock.
  if (nodes_.size() == 1) own_keys_.seed(util::lock_key, free_lock_with(total_shards_));
}

Engine::~Engine() = default;

void Engine::deliver(Outbox& outbox) {
  for (UniqueFunction<void()>& answer : outbox) answer();
}

bool Engine::advance(RequestId id, Request& request, Outbox& outbox) {
  const TimePoint time = now();
  const std::optional<TimePoint> due = request.step(*this, id, time, outbox);
  if (!due) return false;
  if (request.next_step <= time) request.next_step = TimePoint::max();
  if (*due < request.next_step) {
    request.next_step = *due;
    timer_.at(*due, [this, id] { on_time(id); });
  }
  return true;
}

void Engine::advance_all(Outbox& outbox) {
  for (Node& node : nodes_) {
    std::erase_if(node.requests, [&](const auto& each) { return !advance(each.first, *each.second, outbox); });
  }
}

template <class F>
void Engine::apply_event(F&& event) {
  Outbox outbox;
  std::unique_lock lock(mutex_);
  event();
  advance_all(outbox);
  lock.unlock();
  deliver(outbox);
}

RequestId Engine::start(NodeIndex node, std::unique_ptr<Request> request) {
  Outbox outbox;
  std::unique_lock lock(mutex_);
  const RequestId id = request_id(++last_request_, node);
  // A stopped node drops the request; its connections are about to be reset.
  if (nodes_[node].running && advance(id, *request, outbox)) nodes_[node].requests.emplace(id, std::move(request));
  lock.unlock();
  deliver(outbox);
  return id;
}

void Engine::on_time(RequestId id) {
  Outbox outbox;
  std::unique_lock lock(mutex_);
  auto& requests = nodes_[node_of(id)].requests;
  const auto found = requests.find(id);
  if (found == requests.end()) return;
  if (!advance(id, *found->second, outbox)) requests.erase(found);
  lock.unlock();
  deliver(outbox);
}

template <class T, class Ask>
RequestId Engine::ask(NodeIndex node, Ask question, Done<T> done) {
  return start(node, std::make_unique<ImmediateRequest<T, Ask>>(node, std::move(question), std::move(done)));
}

RequestId Engine::write(NodeIndex node, TimePoint deadline, Write write, Done<Version> done) {
  if (write.key.starts_with(util::own_key_prefix)) {
    auto store = [this, node, write = std::move(write)](ClusterModel& model, TimePoint) {
      return own_keys_.write(write, model.index_offset(node, write.key));
    };
    return ask(node, std::move(store), std::move(done));
  }
  return start(node, std::make_unique<WriteRequest>(node, deadline, std::move(write), std::move(done)));
}

RequestId Engine::read(NodeIndex node, std::string key, std::string consistency, Done<std::optional<Entry>> done) {
  if (key.starts_with(util::own_key_prefix) && !key.starts_with(util::opening_key_prefix)) {
    auto find = [this, key = std::move(key)](ClusterModel&, TimePoint) { return own_keys_.read(key); };
    return ask(node, std::move(find), std::move(done));
  }
  return start(node, std::make_unique<ReadRequest>(node, std::move(key), std::move(consistency), std::move(done)));
}

RequestId Engine::snapshot_shard(NodeIndex node, std::uint32_t shard, Done<wire::Shard> done) {
  return ask(
      node, [node, shard](ClusterModel& model, TimePoint time) { return model.snapshot_shard(node, shard, time); },
      std::move(done));
}

template <class Message>
RequestId Engine::vectors(NodeIndex node, TimePoint deadline, Message request, Done<VectorReply<Message>> done) {
  return start(node, std::make_unique<VectorRequest<Message>>(node, deadline, std::move(request), std::move(done)));
}

template RequestId Engine::vectors(NodeIndex, TimePoint, v1::CreateVectorIndexRequest,
                                   Done<v1::CreateVectorIndexResponse>);
template RequestId Engine::vectors(NodeIndex, TimePoint, v1::DropVectorIndexRequest, Done<v1::DropVectorIndexResponse>);
template RequestId Engine::vectors(NodeIndex, TimePoint, v1::VectorInsertRequest, Done<v1::VectorInsertResponse>);
template RequestId Engine::vectors(NodeIndex, TimePoint, v1::VectorDeleteRequest, Done<v1::VectorDeleteResponse>);
template RequestId Engine::vectors(NodeIndex, TimePoint, v1::VectorSearchRequest, Done<v1::VectorSearchResponse>);
template RequestId Engine::vectors(NodeIndex, TimePoint, v1::VectorGetRequest, Done<v1::VectorGetResponse>);

RequestId Engine::when_thawed(NodeIndex node, Done<void> done) {
  return ask(
      node, [](ClusterModel&, TimePoint) { return Answer<void>(); }, std::move(done));
}

RequestId Engine::watch(NodeIndex node, Arrival arrival, ViewSink view, UniqueFunction<void()> ended) {
  return start(node, std::make_unique<Stream>(node, arrival, std::move(view), std::move(ended)));
}

void Engine::sent(RequestId id) {
  Outbox outbox;
  std::unique_lock lock(mutex_);
  auto& requests = nodes_[node_of(id)].requests;
  const auto found = requests.find(id);
  if (found == requests.end()) return;
  static_cast<Stream&>(*found->second).sent();
  if (!advance(id, *found->second, outbox)) requests.erase(found);
  lock.unlock();
  deliver(outbox);
}

void Engine::forget(RequestId id) {
  std::unique_ptr<Request> forgotten;  // Declared first, so that it is destroyed after unlocking.
  const std::lock_guard lock(mutex_);
  auto& requests = nodes_[node_of(id)].requests;
  const auto found = requests.find(id);
  if (found == requests.end()) return;
  forgotten = std::move(found->second);
  requests.erase(found);
  forgotten->abandon(*this);
}

void Engine::open_if_instant(NodeIndex node, std::string_view key) {
  const std::lock_guard lock(mutex_);
  if (openings_.are_instant() && nodes_[node].running && !nodes_[node].frozen)
    model_->open(node, shard_of(key, total_shards_), now());
}

void Engine::stop(NodeIndex index) {
  RequestMap dropped;
  apply_event([&] {
    Node& node = nodes_[index];
    if (!node.running) return;
    node.running = false;
    node.frozen = false;
    model_->stop(index, now());
    dropped.swap(node.requests);
    for (auto& [id, request] : dropped) request->abandon(*this);
  });
}

void Engine::restart(NodeIndex index) {
  apply_event([&] {
    if (nodes_[index].running) return;
    nodes_[index].running = true;
    model_->restart(index, now());
    if (vectors_) vectors_->restart(index);
  });
}

void Engine::freeze(NodeIndex index) {
  apply_event([&] {
    if (!nodes_[index].running || nodes_[index].frozen) return;
    nodes_[index].frozen = true;
    model_->freeze(index, now());
  });
}

void Engine::thaw(NodeIndex index) {
  apply_event([&] {
    if (!nodes_[index].frozen) return;
    nodes_[index].frozen = false;
    model_->thaw(index, now());
  });
}

bool Engine::move_leader(std::uint32_t shard, NodeIndex node) {
  bool moved = false;
  apply_event([&] { moved = model_->move_leader(shard, node, now()); });
  return moved;
}

void Engine::set_member(const std::string& id, MemberState state, std::optional<NodeIndex> reporter) {
  apply_event([&] {
    for (NodeIndex node = 0; node < nodes_.size(); ++node) {
      if (reporter && reporter != node) continue;
      nodes_[node].members[id] = state;
      ++nodes_[node].view_changes;
    }
  });
}

wire::View Engine::view_of(NodeIndex node, TimePoint time) {
  wire::View view = model_->view(node, time);
  for (NodeIndex peer = 0; peer < nodes_.size(); ++peer) {
    if (!nodes_[peer].running) report_member(view, node_id(peer), MemberState::failed);
    if (nodes_[peer].frozen) report_member(view, node_id(peer), MemberState::suspected);
  }
  for (const auto& [id, state] : nodes_[node].members) report_member(view, id, state);
  return falsified(std::move(view), nodes_[node].view_faults);
}

void Engine::drop_writes(std::uint32_t shard) {
  const std::lock_guard lock(mutex_);
  dropping_.insert(shard);
}

void Engine::keep_writes(std::uint32_t shard) {
  const std::lock_guard lock(mutex_);
  dropping_.erase(dropping_.find(shard));
}

void Engine::end_streams(NodeIndex index) {
  apply_event([&] { nodes_[index].streams_ended_up_to = Arrival{arrivals_}; });
}

void Engine::falsify_views(NodeIndex index, const std::function<void(ViewFaults&)>& change) {
  apply_event([&] {
    change(nodes_[index].view_faults);
    ++nodes_[index].view_changes;
  });
}

void Engine::seed(std::string_view key, std::string_view value) {
  const std::lock_guard lock(mutex_);
  model_->seed(key, value, now());
}

std::optional<std::string> Engine::stored(std::string_view key) {
  const std::lock_guard lock(mutex_);
  if (const std::optional<Entry> own = own_keys_.read(key)) return own->value;
  return model_->stored(key, now());
}

std::optional<NodeIndex> Engine::leader(std::uint32_t shard) {
  const std::lock_guard lock(mutex_);
  return model_->leader(shard, now());
}

Arrival Engine::count_arrival(const RequestInfo& request, std::string_view peer) {
  const auto [node, method, key] = request;
  const std::lock_guard lock(mutex_);
  if (!request.is_own() && !request.is_search()) {
    if (method == Method::put) ++counters_.puts;
    if (method == Method::get) ++counters_.gets;
    if (method == Method::remove) ++counters_.removes;
  }
  if (method == Method::watch) ++counters_.watches;
  if (method == Method::vector) ++counters_.vectors;
  if (!nodes_[node].peers.contains(peer)) nodes_[node].peers.emplace(peer);
  return Arrival{++arrivals_};
}

bool Engine::keeps_writes() {
  const std::lock_guard lock(mutex_);
  return is_ideal_ && dropping_.empty();
}

void Engine::count_unauthenticated() {
  const std::lock_guard lock(mutex_);
  ++counters_.unauthenticated;
}

Cluster::Counters Engine::counters() {
  const std::lock_guard lock(mutex_);
  Cluster::Counters counters = counters_;
  counters.applied_writes = model_->applied_writes(now());
  counters.lost_writes = model_->lost_writes();
  counters.openings = openings_.begun();
  counters.overlapping_openings = openings_.overlapping();
  counters.cancelled_openings = openings_.cancelled();
  for (const Node& node : nodes_) counters.connections += node.peers.size();
  return counters;
}

std::uint32_t Engine::max_overlapping_writes(std::uint32_t shard) {
  const std::lock_guard lock(mutex_);
  return model_->max_overlapping_writes(shard);
}

std::uint32_t Engine::max_overlapping_vector_writes() {
  const std::lock_guard lock(mutex_);
  return vectors_ ? vectors_->max_overlapping_writes() : 0;
}

}  // namespace norikv::testing
