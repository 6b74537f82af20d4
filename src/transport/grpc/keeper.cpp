#include "transport/grpc/keeper.hpp"

#include <grpc/grpc.h>
#include <grpc/support/cpu.h>
#include <grpcpp/channel.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/version_info.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "platform/errors.hpp"
#include "platform/process.hpp"
#include "platform/thread.hpp"
#include "transport/grpc/tsan.hpp"

namespace norikv::transport {
namespace {

// The descriptors that gRPC opens at startup, plus one for the first connection.
constexpr std::size_t needed_descriptors = 5;

/// The threads that newer gRPC versions need: a pool, its watchdog and a timer thread. They are checked in advance,
/// because the first call completes even with too few.
std::size_t needed_threads() { return needs_heartbeat() ? 0 : std::clamp(gpr_cpu_num_cores(), 4U, 16U) + 2; }

/// Whether `count` more threads can run at the same time.
bool try_threads(std::size_t count) {
  std::vector<std::thread> threads;
  std::promise<void> counted;
  const std::shared_future<void> end = counted.get_future().share();
  try {
    while (threads.size() < count) threads.emplace_back([end] { end.wait(); });
  } catch (const std::exception&) {
    // `threads` has those that started.
  }
  counted.set_value();
  for (std::thread& thread : threads) thread.join();
  return threads.size() == count;
}

// One call that fails at once without leaving the process. It ends on a gRPC thread and destroys itself there, which is
// safe because the keeper's channel always outlives it.
struct Beat {
  grpc::ClientContext context;
  grpc::ByteBuffer request{nullptr, 0};
  grpc::ByteBuffer reply;
};

class Keeper {
 public:
  static Keeper& instance() {
    static auto* const keeper = create();  // leaked: gRPC must not be torn down by static destructors
    return *keeper;
  }

  TimePoint beat(TimePoint now, Duration interval) {
    TimePoint last = last_.load(std::memory_order_relaxed);
    while (now >= last + interval) {
      if (!last_.compare_exchange_weak(last, now, std::memory_order_relaxed)) continue;
      send();
      return now + interval;
    }
    return last + interval;
  }

  /// Waits for the first call to complete, which shows that gRPC has threads.
  [[nodiscard]] bool works(Duration timeout) const { return first_end_.wait_for(timeout) == std::future_status::ready; }

  [[nodiscard]] std::uint64_t count() const noexcept { return count_.load(std::memory_order_relaxed); }

 private:
  static Keeper* create() {
    // gRPC starts its threads now. They inherit this mask, and pass it on to the threads that they start.
    const platform::SignalsBlocked blocked{platform::SignalsBlocked::Which::for_the_program};
    return new Keeper;
  }

  // A channel without credentials is one on which every call fails.
  Keeper() : channel_((grpc_init(), grpc::CreateChannel("", nullptr))), stub_(channel_) {
    send();  // a channel holds on to the callback threads from its first callback call on
  }

  void send() {
    auto* const beat = new Beat;
    count_.fetch_add(1, std::memory_order_relaxed);
    into_grpc(beat);
    stub_.UnaryCall(&beat->context, method_, {}, &beat->request, &beat->reply,
                    [this, beat](const grpc::Status&) noexcept {
                      out_of_grpc(beat);
                      if (!ended_.test_and_set()) ends_.set_value();
                      delete beat;
                    });
  }

  std::promise<void> ends_;
  const std::shared_future<void> first_end_ = ends_.get_future().share();
  std::atomic_flag ended_;
  const std::string method_ = "/norikv.Keeper/Beat";
  std::shared_ptr<grpc::Channel> channel_;
  grpc::GenericStub stub_;
  std::atomic<TimePoint> last_{TimePoint::min() + max_duration};
  std::atomic<std::uint64_t> count_{0};
};

}  // namespace

bool needs_heartbeat() noexcept { return GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 71; }

void keep_grpc() { Keeper::instance(); }

std::string start_grpc() {
  static std::atomic<bool> started{false};
  if (!started) {
    if (const int error = platform::try_descriptors(needed_descriptors); error != 0)
      return "gRPC can't start: " + platform::error_text(error) + " (it needs five file descriptors)";
    if (!try_threads(needed_threads())) {
      return "gRPC can't start: it needs " + std::to_string(needed_threads()) +
             " threads (check ulimit -u and the container's process limit); the transport h2 needs none";
    }
    started = true;
  }
  const Keeper& keeper = Keeper::instance();
  if (keeper.works(std::chrono::seconds{1})) return {};
  // If the process may create threads, those of gRPC are probably only slow to start.
  if (try_threads(1) && keeper.works(std::chrono::seconds{10})) return {};
  return "gRPC has no threads: it could not create any at startup (check ulimit -u and the "
         "container's process limit); the transport h2 needs none";
}

TimePoint heartbeat(TimePoint now, Duration interval) { return Keeper::instance().beat(now, interval); }

std::uint64_t heartbeats() noexcept { return Keeper::instance().count(); }

}  // namespace norikv::transport
