#include <grpcpp/support/client_interceptor.h>

#include <map>
#include <string>

#include "support/catch.hpp"
#include "transport/raw_peer.hpp"
#include "transport/test_client.hpp"

// A program's global interceptor sees the calls of the client too.
namespace norikv::test::grpc_interceptor_test {
namespace {

using namespace grpc::experimental;

/// While it exists, it records the method of each call that starts. Calls start on the test's thread.
class MethodRecorder final : public ClientInterceptorFactoryInterface {
 public:
  MethodRecorder() { RegisterGlobalClientInterceptorFactory(this); }
  ~MethodRecorder() override { TestOnlyResetGlobalClientInterceptorFactory(); }

  /// Each name at the start of its call, and the pointer that gRPC keeps for the interceptor.
  std::map<std::string, const char*> methods;

 private:
  struct Passive final : Interceptor {
    void Intercept(InterceptorBatchMethods* batch) override { batch->Proceed(); }
  };

  Interceptor* CreateClientInterceptor(ClientRpcInfo* call) override {
    methods[call->method()] = call->method();
    return new Passive;
  }
};

// Takes real time: a health check is sent only after the connection has been silent for a while.
TEST_CASE("an interceptor can read the method's name while a call, a stream or a health check is in flight") {
  MethodRecorder recorder;
  const RawPeer silent_peer(Form::ipv4, [](RawConnection& connection) {
    if (take_request(connection)) connection.read_to_end();
  });
  TestClient client(transport_kinds().front(), {silent_peer.address()});
  client.start(silent_peer.address());
  client.watch(silent_peer.address());
  REQUIRE(client.run_until([&] { return recorder.methods.contains("/grpc.health.v1.Health/Check"); }));
  for (const auto& [name, kept] : recorder.methods) CHECK(kept == name);
}

}  // namespace
}  // namespace norikv::test::grpc_interceptor_test
