#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <uv.h>

#include <norikv/client.hpp>
#include <norikv/detail/client_access.hpp>

#include "client/client_core.hpp"
#include "client/scope_state.hpp"
#include "core/operations/error_report.hpp"
#include "core/shards/shard_search.hpp"
#include "platform/process.hpp"
#include "util/make_error.hpp"
#include "util/owned_handle.hpp"
#include "util/text.hpp"

namespace norikv {
namespace {

// No event tells that the shard count has been found, or that a scope has ended, so both are polled.
constexpr std::uint64_t poll_milliseconds = 20;

tl::unexpected<Error> not_counted(ErrorCode code, const std::string& why, ErrorCause cause = ErrorCause::none) {
  Error error;
  error.code = code;
  error.cause = cause;
  // A missing server is named first, as in the error of an operation.
  const std::string failure = "can't find the number of shards";
  error.message = cause == ErrorCause::connection_refused ? why + "; " + failure : failure + ": " + why;
  return tl::make_unexpected(std::move(error));
}

}  // namespace

namespace detail {

/// Waits until a client has found out how many shards the server has. Owns itself until its timer and a temporary
/// client are closed, and calls back only then. [loop thread]
class ShardFinder {
 public:
  /// With a temporary client.
  static void start(uv_loop_s* loop, ClientOptions options, const ConnectOptions& how, ShardCountCallback callback) {
    ShardFinder& finder = create(loop, options, how, std::move(callback));
    if (std::optional<Error> wrong = finder.check(options))
      return finder.finish(tl::make_unexpected(std::move(*wrong)));
    options.total_shards.reset();
    options.pin_shards = false;
    options.key_prefix.clear();
    options.log = {};
    options.observer = nullptr;
    Result<Client> made = Client::create(loop, std::move(options));
    if (!made) return finder.finish(tl::make_unexpected(std::move(made.error())));
    finder.count_with(finder.temporary_.emplace(std::move(*made)));
  }

  static void start(Client& client, const ConnectOptions& how, ShardCountCallback callback) {
    const ClientOptions& options = client.core()->options();
    ShardFinder& finder = create(client.core()->raw_loop(), options, how, std::move(callback));
    if (std::optional<Error> wrong = finder.check(options))
      return finder.finish(tl::make_unexpected(std::move(*wrong)));
    finder.count_with(client);
  }

 private:
  using Timer = util::OwnedHandle<uv_timer_t, ShardFinder>;

  static ShardFinder& create(uv_loop_s* loop, const ClientOptions& options, const ConnectOptions& how,
                             ShardCountCallback callback) {
    const auto finder = std::make_shared<ShardFinder>();
    finder->self_ = finder;
    finder->scope_ = how.scope.state_;
    finder->callback_ = how.scope ? tie(finder->scope_, std::move(callback)).first : std::move(callback);
    finder->around_ = options.around_callbacks;
    finder->timeout_ = std::min(how.timeout, max_duration);
    finder->answer_timeout_ = std::min(options.timeout, finder->timeout_);
    uv_timer_init(loop, &finder->timer_);
    return *finder;
  }

  [[nodiscard]] std::optional<Error> check(const ClientOptions& options) const {
    if (timeout_ <= Duration{0}) return util::invalid_option("ConnectOptions::timeout", "must be positive");
    if (!options.connection.watch_topology) return util::invalid_option("ConnectionOptions::watch_topology", "is off");
    return std::nullopt;
  }

  void count_with(Client& client) {
    client_ = &client;
    client.core()->count_shards();
    streams_ = client.connections().subscribe([this](const ConnectionEvent& event) {
      if (!event.detail.empty()) stream_error_ = "; " + event.node + ": " + event.detail;
    });
    await_node();
    const auto on_timer = [](uv_timer_t* timer) { Timer::from(timer).owner->poll(); };
    uv_timer_start(&timer_, on_timer, poll_milliseconds, poll_milliseconds);
  }

  /// Waits in steps, because a refused token is reported only at the end of a wait, and no longer wait would help.
  void await_node() {
    const Duration left = std::max(started_ + timeout_ - TimePoint::clock::now(), Duration{1});
    const bool is_last = left <= answer_timeout_;
    client_->wait_ready({.timeout = std::min(left, answer_timeout_)},
                        [this, self = self_, is_last](Result<void> ready) {
                          if (result_) return;
                          if (ready) {
                            ready_at_ = TimePoint::clock::now();
                            return test_reads();
                          }
                          if (ready.error().code == ErrorCode::deadline_exceeded && !is_last) return await_node();
                          const bool refused = ready.error().code == ErrorCode::unauthenticated;
                          finish(not_counted(refused ? ErrorCode::unauthenticated : ErrorCode::unavailable,
                                             ready.error().message, ready.error().cause));
                        });
  }

  /// The search repeats a failed read without a word, so this read reports a failure that no repetition would cure. It
  /// has little time, because in a cluster without leaders the reads of the search wait for it.
  void test_reads() {
    client_->get(core::key_of_shard_0, {.timeout = std::chrono::seconds{1}},
                 [this, self = self_](Result<std::optional<Entry>> found) {
                   if (found || found.error().advice() != Advice::do_not_retry) return;
                   finish(not_counted(found.error().code,
                                      "a read at " + found.error().node + " failed: " + found.error().message,
                                      found.error().cause));
                 });
  }

  void poll() {
    if (scope_ != nullptr && scope_->ended()) return finish(not_counted(ErrorCode::cancelled, "cancelled"));
    if (!ready_at_) return;
    const std::shared_ptr<const ClusterView> cluster = client_->cluster();
    std::optional<std::uint32_t> highest;
    for (const NodeView& node : cluster->nodes) highest = std::max(highest, node.highest_shard);
    if (highest >= core::ShardSearch::max_shards)
      return finish(not_counted(ErrorCode::not_supported, "the server has more than this client supports"));
    if (!cluster->total_shards_in_doubt) return finish(cluster->total_shards);

    const TimePoint now = TimePoint::clock::now();
    const bool is_out_of_time = now - started_ >= timeout_;
    if (!highest && (is_out_of_time || now - *ready_at_ >= answer_timeout_))
      return finish(
          not_counted(ErrorCode::unavailable, "no node has sent a topology view with shards" + stream_error_));
    if (is_out_of_time && client_->core()->lacks_lock()) {
      return finish(not_counted(
          ErrorCode::deadline_exceeded,
          "out of time after " + util::to_text(timeout_) +
              ", because this client can't take the lock for opening shards: " + core::remedies_for_denied_lock(),
          ErrorCause::shard_opening));
    }
    if (is_out_of_time) {
      return finish(not_counted(ErrorCode::deadline_exceeded,
                                "out of time after " + util::to_text(timeout_) +
                                    ", waiting for topology views or for a read; the server may lack the disk space "
                                    "for a shard" +
                                    stream_error_));
    }
  }

  void finish(Result<std::uint32_t> result) {
    if (result_) return;
    result_ = std::move(result);
    uv_timer_stop(&timer_);
    // A number that has been found is recorded for other programs, which takes up to three writes.
    const Duration grace = *result_ ? std::chrono::seconds{2} : Duration{0};
    if (temporary_) return temporary_->close({.grace = grace}, [this] { close_timer(); });
    close_timer();
  }

  void close_timer() {
    uv_close(reinterpret_cast<uv_handle_t*>(&timer_),
             [](uv_handle_t* timer) { Timer::from(timer).owner->call_back(); });
  }

  void call_back() noexcept {
    const std::shared_ptr<ShardFinder> self = std::move(self_);
    streams_ = {};
    temporary_.reset();
    const auto run = [this] {
      if (ShardCountCallback callback = std::exchange(callback_, {})) callback(std::move(*result_));
    };
    if (around_) around_(run);
    run();  // in case the hook has not
  }

  std::shared_ptr<ShardFinder> self_;
  std::shared_ptr<ScopeState> scope_;
  ShardCountCallback callback_;
  decltype(ClientOptions::around_callbacks) around_;
  const TimePoint started_ = TimePoint::clock::now();
  Duration timeout_{};
  Duration answer_timeout_{};
  Timer timer_{*this};
  std::optional<Client> temporary_;
  Client* client_ = nullptr;
  Subscription streams_;
  std::string stream_error_;
  std::optional<TimePoint> ready_at_;
  std::optional<Result<std::uint32_t>> result_;
};

}  // namespace detail

void Client::find_total_shards(uv_loop_s* loop, ClientOptions options, const ConnectOptions& how,
                               ShardCountCallback callback) {
  if (loop != nullptr) return detail::ShardFinder::start(loop, std::move(options), how, std::move(callback));
  if (callback) callback(not_counted(ErrorCode::invalid_argument, "the loop is null"));
}

Result<std::uint32_t> Client::find_total_shards(ClientOptions options, const ConnectOptions& how) {
  uv_loop_t loop;
  int error = platform::try_descriptors(4);  // libuv aborts if it gets only some of them
  if (error == 0) error = uv_loop_init(&loop);
  if (error != 0)
    return not_counted(ErrorCode::unavailable, std::string{"can't create an event loop: "} + uv_strerror(error));
  Result<std::uint32_t> result = not_counted(ErrorCode::cancelled, "the scope has ended");
  find_total_shards(&loop, std::move(options), how, [&](Result<std::uint32_t> found) { result = std::move(found); });
  uv_run(&loop, UV_RUN_DEFAULT);
  uv_loop_close(&loop);
  return result;
}

void detail::ClientAccess::count_shards(Client& client, const ConnectOptions& how, ShardCountCallback callback) {
  client.post([&client, how, callback = std::move(callback)]() mutable {
    ShardFinder::start(client, how, std::move(callback));
  });
}

void Client::connect(uv_loop_s* loop, ClientOptions options, const ConnectOptions& how, ConnectCallback callback) {
  auto then = [loop, options, callback = std::move(callback)](Result<std::uint32_t> shards) mutable {
    if (!callback) return;
    if (!shards) return callback(tl::make_unexpected(std::move(shards.error())));
    options.total_shards = *shards;
    callback(create(loop, std::move(options)));
  };
  find_total_shards(loop, std::move(options), how, std::move(then));
}

void Client::connect(uv_loop_s* loop, ClientOptions options, ConnectCallback callback) {
  connect(loop, std::move(options), {}, std::move(callback));
}

}  // namespace norikv
