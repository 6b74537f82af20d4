#include <string>

#include "support/catch.hpp"
#include "transport/frames.hpp"
#include "transport/raw_peer.hpp"
#include "transport/scripted_server.hpp"
#include "transport/test_client.hpp"

// Both transports report the same incidents. With gRPC, `incident_in` relies on the texts that these tests provoke.
namespace norikv::test::incident_test {
namespace {

using namespace frames;
using core::Incident;

Incident after_frame(int type, unsigned stream, const std::string& payload) {
  RawPeer peer(Form::ipv4, [=](RawConnection& connection) {
    take_request(connection);
    connection.write_frame(type, 0, stream, payload);
    connection.read_to_end();
  });
  TestClient client(each_kind(), {peer.address()});
  return client.call(peer.address()).incident;
}

TEST_CASE("incident: a refused connection is reported for a call and for a stream, in few words") {
  const TransportKind kind = each_kind();
  const RawPeer refusing(GENERATE(Form::ipv4, Form::name));
  TestClient client(kind, {refusing.address()});
  const core::Reply reply = client.call(refusing.address());
  CAPTURE(kind.name, reply.message);
  CHECK(reply.incident == Incident::connection_refused);
  CHECK(reply.message.starts_with("No connection to " + refusing.address() + ": "));
  const core::StreamEnd end = client.end_of(client.watch(refusing.address()));
  CHECK(end.incident == Incident::connection_refused);
  CHECK(end.sent == core::Sent::not_sent);
}

TEST_CASE("incident: a connection that is accepted and closed was not refused") {
  RawPeer peer(Form::ipv4, [](RawConnection&) {});
  TestClient client(each_kind(), {peer.address()});
  CHECK(client.call(peer.address()).incident == Incident::none);
}

TEST_CASE("incident: a server that passes on the text of a refused connection was reached") {
  ScriptedServer server(always({.status = core::grpc_status::unavailable,
                                .message = "failed to connect to all addresses; last error: Connection refused",
                                .body = std::nullopt}));
  TestClient client(each_kind(), {server.address()});
  CHECK(client.call(server.address()).incident == Incident::none);
  const core::StreamEnd end = client.end_of(client.watch(server.address()));
  CHECK(end.incident == Incident::none);
  CHECK(end.sent == core::Sent::unknown);
}

TEST_CASE("incident: a reset stream is reported") {
  CHECK(after_frame(rst_stream, 1, {"\0\0\0\x02", 4}) == Incident::stream_reset);  // INTERNAL_ERROR
}

TEST_CASE("incident: a GOAWAY that excludes the call is reported") {
  CHECK(after_frame(goaway, 0, std::string(8, '\0')) == Incident::goaway);  // last stream 0, NO_ERROR
}

TEST_CASE("incident: a reply above the size limit is reported") {
  ScriptedServer server(always({.body = std::string(2000, 'x')}));
  TestClient client(each_kind(), {server.address()}, {.max_reply_size = 1000});
  CHECK(client.call(server.address()).incident == Incident::too_large);
}

}  // namespace
}  // namespace norikv::test::incident_test
