#include "transport/grpc/kept_calls.hpp"

#include <grpc/grpc.h>
#include <grpc/support/time.h>
#include <grpcpp/alarm.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "transport/grpc/connect_failure.hpp"
#include "transport/grpc/grace_queue.hpp"
#include "transport/grpc/texts.hpp"
#include "transport/grpc/tsan.hpp"
#include "transport/tls/lifetime.hpp"
#include "util/fork.hpp"

namespace norikv::transport {
namespace {

// gRPC's last step takes microseconds, so the interval only has to outlast a thread's wait for the CPU.
constexpr int sweep_interval_ms = 500;
// A call takes about 20 KB. It also holds the unsent bytes of its request, for which the whole request is counted.
constexpr GraceQueue<grpc_call*>::Limits kept_limits{.items = 1024, .bytes = 64'000'000};

std::atomic<std::uint64_t> kept_so_far{0};

bool is_rejected_answer(const grpc::Status& status) {
  if (status.ok()) return false;
  const grpc::StatusCode code = status.error_code();
  const std::string text = status.error_message();
  return http_status_in(code, text) != 0 || incident_in(code, text) == core::Incident::too_large ||
         says(text, Says::not_decompressed);
}

/// A call may be the last owner of its connection, which gRPC's threads then destroy with the help of OpenSSL. So the
/// calls are leaked if OpenSSL's clean-up is about to begin.
void release_calls(const std::vector<grpc_call*>& calls) {
  const OpensslUse openssl;
  if (!openssl.allows_others()) return;
  for (grpc_call* const call : calls) grpc_call_unref(call);
}

/// Process-wide and never destroyed, so that neither the close of a client nor the exit waits for it. The keeper's
/// channel outlives the calls, so releasing one on a gRPC thread joins no threads.
class KeptCalls {
 public:
  static KeptCalls& instance() {
    static auto* const calls = new KeptCalls;
    return *calls;
  }

  void keep(grpc_call* call, std::size_t bytes) {
    grpc_call_ref(call);
    std::unique_lock lock(mutex_);
    const std::vector<grpc_call*> displaced = calls_.add(call, bytes);
    if (!alarm_) schedule_sweep();
    lock.unlock();
    release_calls(displaced);
  }

 private:
  void schedule_sweep() {
    alarm_ = std::make_unique<grpc::Alarm>();
    const gpr_timespec interval = gpr_time_from_millis(sweep_interval_ms, GPR_TIMESPAN);
    into_grpc(this);
    alarm_->Set(gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), interval), [this](bool) {
      out_of_grpc(this);
      sweep();
    });
  }

  void sweep() {
    // If gRPC's support for fork is on, its timers also fire in a child. The connections are the parent's.
    if (process_.forked()) return;
    std::unique_lock lock(mutex_);
    const std::vector<grpc_call*> expired = calls_.sweep();
    const std::unique_ptr<grpc::Alarm> fired = std::move(alarm_);
    if (!calls_.empty()) schedule_sweep();
    lock.unlock();
    release_calls(expired);
  }

  const util::ProcessMark process_{};
  std::mutex mutex_;
  GraceQueue<grpc_call*> calls_{kept_limits};
  std::unique_ptr<grpc::Alarm> alarm_;  // set while calls are kept
};

}  // namespace

void keep_if_rejected(grpc::ClientContext& context, const grpc::Status& status, const grpc::ByteBuffer& request) {
  if (!is_rejected_answer(status)) return;
  kept_so_far.fetch_add(1, std::memory_order_relaxed);
  KeptCalls::instance().keep(context.c_call(), request.Length());
}

std::uint64_t calls_kept() noexcept { return kept_so_far.load(std::memory_order_relaxed); }

}  // namespace norikv::transport
