#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <norikv/export.hpp>
#include <norikv/observer.hpp>

// Library norikv-prometheus: client metrics for Prometheus. docs/reference.md#metrics lists them.
namespace norikv {

namespace metrics {
struct Recorders;
}

/// The metrics of any number of clients.
///
///   auto exporter = std::make_shared<norikv::PrometheusExporter>();
///   auto client = norikv::Client::create({.nodes = ..., .observer = exporter->observer({{"client", "orders"}})});
///   exposer.RegisterCollectable(exporter);
///
/// Use one exporter per process: two that are scraped together would report each metric twice. [any thread]
class NORIKV_EXPORT PrometheusExporter final : public ::prometheus::Collectable {
 public:
  using Labels = std::map<std::string, std::string>;

  PrometheusExporter();
  PrometheusExporter(const PrometheusExporter&) = delete;
  PrometheusExporter& operator=(const PrometheusExporter&) = delete;
  ~PrometheusExporter() override;

  /// Returns an observer for `ClientOptions::observer`. It may be shared by several clients, whose values are summed,
  /// and may outlive the exporter. Equal labels return the same observer. Labels whose names are invalid in Prometheus,
  /// or used by the metrics themselves (`kind`, `node`, ...), are dropped.
  [[nodiscard]] std::shared_ptr<Observer> observer(Labels labels = {});

  /// Returns all metrics, including those without samples. Counters never decrease, even when a client closes. A node
  /// that no client uses any more is omitted from the next scrape on, and restarts at zero if it returns.
  [[nodiscard]] std::vector<::prometheus::MetricFamily> Collect() const override;

 private:
  const std::unique_ptr<metrics::Recorders> recorders_;
};

}  // namespace norikv
