#include "transport/grpc/retiring.hpp"

#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>
#include <vector>

#include "transport/grpc/tsan.hpp"
#include "transport/tls/lifetime.hpp"

namespace norikv::transport {
namespace {

// The state of a channel is polled, because gRPC reports changes only to completion queues.
constexpr auto poll_interval = std::chrono::milliseconds{20};

struct Retired {
  std::shared_ptr<grpc::Channel> channel;
  TimePoint over;  // by then any current connection attempt has ended
};

/// Whether a channel can be destroyed without leaking a connection. A channel in TRANSIENT_FAILURE may be reconnecting
/// without changing its state.
bool can_destroy(const Retired& retired, TimePoint now) {
  const grpc_connectivity_state state = retired.channel->GetState(false);
  return (state != GRPC_CHANNEL_CONNECTING && state != GRPC_CHANNEL_TRANSIENT_FAILURE) || now >= retired.over;
}

/// Holds channels until their connection attempt has ended. Process-wide, like gRPC's timers, and never destroyed. The
/// keeper's channel outlives them, so destroying one on a gRPC thread joins no threads.
class Retirement {
 public:
  static Retirement& instance() {
    static auto* const retirement = new Retirement;
    return *retirement;
  }

  void take(Retired retired) {
    const std::lock_guard lock(mutex_);
    retired_.push_back(std::move(retired));
    if (!alarm_) schedule_sweep();
  }

 private:
  void schedule_sweep() {
    alarm_ = std::make_unique<grpc::Alarm>();
    into_grpc(this);
    alarm_->Set(std::chrono::system_clock::now() + poll_interval, [this](bool) {
      out_of_grpc(this);
      sweep();
    });
  }

  void sweep() {
    const OpensslUse openssl;
    if (!openssl) return;
    std::vector<Retired> over;  // destroyed outside of the mutex
    std::unique_ptr<grpc::Alarm> fired;
    const std::lock_guard lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    const auto end =
        std::partition(retired_.begin(), retired_.end(), [&](const Retired& each) { return !can_destroy(each, now); });
    std::move(end, retired_.end(), std::back_inserter(over));
    retired_.erase(end, retired_.end());
    fired = std::move(alarm_);
    if (!retired_.empty()) schedule_sweep();
  }

  std::mutex mutex_;
  std::vector<Retired> retired_;
  std::unique_ptr<grpc::Alarm> alarm_;  // set while channels wait
};

}  // namespace

void retire(std::shared_ptr<grpc::Channel> channel, Duration longest_attempt) {
  if (!channel) return;
  const auto now = std::chrono::steady_clock::now();
  const OpensslUse openssl;  // a channel owns objects of OpenSSL
  // The timer that ends an attempt fires slightly late.
  Retired retired{std::move(channel), now + longest_attempt + poll_interval};
  if (!openssl || !can_destroy(retired, now)) Retirement::instance().take(std::move(retired));
}

}  // namespace norikv::transport
