// OpenTelemetry: each operation becomes a span under the span that was active at the call. The spans go to stdout.
#include <norikv/blocking.hpp>
#include <norikv/testing/cluster.hpp>
#include <norikv/url.hpp>

#include <opentelemetry/exporters/ostream/span_exporter_factory.h>
#include <opentelemetry/sdk/trace/simple_processor_factory.h>
#include <opentelemetry/sdk/trace/tracer_provider_factory.h>
#include <opentelemetry/trace/propagation/http_trace_context.h>

using namespace opentelemetry;

struct Carrier : context::propagation::TextMapCarrier {
  using Text = nostd::string_view;
  explicit Carrier(norikv::TraceContext given = {}) : w3c(std::move(given)) {}
  Text Get(Text name) const noexcept override { return name == "traceparent" ? w3c.traceparent : w3c.tracestate; }
  void Set(Text name, Text value) noexcept override {
    (name == "traceparent" ? w3c.traceparent : w3c.tracestate) = std::string(value);
  }
  norikv::TraceContext w3c;
};

norikv::TraceContext active_span() {  // called inside `put` and `get`, on the caller's thread
  Carrier carrier;
  trace::propagation::HttpTraceContext().Inject(carrier, context::RuntimeContext::GetCurrent());
  return carrier.w3c;
}

// Called on the loop's thread, which must not block: in production use a batch processor.
struct Spans : norikv::Observer {
  void on_operation_end(const norikv::OperationEnd& end) override {
    if (!end.trace) return;  // no span was active, or it is a request of the client itself
    context::Context empty;
    trace::StartSpanOptions how{.start_system_time = std::chrono::system_clock::now() - end.duration,
                                .start_steady_time = end.at - end.duration,
                                .parent = trace::propagation::HttpTraceContext().Extract(Carrier{*end.trace}, empty),
                                .kind = trace::SpanKind::kClient};
    const auto span = tracer->StartSpan(std::string(to_string(end.kind)), {{"db.system.name", "norikv"}}, how);
    if (end.error) span->SetStatus(trace::StatusCode::kError, std::string(to_string(*end.error)));
    span->End({.end_steady_time = end.at});
  }
  nostd::shared_ptr<trace::Tracer> tracer;
};

int main() {
  const auto provider = sdk::trace::TracerProviderFactory::Create(
      sdk::trace::SimpleSpanProcessorFactory::Create(exporter::trace::OStreamSpanExporterFactory::Create()));
  const auto spans = std::make_shared<Spans>();
  spans->tracer = provider->GetTracer("shop");
  auto cluster = norikv::testing::Cluster::start().value();
  norikv::ClientOptions options = norikv::options_from_url(cluster.plain_url()).value();
  options.trace_context = active_span;
  options.observer = spans;
  auto client = norikv::blocking::Client::create(options).value();
  const trace::Scope checkout{spans->tracer->StartSpan("checkout")};
  return client.put("order:17", "paid") && client.get("order:17") ? 0 : 1;
}
