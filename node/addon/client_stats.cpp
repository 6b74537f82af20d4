#include <string>

#include "client.hpp"
#include "latency.hpp"
#include "values.hpp"

// `stats`, with the time that calls spend in the queue of src/gate.ts.
namespace norikv::node {

napi_value NativeClient::stats(const Arguments&) {
  Stats stats = client_->stats();
  stats.reads = reads_.total(stats.reads);
  stats.writes = writes_.total(stats.writes);
  return to_js(env_, stats, queue_time_);
}

napi_value NativeClient::take_over_latency(const Arguments& arguments) {
  const bool of_reads = text(env_, arguments[0]) == "reads";
  const Stats stats = client_->stats();
  CallerLatency& latency = of_reads ? reads_ : writes_;
  const LatencyHistogram& library = of_reads ? stats.reads : stats.writes;
  if (truth(env_, arguments[1])) {
    latency.take_over(library);
  } else {
    latency.hand_back(library);
  }
  return nullptr;
}

napi_value NativeClient::record_latency(const Arguments& arguments) {
  const std::string name = text(env_, arguments[0]);
  const Duration duration = milliseconds(env_, arguments[1]).value_or(Duration{});
  if (name == "queueTime") {
    record(queue_time_, duration);
  } else {
    (name == "reads" ? reads_ : writes_).add(duration);
  }
  return nullptr;
}

}  // namespace norikv::node
